// The page while nodes fail: what it shows must be true.
import assert from 'node:assert/strict';
import { createServer, request } from 'node:http';
import { after, afterEach, test } from 'node:test';
import { api, at, endFaults, eventually, inspect, prolongFault, put, start } from './cluster.js';

const cluster = await start();
after(cluster.stop);
afterEach(() => assert.deepEqual(cluster.faults.splice(0), []));

/** @returns {Promise<{node: string, process: string, health: string, leads?: boolean}[]>} */
const status = async () => JSON.parse(await cluster.ctl('local', 'status', '-o', 'json'));

const { whole } = cluster;

test('the leader is killed from the page, another is elected, and the fault ends', async () => {
  const leader = await eventually(async () => (await status()).find((n) => n.leads)?.node ?? assert.fail('no leader'));
  const page = await cluster.open(`cluster/${leader}`);
  await prolongFault(page);
  await page.getByRole('button', { name: 'Kill' }).click();
  await page.locator(`.node.away[data-node=${leader}]`).waitFor();
  await page.locator(`.node.leads:not([data-node=${leader}])`).first().waitFor();
  await page.getByText(`Killed: ${leader}.`).waitFor();
  assert.deepEqual(await inspect(page, 'killed'), []);
  await page.getByRole('button', { name: 'Replay the election' }).click();
  await page.locator('.picture:has(.playback) .timer[data-left="0"]').first().waitFor();
  await page.getByRole('link', { name: 'Health' }).click();
  await page.locator('.command', { hasText: new RegExp(`local start .*${leader}`) }).waitFor();
  assert.deepEqual(await inspect(page, 'health-killed'), []);
  await endFaults(page);
  await whole();
  await page.close();
});

test('a fault ends by itself, even if the service that made it is killed, and the page reconnects', async () => {
  const page = await cluster.open('cluster');
  await page.getByText('leads with ballot').waitFor();
  await api('/ui/api/faults', { port: 6001, method: 'POST', body: '{"kind":"pause","node":"acceptor2","seconds":3}' });
  await cluster.ctl('local', 'kill', 'client1');
  await page.getByText('client1 does not answer').waitFor();
  await eventually(async () => assert.equal((await status()).find((n) => n.node === 'acceptor2')?.process, 'running'));
  await cluster.ctl('local', 'start', 'client1');
  await page.locator('.age').waitFor({ state: 'detached' });
  const { slot } = await put('after', 'the restart');
  await page.locator('.quorum', { hasText: `Slot ${slot}` }).waitFor();
  await page.close();
});

test('another site cannot break a node', async () => {
  const body = '{"kind":"kill","node":"acceptor1"}';
  await assert.rejects(api('/ui/api/faults',
    { method: 'POST', body, headers: { Origin: 'http://other.test' } }), /403/);
  await assert.rejects(api('/ui/api/scenes/duel', { method: 'POST', headers: { Origin: 'http://other.test' } }), /403/);
  await assert.rejects(api('/ui/api/scenes/lost-disk', { method: 'POST' }), /400.*confirm/);
  await whole();
});

test('the page works below a path prefix, where it cannot break nodes', async () => {
  const proxy = createServer((incoming, outgoing) => {
    const path = /^\/a\/b(\/.*)/.exec(incoming.url ?? '')?.[1];
    if (!path) return void outgoing.writeHead(404).end();
    const headers = { ...incoming.headers, 'x-forwarded-for': '192.0.2.1' };
    const passed = request(at(6001) + path, { method: incoming.method, headers },
      (answer) => answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)));
    outgoing.on('close', () => passed.destroy());
    incoming.pipe(passed.on('error', () => outgoing.destroy()));
  }).listen(0, '127.0.0.1');
  await new Promise((resolve) => proxy.once('listening', resolve));
  try {
    const { port } = /** @type {import('node:net').AddressInfo} */ (proxy.address());
    const page = await cluster.open(`http://127.0.0.1:${port}/a/b/`);
    await page.getByLabel('Value').fill('through a proxy');
    await page.keyboard.press('Enter');
    await page.getByText('Chosen in slot').waitFor();
    await page.locator('[data-node=acceptor1]').click();
    await page.getByRole('button', { name: 'Kill' }).click();
    await page.getByRole('alert').getByText(/^Faults are possible only in a local cluster/).waitFor();
    await page.close();
  } finally {
    proxy.close().closeAllConnections();
  }
});

/** @param {{config?: string, number: string, proposer: string}} b */
const ballotText = (b) => `${b.config ? `${b.config}:` : ''}${b.number}.${b.proposer}`;

