// What the page says when something is in the user's way, on ten nodes or three machines.
import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { api, at, endFaults, eventually, inspect, node, onMachines, photograph, put, start } from './cluster.js';

/** @typedef {import('./cluster.js').Page} Page */

const cluster = await start();
after(cluster.stop);
afterEach(cluster.closeWindows);
afterEach(() => assert.deepEqual(cluster.faults.splice(0), []));

const phone = { viewport: { width: 375, height: 740 } };

/** @type {(page: Page, name: string) => Promise<void>} */
const press = (page, name) => page.getByRole('button', { name, exact: true }).last().click();

/** Returns a value whose versions differ only far from its beginning. */
const long = (/** @type {string} */ colour) => `${'a long line\n'.repeat(40)}colour = ${colour}\nend\n`;

/** @type {(page: Page, words: string[]) => Promise<void>} */
const checkComparison = (page, words) => eventually(async () =>
  assert.deepEqual(await page.getByRole('alert').locator('del, ins').allInnerTexts(), words));

test('a colliding restore is shown with the other change, until it is closed', async () => {
  for (const colour of ['red', 'green']) await put('restored', long(colour));
  const page = await cluster.open('keys?key=restored');
  await press(page, 'Version 1');
  await press(page, 'Restore');
  await page.getByRole('dialog').waitFor();
  await put('restored', long('blue'));
  await page.getByText('Version 3, changed').waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Restore' }).click();
  await checkComparison(page, ['green', 'blue']);
  assert.equal((await api('/kv/restored')).value, long('blue'));
  await put('restored', long('pink'));
  await page.getByRole('button', { name: 'Version 3' }).waitFor();
  await checkComparison(page, ['green', 'pink']);
  assert.deepEqual(await inspect(page, 'collision-restore'), []);
  await api('/kv/restored', { method: 'DELETE' });
  await page.getByRole('alert').getByText('does not exist now').waitFor();
  await press(page, 'Close');
  await page.getByText('nothing was restored').waitFor({ state: 'detached' });
});

test('a colliding edit compares the values, or shows the other one if it is binary', async () => {
  await put('edited', long('red'));
  const page = await cluster.open('keys?key=edited', phone);
  await press(page, 'Edit');
  await page.locator('textarea').fill('mine');
  await put('edited', long('green'));
  await checkComparison(page, ['red', 'green']);
  assert.deepEqual(await inspect(page, 'collision-edit-phone'), []);
  await press(page, 'Let me overwrite it');
  await put('edited', long('blue'));
  await checkComparison(page, ['green', 'blue']);
  await api('/kv/edited', { method: 'PUT', body: new Uint8Array([0, 255, 60]) });
  await page.getByRole('alert').getByText('00 ff 3c').waitFor();
});

test('Start here offers to release held proposers, and its scene explains its words and its end', async () => {
  for (const n of [1, 2, 3]) await api(`/ui/api/hand/${node('proposer', n)}/hold`, { method: 'POST' });
  await assert.rejects(cluster.ctl('scene', 'problem'), /the proposers are held/);
  const page = await cluster.open('cluster', { viewport: { width: 1366, height: 768 } });
  await page.getByRole('link', { name: 'Start here' }).click();
  await page.getByText('This scene needs a leader').waitFor();
  assert.deepEqual(await inspect(page, 'held'), []);
  await press(page, 'Release the proposers');
  await cluster.whole();
  await press(page, 'Play');
  for (let n = 1; n < 9; n++) {
    await page.locator('[data-step]', { hasText: `Step ${n} of` })
      .getByRole('button', { name: /^(Next|Continue)$/ }).click();
  }
  await page.getByText('The logs still show its writes').waitFor();
  await eventually(async () => assert.match(
    await page.locator(`[data-cell^=${node('learner', 1)}] bdi`).allInnerTexts().then(String), /(red|blue).*⚙/));
  assert.equal(await page.locator('[title*=lease-], main :text("lease-")').count(), 0);
  assert.match(await page.locator('.legend').innerText(), /not received[^]*no-op: does nothing/);
  await photograph(page, 'first-scene-end');
});

test('only the last tab that leaves the game releases the proposers', async () => {
  const first = await cluster.open('scenes/you');
  const second = await cluster.open('scenes/you', {}, first);
  for (const page of [first, second]) {
    await press(page, 'Play');
    await page.getByRole('heading', { name: 'The proposers are held' }).waitFor();
  }
  let releases = 0;
  first.on('request', (sent) => { releases += Number(sent.url().endsWith('/release')); });
  await first.getByRole('link', { name: 'Leave the scene' }).click();
  await first.getByRole('link', { name: 'The problem' }).click();
  await first.getByText('holds the proposers in another tab').waitFor();
  await press(second, 'Send Prepare');
  await press(second, 'Send Accept');
  await second.locator('[data-step=chosen]').waitFor();
  assert.equal(releases, 0);
  await Promise.all([second.waitForRequest(/release$/), second.getByRole('link', { name: 'Leave the scene' }).click()]);
  await first.getByRole('button', { name: 'Play', exact: true }).waitFor();
  await cluster.whole();
});

test('a node\'s panel opens in view on a phone', async () => {
  const page = await cluster.open('cluster', phone);
  await page.locator(`[data-node=${node('proposer', 1)}]`).click();
  await page.locator('.fields').waitFor();
  await eventually(async () => {
    const box = await page.getByRole('heading', { name: node('proposer', 1), exact: true }).boundingBox();
    assert.ok(box && box.y >= 0 && box.y < phone.viewport.height / 2, JSON.stringify(box));
  });
});

test('each fault has its own countdown, and a refusal is in the reader\'s language', async () => {
  for (const [n, seconds] of [[2, 300], [3, 200]]) {
    const body = JSON.stringify({ kind: 'kill', node: onMachines ? `m${n}` : `acceptor${n}`, seconds });
    await api('/ui/api/faults', { port: 6001, method: 'POST', body });
  }
  const page = await cluster.open('cluster', phone);
  await page.locator('.banner p').nth(1).waitFor();
  const left = (await page.locator('.banner p').allInnerTexts()).map((line) => Number(/in (\d+) s/.exec(line)?.[1]));
  assert.ok(left[0] > left[1], String(left));
  await page.goto(`${at(6001)}/ui/#/keys?key=edited`);
  const refusal = page.getByRole('alert').filter({ hasText: 'Acceptors that answer: 1. A quorum is 2.' }).first();
  assert.doesNotMatch(await refusal.innerText(), /consistency=/);
  assert.match(String(await refusal.textContent()), /1 acceptor answers, 2 are needed/);
  assert.deepEqual(await inspect(page, 'refusal-phone'), []);
  await press(page, 'Português');
  await page.getByText('Acceptors que respondem: 1. O quórum é 2.').first().waitFor();
  await press(page, 'English');
  await endFaults(page);
  await cluster.whole();
});

for (const [state, script] of Object.entries({
  blocked: `for (const area of ['localStorage', 'sessionStorage']) {
    Object.defineProperty(window, area, { get() { throw new Error('blocked'); } });
  }`,
  full: 'Storage.prototype.setItem = () => { throw new Error("full"); }',
})) {
  test(`a choice takes effect although the browser's storage is ${state}`, async () => {
    const page = await cluster.open('cluster');
    await page.addInitScript(script);
    await page.reload();
    await press(page, 'Português');
    await page.getByRole('button', { name: 'English', exact: true }).waitFor();
  });
}
