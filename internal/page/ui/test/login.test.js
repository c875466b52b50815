// How the page follows the end of a login, on ten nodes with users.
import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { api, at, eventually, inspect, start } from './cluster.js';

/** @typedef {import('playwright-core').Page} Page */

const cluster = await start();
after(cluster.stop);
afterEach(async () => {
  await cluster.closeWindows();
  assert.deepEqual(cluster.faults.splice(0), []);
});

const password = 'correct horse';

/**
 * @param {string} path
 * @param {unknown} [body]
 */
const asRoot = (path, body, method = 'PUT') => api(`${path}?timeout=30s`, {
  method,
  body: typeof body === 'string' ? body : JSON.stringify(body),
  headers: { Authorization: `Basic ${btoa(`root:${password}`)}` },
});

await asRoot('/auth/roles/config');
await asRoot('/auth/roles/config/permissions', { key: 'config/', prefix: true, access: 'readwrite' });
for (const [user, role] of [['root', 'root'], ['ann', 'config'], ['bob', 'config'], ['eve', 'root']]) {
  await asRoot(`/auth/users/${user}`, { password });
  await asRoot(`/auth/users/${user}/roles/${role}`);
}
await asRoot('/auth/enable', undefined, 'POST');

/** Ends a user's tokens behind the page's back, by setting the password anew. */
const endTokens = (user = 'ann') => asRoot(`/auth/users/${user}/password`, { password });

/**
 * @param {Page} page
 * @param {string} name
 */
const press = (page, name) => page.getByRole('button', { name }).click();

/**
 * Logs in, and returns the answer.
 * @param {Page} page
 * @returns {Promise<{token: string, expires: string}>}
 */
async function logIn(page, user = 'ann') {
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(password);
  const [answer] = await Promise.all([page.waitForResponse('**/auth/login'), press(page, 'Log in')]);
  await page.getByLabel('Password').waitFor({ state: 'detached' });
  return answer.json();
}

const colour = 'keys?key=config/colour';

/**
 * Opens a tab for each view, logs in, and waits until the tab shows a new value. Each tab has a token of its own.
 * @param {string[]} views
 */
async function showValue(...views) {
  /** @type {{page: Page, token: string, expires: string}[]} */
  const tabs = [];
  for (const view of views) {
    const page = await cluster.open('leases', {}, tabs[0]?.page);
    tabs.push({ page, ...await logIn(page) });
    await page.goto(`${at(6001)}/ui/#/${view}`);
  }
  await asRoot('/kv/config/colour', 'saffron');
  for (const { page } of tabs) await page.locator('.value, bdi', { hasText: 'saffron' }).first().waitFor();
  return tabs;
}

/** @param {Page} page */
async function assertLoggedOut(page) {
  await page.getByRole('button', { name: 'Log out' }).waitFor({ state: 'detached' });
  await eventually(async () => assert.ok(!(await page.content()).includes('saffron'), 'the page shows the value'));
  await page.getByText('Your login has ended.').waitFor();
}

/** @param {string} token */
const assertEnded = (token) => eventually(() =>
  assert.rejects(api('/kv/config/colour', { headers: { Authorization: `Bearer ${token}` } }), /: 401 /));

test('a logout ends the tokens of all tabs, and no view shows a value', async () => {
  const tabs = await showValue(colour, 'log', 'cluster', colour);
  await tabs[3].page.goto(`${at(6001)}/livez`); // it keeps its token, and hears nothing
  await press(tabs[0].page, 'Log out');
  await tabs[3].page.goBack();
  for (const { page, token } of tabs) {
    await assertLoggedOut(page);
    await assertEnded(token);
  }
  assert.deepEqual(await inspect(tabs[0].page, 'logged-out'), []);
});

for (const view of [colour, 'log', 'cluster']) {
  test(`after a 401, the view ${view} shows no value`, async () => {
    const [{ page }] = await showValue(view);
    await endTokens();
    await assertLoggedOut(page);
  });
}

test('after a 401, no other tab shows a value, even one that cannot reach the cluster', async () => {
  const [first, second] = await showValue(colour, colour);
  await second.page.route('**/*', (route) => route.abort());
  await endTokens();
  await assertLoggedOut(first.page);
  await second.page.getByLabel('Password').waitFor();
  assert.doesNotMatch(await second.page.content(), /saffron/);
});