/**
 * Returns the ballots of all votes of an acceptor, by slot.
 * @param {number} port
 */
async function votesAt(port) {
  const votes = new Map();
  for (let first = 1n, more = true; more;) {
    const page = await api('/catch-up', { port, method: 'POST', body: JSON.stringify({ first: String(first) }) });
    for (const vote of page.votes) votes.set(vote.slot, ballotText(vote.ballot));
    more = page.votes.length > 0;
    if (more) first = BigInt(page.votes.at(-1).slot) + 1n;
  }
  return votes;
}

test('after 1,000 writes under faults, the log view equals /chosen and the votes', async () => {
  const page = await cluster.open('log', { viewport: { width: 1900, height: 500 } });
  await page.locator('main').evaluate((main) => { main.style.maxWidth = 'none'; }); // for more slots on each page
  const faults = [['kill', 'acceptor2'], ['start'], ['kill', 'leader'], ['start'], ['cut', 'leader', 'acceptor1'],
    ['heal'], ['kill', 'learner2'], ['start'], ['pause', 'acceptor3'], ['resume']];
  for (const fault of faults) {
    await Promise.all([cluster.ctl('local', ...fault), ...Array.from({ length: 4 }, async (_, writer) => {
      for (let i = 0; i < 25; i++) await eventually(() => put(`load/${writer}`, String(i)));
    })]);
  }
  await whole();
  const end = Number((await put('load/last', 'x')).slot);
  /** @type {Map<string, string>} */
  const truth = new Map();
  /** @type {Record<string, number>} the first slot of each learner's log: one may have restarted from a snapshot */
  const floors = {};
  for (const n of [1, 2]) {
    await eventually(async () => {
      const floor = floors[`learner${n}`] = Number((await api('/slots', { port: 5000 + n })).floor);
      const { entries } = await api(`/chosen?from=${floor}&limit=10000`, { port: 5000 + n });
      assert.ok(floor + entries.length > end);
      for (const { slot, ballot, value } of entries) {
        truth.set(`learner${n} ${slot}`, `${value.commands?.length ? 'applied' : 'no-op'} ${ballotText(ballot)}`);
      }
    });
  }
  for (const n of [1, 2, 3]) {
    for (const [slot, ballot] of await votesAt(4000 + n)) truth.set(`acceptor${n} ${slot}`, ballot);
  }
  const seen = new Set();
  for (let from = 1; from < end;) {
    await page.goto(`${at(6001)}/ui/#/log?from=${from}`);
    await page.locator(`td:nth-child(2)[data-cell^="acceptor1 ${from} "]`).waitFor();
    await page.locator('[data-cell*=" unknown "]').first().waitFor({ state: 'detached' });
    const cells = await page.$$eval('[data-cell]', (all) =>
      all.map((td) => String(td.getAttribute('data-cell')).split(' ')));
    for (const [node, slot, state, ballot] of cells.filter((cell) => Number(cell[1]) < end)) {
      const learner = node.startsWith('learner');
      if (learner && Number(slot) < floors[node]) continue;
      assert.equal(learner ? `${state} ${ballot}` : ballot, truth.get(`${node} ${slot}`) ?? '',
        `${node}, slot ${slot}`);
      if (!learner && truth.get(`learner1 ${slot}`)?.endsWith(` ${ballot}`)) assert.equal(state, 'chosen');
      seen.add(state);
    }
    from += cells.length / 5;
  }
  assert.ok(['chosen', 'applied', 'gap'].every((state) => seen.has(state)), `only ${[...seen]} were compared`);
  await page.close();
});

/**
 * Returns the number of arrows in each row of the diagram in which acceptors tell learners their votes.
 * @param {import('./cluster.js').Page} page
 */
const votesDrawn = (page) => page.$$eval('.diagram g:has(> .arrow[data-kind=learn])',
  (rows) => rows.map((row) => row.querySelectorAll('.arrow').length));

test('no vote is drawn across a cut, and a learner that was cut off comes last', async () => {
  await cluster.ctl('local', 'cut', 'learner1', 'acceptor1', 'client1');
  const { slot } = await put('across', 'a cut');
  const page = await cluster.open('cluster');
  await page.locator('.node.cut[data-node=learner1]').waitFor();
  await page.getByText('2 of 3 acceptors vote').waitFor();
  await page.locator('.minority', { hasText: '1 of 3 acceptors: no quorum' }).waitFor();
  await page.locator('.logs th', { hasText: /learner1 \d+ behind/ }).waitFor();
  await page.locator(`[data-cell^="learner2 ${slot} applied"]`, { hasText: 'a cut' }).waitFor();
  assert.deepEqual(await inspect(page, 'cut'), []);
  await page.waitForTimeout(1000); // later than this counts as late
  await cluster.ctl('local', 'heal');
  await page.locator(`[data-cell^="learner1 ${slot} applied"]`, { hasText: 'a cut' }).waitFor();
  await page.goto(`${at(6001)}/ui/#/log/${slot}`);
  await page.locator('details li', { hasText: /^learner1 applied/ }).waitFor({ state: 'attached' });
  assert.equal((await votesDrawn(page))[0], 2, 'two acceptors told learner2');
  assert.deepEqual(await inspect(page, 'log-cut'), []);
  await page.close();
});

