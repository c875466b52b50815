// Every view, in both themes and at a phone's width; users' text; the store's views.
import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { api, at, eventually, inspect, put, start } from './cluster.js';

const cluster = await start();
after(cluster.stop);
afterEach(cluster.closeWindows);
afterEach(() => assert.deepEqual(cluster.faults.splice(0), []));

/**
 * @param {string} path
 * @param {unknown} body
 */
const post = (path, body) => api(`${path}${path.includes('?') ? '&' : '?'}timeout=30s`,
  { method: 'POST', body: JSON.stringify(body), headers: { Prefer: 'respond-async' } });

/**
 * Registers an instance through Consul's API, with a check that has a status and an output.
 * @param {string} name
 * @param {string} status
 * @param {string} output
 */
async function register(name, status, output) {
  const service = { Name: name, Port: 8080, Tags: [output], Check: { CheckID: status, TTL: '1h' } };
  const report = { Status: status, Output: output };
  for (const [path, body] of Object.entries({ 'service/register': service, [`check/update/${status}`]: report })) {
    const answer = await fetch(`${at(8500)}/v1/agent/${path}`, { method: 'PUT', body: JSON.stringify(body) });
    assert.equal(answer.status, 200, await answer.text());
  }
}

test('a fresh log shows only bookkeeping', async () => {
  const { labels } = await api('/ui/api/values?from=1&limit=16');
  assert.ok(labels.length > 0);
  assert.deepEqual(labels.filter((/** @type {Label} */ l) => !['other', 'no-op'].includes(l.verb)), []);
});

/** @type {(node: string, message: string, body?: unknown) => Promise<any>} */
const byHand = (node, message, body) =>
  api(`/ui/api/hand/${node}/${message}`, { method: 'POST', body: JSON.stringify(body) });

/** @param {'hold' | 'release'} message */
const tellProposers = (message) => Promise.all([1, 2, 3].map((n) => byHand(`proposer${n}`, message)));

test('a no-op has one sign at acceptors and learners', async () => {
  await tellProposers('hold');
  const gap = Number((await byHand('acceptor1', 'prepare', { ballot: 1000 })).answer.slot);
  await byHand('acceptor2', 'prepare', { ballot: 1000 });
  for (const n of [1, 2]) await byHand(`acceptor${n}`, 'accept', { ballot: 1000, slot: gap + 1, value: 'blue' });
  await tellProposers('release');
  const page = await cluster.open(`log/${gap}`);
  for (const role of ['acceptor', 'learner']) {
    await page.locator(`[data-cell^=${role}][data-cell*=" ${gap} "]`, { hasText: '∅' }).first().waitFor();
  }
});

test('held proposers are explained, and nothing offers to fix them', async (t) => {
  const page = await cluster.open('cluster');
  await tellProposers('hold');
  t.after(() => tellProposers('release'));
  await page.getByText('held on purpose').waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /fix it/);
  await page.getByRole('link', { name: 'Health' }).click();
  await page.getByRole('heading', { name: 'The proposers are held' }).waitFor();
});