test('a logout that the cluster does not confirm says until when the token is valid', async () => {
  for (const status of [404, 0]) {
    const [{ page, expires }] = await showValue(colour);
    await page.route('**/auth/logout', (route) => (status ? route.fulfill({ status, json: {} }) : route.abort()));
    await press(page, 'Log out');
    const time = await page.evaluate((text) => new Date(text).toLocaleTimeString('en'), expires);
    await page.getByRole('alert').filter({ hasText: 'Your token is still valid until' }).getByText(time).waitFor();
    assert.doesNotMatch(await page.content(), /saffron/);
    assert.deepEqual(await inspect(page, 'still-valid'), []);
    await page.reload();
    await page.getByLabel('Password').waitFor();
    await page.close();
  }
});

test('a logout says if it has ended all tokens, and succeeds if the token has ended already', async () => {
  const [{ page }] = await showValue(colour);
  await page.route('**/auth/logout', (route) => route.fulfill({ json: { all: true } }));
  await press(page, 'Log out');
  await page.getByText('all other tokens of ann').waitFor();
  await logIn(page);
  await page.locator('.value').waitFor();
  await page.route('**/*', (route, sent) => (sent.url().endsWith('/logout') ? route.continue() : route.abort()));
  await endTokens();
  await press(page, 'Log out');
  await page.getByText('Your login has ended.', { exact: true }).waitFor();
});

/**
 * Types a text, ends the login, and waits until the page hides the text.
 * @param {Page} page
 */
async function loseLoginWhileTyping(page) {
  await page.locator('textarea').fill('saffron and more');
  await endTokens();
  await page.getByText('Your unsaved text comes back').waitFor();
  assert.equal(await page.locator('textarea').isVisible(), false);
  assert.doesNotMatch(await page.locator('main').innerText(), /saffron/);
}

test('an edit survives the end of its login, but only for its own user', async () => {
  const [{ page }] = await showValue(colour);
  await press(page, 'Edit');
  await loseLoginWhileTyping(page);
  assert.deepEqual(await inspect(page, 'renewal'), []);
  await logIn(page);
  await press(page, 'Save');
  await page.locator('.value', { hasText: 'saffron and more' }).waitFor();

  await asRoot('/kv/config/colour', 'plain');
  await page.locator('.value', { hasText: 'plain' }).waitFor();
  await press(page, 'Edit');
  await loseLoginWhileTyping(page);
  await logIn(page, 'bob');
  await page.locator('.value', { hasText: 'plain' }).waitFor();
  assert.equal(await page.locator('textarea').count(), 0);
});

test('a new key survives the end of its login', async () => {
  const page = await cluster.open('keys?prefix=config/');
  await logIn(page);
  await page.getByLabel('Key', { exact: true }).fill('config/spice');
  await loseLoginWhileTyping(page);
  await logIn(page);
  await press(page, 'Create');
  await page.locator('.value', { hasText: 'saffron and more' }).waitFor();
  await page.getByRole('heading', { name: 'config/spice' }).waitFor();
});

test('the stream of a scene ends with its login', async () => {
  const { token } = await api('/auth/login',
    { method: 'POST', headers: { Authorization: `Basic ${btoa(`eve:${password}`)}` } });
  const scene = await fetch(`${at(6001)}/ui/api/scenes/problem`,
    { method: 'POST', headers: { Authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(60000) });
  assert.equal(scene.status, 200);
  await endTokens('eve');
  assert.match(await scene.text(), /"kind":"failed"/);
});

test('a logout ends the game that holds the proposers, and then the token', async () => {
  const page = await cluster.open('keys');
  const { token } = await logIn(page, 'eve');
  await page.goto(`${at(6001)}/ui/#/scenes/you`);
  await press(page, 'Play');
  await page.getByRole('button', { name: 'Send Prepare', exact: true }).waitFor();
  await press(page, 'Log out');
  await assertEnded(token);
  assert.equal(await page.locator('.moves').count(), 0);
});

test('without a quorum a login and a logout say what happened, and the login is confirmed later', async () => {
  await asRoot('/kv/config/colour', 'saffron');
  await cluster.ctl('local', 'kill', 'acceptor1', 'acceptor2');
  const page = await cluster.open(colour);
  await logIn(page);
  const notice = page.getByText('You are logged in as ann, but no quorum answers');
  await notice.waitFor();
  await press(page, 'Show what a learner has');
  await page.locator('.value', { hasText: 'saffron' }).waitFor();
  assert.deepEqual(await inspect(page, 'login-without-quorum'), []);
  await press(page, 'Log out');
  await page.getByText('Your token is still valid until').waitFor();
  await logIn(page);
  await notice.waitFor();
  await cluster.ctl('local', 'start');
  await notice.waitFor({ state: 'detached' });
});