test('votes that are repeated for a late learner are drawn apart from the first ones', async () => {
  /** @type {(second: number, kind: string, ...nodes: string[]) => object[]} */
  const happen = (second, kind, ...nodes) => nodes.map((node) =>
    ({ node, kind, slot: '1', ballot: '1.proposer1', time: new Date(1000 * second).toISOString() }));
  const events = [...happen(0, 'learn', 'acceptor2', 'acceptor3'), ...happen(0, 'chosen', 'learner2'),
    ...happen(5, 'learn', 'acceptor1', 'acceptor2', 'acceptor3'), ...happen(5, 'chosen', 'learner1')];
  const page = await cluster.open('cluster');
  await page.getByText('leads with ballot').waitFor();
  await page.route('**/ui/api/slots/1', (route) => route.fulfill({ json: { events } }));
  await page.goto(`${at(6001)}/ui/#/log/1`);
  await page.locator('.diagram .arrow').first().waitFor({ state: 'attached' });
  assert.deepEqual(await votesDrawn(page), [2, 3]);
  await page.close();
});

/**
 * Waits until the page has recorded that both learners applied a slot. Then it reorders the recording as if each node
 * had answered the feed in another round, the acceptors last.
 * @param {import('./cluster.js').Page} page
 * @param {string} slot
 */
const recordOutOfOrder = (page, slot) => eventually(() => page.evaluate(async ({ lib, wanted }) => {
  const [{ cluster: feed }, { concerns }] = await Promise.all([import(`${lib}/feed.js`), import(`${lib}/story.js`)]);
  /** @type {Recorded[]} */
  const events = [...feed.value.events];
  if (events.filter((e) => e.kind === 'applied' && concerns(e, wanted)).length < 2) throw new Error('not yet recorded');
  events.sort((a, b) => b.node.localeCompare(a.node));
  feed.set({ ...feed.value, events: events.map((e, i) => ({ ...e, position: i + 1 })) });
}, { lib: `${at(6001)}/ui/static/lib`, wanted: Number(slot) }));

test('the log is paused, and steps back to before a write', async () => {
  const page = await cluster.open('log');
  await page.locator('[data-cell]').first().waitFor();
  const { slot } = await put('step', 'x');
  const applied = page.locator(`[data-cell*=" ${slot} applied"]`);
  await eventually(async () => assert.equal(await applied.count(), 2));
  await recordOutOfOrder(page, slot);
  await page.getByRole('status').filter({ hasText: 'Live' }).waitFor();
  await page.getByRole('button', { name: 'Pause' }).click();
  const votes = page.locator('table', { hasNot: applied }).locator(`[data-cell^=acceptor]:is(
    [data-cell*=" ${slot} chosen"], [data-cell*=" ${slot} accepted"])`);
  await eventually(async () => {
    await page.getByRole('button', { name: 'Back' }).click();
    assert.ok(await votes.count() > 0, 'no step shows a vote before the slot is applied');
  });
  assert.deepEqual(await inspect(page, 'log-paused'), []);
  await page.getByRole('button', { name: 'Go live' }).click();
  await eventually(async () => assert.equal(await applied.count(), 2));
  await page.close();
});

test('the Log view says whose events are missing after restarts', async () => {
  const { slot } = await put('forgotten', 'green');
  const page = await cluster.open(`log/${slot}`);
  await page.locator('details li', { hasText: 'acceptor1, 2 and 3 wrote' }).waitFor({ state: 'attached' });
  assert.equal(await page.locator('.missing').count(), 0);
  for (const verb of ['kill', 'start']) await cluster.ctl('local', verb, 'acceptor1', 'acceptor2');
  await page.getByText('Events of acceptor1 and acceptor2 are missing. A quorum voted').waitFor();
  await eventually(async () =>
    assert.deepEqual(await page.locator('td.selected bdi').allInnerTexts(), Array(5).fill('green')));
  assert.deepEqual(await inspect(page, 'log-missing'), []);
  await page.close();
});