test('every view is accessible in both themes and on a phone', async () => {
  for (const value of ['red', 'green', 'blue']) await put('config/color', value);
  await put('config/db/host', 'db.internal');
  await put('config/greeting', 'olá');
  for (const value of ['Ana', 'Bia']) await post('/lock/printer?queue', { ttl: '1h', value });
  await register('web', 'passing', 'blue');
  await register('db', 'critical', 'disk full');
  const { slot } = await post('/send', { value: 'teste123' });
  const views = {
    cluster: ['cluster', 'leads with ballot'],
    node: ['cluster/acceptor1', 'chosen watermark'],
    log: [`log/${slot}`, 'In words'],
    keys: ['keys?prefix=config/&key=config/color', 'green'],
    leases: ['leases', 'locks/printer/'],
    locks: ['locks', 'Bia'],
    services: ['services', '1 of 2 instances are passing'],
    values: ['values', 'teste123'],
    health: ['health', 'Writes work'],
    scenes: ['scenes', 'A lost disk'],
    course: ['course', 'Two reported values'],
  };
  /** @type {Record<string, import('playwright-core').BrowserContextOptions>} */
  const looks = { light: {}, dark: { colorScheme: 'dark' }, phone: { viewport: { width: 375, height: 740 } } };
  const found = [];
  for (const [look, options] of Object.entries(looks)) {
    const page = await cluster.open('cluster', options);
    for (const [name, [address, text]] of Object.entries(views)) {
      await page.goto(`${at(6001)}/ui/#/${address}`);
      await page.getByText(text).first().waitFor();
      found.push(...(await inspect(page, `${name}-${look}`)).map((finding) => `${name}, ${look}: ${finding}`));
    }
    await page.close();
  }
  assert.deepEqual(found, []);
});

test('the first screen links to the course, in the reader\'s language', async () => {
  const page = await cluster.open('cluster', { locale: 'pt-BR' });
  const [course] = await Promise.all([page.context().waitForEvent('page', { timeout: 60000 }),
    page.getByRole('link', { name: 'Faça o curso' }).click()]);
  await course.getByRole('heading', { name: 'O Paxos em quatro arquivos' }).waitFor({ timeout: 60000 });
  assert.doesNotMatch(await course.locator('main').innerText(), /`|\*\*|\]\(|&\w+;/, 'raw Markdown');
  await course.getByRole('link', { name: 'O Paxos em quatro arquivos' }).first().click();
  const heading = await course.getByRole('heading', { name: 'O Paxos em quatro arquivos' }).boundingBox();
  assert.ok(heading && heading.y < 700, 'the table of contents does not lead to the heading');
});

test('the course names each scene by the title that the page shows', async () => {
  const { scenes } = await api('/ui/api/scenes');
  for (const language of ['en', 'pt']) {
    const course = await (await fetch(`${at(6001)}/ui/static/vendor/course.${language}.txt`)).text();
    for (const { title } of scenes) assert.ok(course.includes(`“${title[language]}”`), title[language]);
    assert.doesNotMatch(course, /cen[ea]s?:?\s`/i);
  }
});

test('the commands of two clients have a verb in the plural', async () => {
  const page = await cluster.open('cluster', { locale: 'pt-BR' });
  await page.locator('[data-node=client2]').waitFor();
  const sentences = await page.evaluate(async (address) => {
    const { sentence, story } = await import(address);
    const events = ['client1', 'client2'].map((peer, number) =>
      ({ node: 'proposer1', kind: 'propose', peer, number, time: new Date(0).toISOString() }));
    return story(events).map(sentence);
  }, `${at(6001)}/ui/static/lib/story.js`);
  assert.deepEqual(sentences, ['client1 e client2 enviaram comandos a proposer1.']);
});

test('a value is sent with the keyboard, and replayed, in Portuguese and without motion', async () => {
  const page = await cluster.open(`${at(6001)}/`, { locale: 'pt-BR', reducedMotion: 'reduce' });
  await page.getByLabel('Valor').focus();
  await page.keyboard.type('olá\n');
  await page.locator('.caption', { hasText: 'enviou um comando' }).waitFor();
  await page.locator('.caption', { hasText: 'foi gravado em disco' }).waitFor();
  assert.equal((await api('/read?timeout=30s')).values.at(-1).value, 'olá');
  assert.equal(await page.getAttribute('html', 'lang'), 'pt');
  await page.close();
});

test('the Keys view shows the usage and the quota of a prefix', async () => {
  await fetch(`${at(6001)}/quotas/tenant/`, { method: 'PUT', body: '{"bytes":"1048576"}' });
  await put('tenant/folder/k', 'v');
  const page = await cluster.open('keys?prefix=tenant/');
  await page.getByText('Usage and quotas').click();
  await page.getByText('of a quota of').waitFor();
  await page.getByRole('row', { name: /tenant\/folder\/\s+1\s+336/ }).waitFor();
  assert.deepEqual(await inspect(page, 'usage'), []);
  await page.close();
});

test('an edit does not overwrite somebody else\'s change, and deleting asks first', async () => {
  await put('edit/me', 'first');
  const page = await cluster.open('keys?prefix=edit/&key=edit/me');
  await page.getByRole('button', { name: 'Edit' }).click();
  await page.locator('textarea:focus').fill('mine');
  await put('edit/me', 'theirs');
  await page.getByText('Somebody else has changed').waitFor();
  await Promise.all([page.waitForResponse(/txn/), page.getByRole('button', { name: 'Save' }).click()]);
  assert.equal((await api('/kv/edit/me')).value, 'theirs');
  await page.getByRole('button', { name: 'overwrite' }).click();
  await page.getByRole('button', { name: 'Save' }).click();
  await page.locator('.value', { hasText: 'mine' }).waitFor();

  await page.getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
  assert.equal((await api('/kv/edit/me')).value, 'mine');
  await page.getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await page.getByText('No key has this prefix').waitFor();
  await assert.rejects(api('/kv/edit/me'), /404/);
  await page.close();
});

test('users\' text stays text', async () => {
  const nasty = '"\'><img src=x onerror=alert(1)><b id=x>\u202egnp.exe';
  const huge = nasty.padEnd((1 << 20) - 16, 'W');
  await put(`text/${nasty}`, huge);
  await put(`text/${nasty}`, huge);
  await api('/kv/text/%ff%00', { method: 'PUT', body: new Uint8Array([0, 255, 60]) });
  await post(`/lock/${encodeURIComponent(nasty)}`, { ttl: '1h', value: huge.slice(0, 1000000) });
  await post('/send', { value: huge });
  await register(nasty, 'warning', nasty);
  const page = await cluster.open('cluster');
  const key = encodeURIComponent(`text/${nasty}`);
  for (const [i, address] of [`keys?prefix=text/&key=${key}`, 'locks', 'leases', 'services', 'values'].entries()) {
    await page.goto(`${at(6001)}/ui/#/${address}`);
    await page.getByText('<img src=x onerror=alert(1)><b id=x>U+202Egnp.exe').first().waitFor();
    assert.equal(await page.locator('main img, #x').count(), 0, address);
    const shown = await page.locator('main').innerText();
    assert.ok(shown.length < 10000 && !shown.includes('\u202e'), address);
    assert.deepEqual(await inspect(page, `text-${i}`), [], address);
  }
  await page.goto(`${at(6001)}/ui/#/keys?prefix=text/`);
  await page.getByRole('link', { name: /ff\s*00/ }).click();
  await page.getByText('00 ff 3c').waitFor();

  const ran = await page.evaluate(() => {
    document.head.append(Object.assign(document.createElement('script'), { textContent: 'window.ran = true' }));
    return 'ran' in window;
  });
  assert.equal(ran, false, 'an inline script ran');
  await eventually(async () => assert.match(cluster.faults.join(), /Content Security Policy/));
  cluster.faults.length = 0;
  await page.close();
});

test('keys that are no clean paths are browsed', async () => {
  await post('/txn', { then: ['/a//b', '..'].map((key) => ({ put: { key, value: 'odd' } })) });
  const page = await cluster.open('keys');
  await page.getByRole('link', { name: /^\.\./ }).waitFor();
  await page.goto(`${at(6001)}/ui/#/keys?prefix=/a//`);
  await page.getByRole('link', { name: /^b/ }).click();
  await page.locator('.value', { hasText: 'odd' }).waitFor();
  await page.close();
});

test('50,000 keys are browsed, paged and searched', async () => {
  for (let first = 0; first < 50000; first += 1000) {
    const key = (/** @type {number} */ i) => `many/a/${String(first + i).padStart(5, '0')}`;
    await post('/txn', { then: Array.from({ length: 1000 }, (_, i) => ({ put: { key: key(i), value: 'x' } })) });
  }
  await put('many/z', 'after the large folder');
  const page = await cluster.open('keys?prefix=many/');
  await page.getByText('Keys here: 50,001').waitFor();
  assert.deepEqual(await page.locator('.entries .stored').allInnerTexts(), ['a/', 'z']);
  await page.getByRole('link', { name: 'a/' }).click();
  await page.getByRole('link', { name: 'Next page' }).waitFor();
  assert.equal(await page.locator('.entries li').count(), 100);
  await page.getByRole('link', { name: 'Next page' }).click();
  await page.getByText('00199').waitFor();
  await page.getByLabel('Name contains').fill('49998');
  await page.keyboard.press('Enter');
  await eventually(async () => assert.deepEqual(await page.locator('.entries .stored').allInnerTexts(), ['49998']));
  await page.close();
});

test('a reader of one prefix logs in, and sees and may do no more', async () => {
  await put('secret/plan', 'hidden');
  /** @type {[string, unknown?][]} */
  const setup = [['users/root', { password: 'secret' }], ['users/root/roles/root'], ['users/ann', { password: 'héro' }],
    ['roles/config'], ['roles/config/permissions', { key: 'config/', prefix: true, access: 'read' }],
    ['users/ann/roles/config']];
  for (const [path, body] of setup) {
    await api(`/auth/${path}?timeout=30s`, { method: 'PUT', body: JSON.stringify(body) });
  }
  await api('/auth/enable?timeout=30s', { method: 'POST' });

  const page = await cluster.open('keys');
  await page.getByLabel('User').fill('ann');
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').getByText('password is wrong').waitFor();
  assert.deepEqual(await inspect(page, 'login'), []);
  await page.getByLabel('Password').fill('héro');
  await page.keyboard.press('Enter');
  await page.getByRole('link', { name: 'config/' }).click();
  await page.getByRole('link', { name: /^color/ }).click();
  await page.locator('.value', { hasText: 'blue' }).waitFor();
  assert.equal(await page.getByRole('button', { name: /Edit|Delete|Create/ }).count(), 0);

  await page.goto(`${at(6001)}/ui/#/keys?key=secret/plan`);
  await page.getByText('You may not do that').waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /hidden/);
  await page.goto(`${at(6001)}/ui/#/cluster`);
  const root = { Authorization: `Basic ${Buffer.from('root:secret').toString('base64')}` };
  for (const [key, word] of [['config/color', 'teal'], ['secret/plan', 'hidden']]) {
    await api(`/kv/${key}?timeout=30s`, { method: 'PUT', body: 'teal', headers: root });
    await page.locator('[data-node=learner1] .chip', { hasText: word }).waitFor();
  }
  await page.goto(`${at(6001)}/ui/#/keys?key=config/color`);
  await page.getByText('Changed by root.').waitFor();
  await page.goto(`${at(6001)}/ui/#/log`);
  await eventually(async () => assert.deepEqual(
    (await page.locator('.card > .loaded [data-cell^=learner1] bdi').allInnerTexts())
      .filter((word) => !'⚙∅'.includes(word)).slice(-2), ['teal', 'hidden']));
  await page.goto(`${at(6001)}/ui/#/cluster/acceptor1`);
  await page.getByText('chosen watermark').waitFor();
  assert.equal(await page.getByRole('button', { name: 'Kill' }).count(), 0);
  const headers = { Authorization: `Basic ${Buffer.from('ann:héro').toString('base64')}` };
  await assert.rejects(api('/ui/api/faults',
    { method: 'POST', headers, body: '{"kind":"kill","node":"acceptor1"}' }), /403/);
  await page.close();
});
