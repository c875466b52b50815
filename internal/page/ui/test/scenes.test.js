// Every scene to its end, frame by frame, on ten nodes or three machines.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, afterEach, test } from 'node:test';
import { api, eventually, inspect, node, onMachines, photograph, put, start } from './cluster.js';
import { checkReplay, readFrame } from './frames.js';
import { newPicker, playRandomly } from './moves.js';
import { awaitLiveLeader, checkSentence } from './sentences.js';

/** @typedef {import('./cluster.js').Page} Page */

const seed = Number(process.env.PAXOS_SEED ?? (onMachines ? 2 : 1));
const cluster = await start();
after(cluster.stop);
afterEach(() => assert.deepEqual(cluster.faults.splice(0), []));

/** A translation changes neither the colours nor the logs. */
const translated = { exclude: ['.grid'], skip: ['color-contrast'] };
const laptop = { viewport: { width: 1366, height: 768 } };

/** Opens a window that keeps a copy of the last scene's stream in window.told. */
async function openStage() {
  const page = await cluster.open('scenes', laptop);
  await page.evaluate(() => {
    const [original, kept] = [fetch, Object.assign(window, { told: '' })];
    window.fetch = async (...args) => {
      const response = await original(...args);
      if (String(args[0]).includes('?confirm')) {
        kept.told = '';
        response.clone().body?.pipeThrough(new TextDecoderStream())
          .pipeTo(new WritableStream({ write: (text) => { kept.told += text; } })).catch(() => {}); // it may be cut
      }
      return response;
    };
  });
  return page;
}

/** @type {Page | undefined} */
let stage;

/**
 * Starts a scene. As for a student, one window plays them all, unless a test closes it.
 * @param {string} scene
 */
async function play(scene) {
  const page = stage = !stage || stage.isClosed() ? await openStage() : stage;
  await page.locator(`.scenes a[href$="/${scene}"]`).click();
  await page.getByRole('button', { name: 'Play' }).click();
  if (scene === 'lost-disk') await page.getByRole('button', { name: 'Delete and play' }).click();
  return page;
}

/**
 * Checks that the page fits its window and has no raw list, in both languages, and that it is accessible.
 * @param {Page} page
 * @param {string} name
 */
async function checkLooks(page, name) {
  const isNews = await page.locator('.playback, .game').count() > 0; // other steps add nothing to the logs
  assert.deepEqual(await inspect(page, `${name}-en`, { exclude: isNews ? [] : ['.grid'] }), [], name);
  for (const other of ['Português', 'English']) {
    assert.ok(await page.evaluate(() => document.documentElement.scrollHeight <= innerHeight), `${name} is too tall`);
    assert.doesNotMatch(await page.locator('.step, .picture').allInnerTexts().then(String), /[[\]{}]|%!|undefined|NaN/);
    if (other === 'English') assert.deepEqual(await inspect(page, `${name}-pt`, translated), [], name);
    await page.getByRole('button', { name: other }).dispatchEvent('click');
  }
}

/**
 * Checks in both languages that no timer covers another label at a phone's width.
 * @param {Page} page
 * @param {string} name
 */
async function checkOnPhone(page, name) {
  const size = page.viewportSize() ?? laptop.viewport;
  await page.setViewportSize({ width: 360, height: 740 });
  for (const [button, language] of [['Português', 'pt'], ['English', 'en']]) {
    await page.getByRole('button', { name: button }).dispatchEvent('click');
    await photograph(page, `${name}-phone-${language}`);
    assert.deepEqual(await page.$$eval('.timer.runs, .lanes h2, .node strong, .machine > b', (labels) =>
      labels.filter((timer) => timer.matches('.timer') && labels.some((other) => {
        const [a, b] = [timer.getBoundingClientRect(), other.getBoundingClientRect()];
        return other !== timer && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
      })).map((timer) => timer.textContent)), [], name);
  }
  await page.setViewportSize(size);
}

/**
 * What some steps must show in their last frame: the values of the learners, and any further text.
 * @type {Record<string, [string, RegExp?]>}
 */
const shown = {
  'choose-4': ['red'],
  'choose-6': ['blue'],
  'counter-2': ['+1', /count: 3/],
  'counter-4': ['+1', /count: 3/],
  'election-3': ['', /red[^]*votes: 1, needed: 2/],
  'election-5': ['red'],
  'duel-4': ['', /votes: 0, needed: 2/],
  'duel-6': ['', /votes: 0, needed: 2/],
  'duel-8': ['green'],
  'partition-3': ['', /red[^]*votes: \d, needed/],
  'partition-4': ['blue'],
  'quorum-2': ['red'],
  'lost-disk-3': ['blue'],
};

/** @type {(page: Page, who: string, slot: string | undefined) => Promise<string>} */
const valueInLog = (page, who, slot) => page.locator(`[data-cell^="${who} ${slot} "] bdi`).innerText();

/**
 * Further checks of some steps, which get the step's sentence.
 * @type {Record<string, (page: Page, sentence: string) => Promise<void>>}
 */
const checks = {
  async 'problem-8'(page, sentence) {
    const slots = sentence.match(/(?<=slot )\d+/g) ?? [];
    for (const n of [1, 2]) {
      assert.deepEqual(await Promise.all(slots.map((s) => valueInLog(page, node('learner', n), s))), ['red', 'blue']);
    }
  },
  'partition-1': (page) => eventually(async () => {
    assert.match(await page.locator('[data-cell*=learner] bdi').last().innerText(), /[⚙∅]/);
  }),
  async 'partition-4'(page, sentence) {
    const [upper, lower] = await Promise.all(['.majority', '.minority'].map((s) => page.locator(s).boundingBox()));
    assert.ok(upper && lower && upper.y + upper.height < lower.y, 'the sides are not apart');
    for (const [side, value] of [['.majority', 'blue'], ['.minority', 'red']]) {
      const acceptor = await page.locator(`${side} [data-node*=acceptor]`).first().getAttribute('data-node');
      assert.equal(await valueInLog(page, String(acceptor), /slot (\d+)/.exec(sentence)?.[1]), value);
    }
  },
  // The change of members is the last slot that the old configuration chooses.
  async 'lost-disk-3'(_, sentence) {
    const { rows } = await api(`/ui/api/log?from=${/slot (\d+)/.exec(sentence)?.[1]}&limit=2`);
    const { number } = (await api('/members', { port: 5001 })).configuration;
    const { slots } = /** @type {Row} */ (rows.find((/** @type {Row} */ row) => row.node === node('learner', 1)));
    assert.deepEqual(slots.map(({ ballot }) => ballot.startsWith(`${number}:`)), [false, true], sentence);
  },
};

test('the first screen shows no internal value, and leads to a scene that plays after a kill', async () => {
  const page = await cluster.open('cluster', laptop);
  await page.locator('.logs td[title^=internal]').first().waitFor();
  await eventually(async () => assert.equal(await page.locator('.chip').count(), 0));
  await photograph(page, 'first-screen');
  await api('/ui/api/faults',
    { port: 6001, method: 'POST', body: JSON.stringify({ kind: 'kill', node: node('proposer', 2), seconds: 300 }) });
  await page.getByRole('link', { name: 'Start here' }).click();
  await page.getByRole('button', { name: 'Play', exact: true }).click();
  assert.match(await page.locator('[data-step] .sentence').innerText(), /^First we ended the faults/);
  for (const [i, lanes] of [1, 2, 2, 2, 3].entries()) { // it brings in one role at a time
    await page.getByText(`Step ${i + 1} of`).waitFor();
    assert.equal(await page.locator('.lanes h2').count(), lanes);
    assert.doesNotMatch(await page.locator('main').innerText(), /ballot|slot/i);
    await page.getByRole('button', { name: /^(Next|Continue)$/ }).click();
  }
  await page.close();
});

/**
 * Plays a scene to its end, and checks every frame and sentence.
 * @param {Page} page
 * @param {string} scene
 * @param {boolean} withLooks also check the layout and the accessibility of each step
 */
async function checkSteps(page, scene, withLooks) {
  let previous;
  for (let n = 1; ; n++) {
    const card = page.locator('[data-step]', { hasText: `Step ${n} of` });
    assert.notEqual(await card.getAttribute('data-step'), 'failed', await card.innerText());
    const told = await page.evaluate(() => /** @type {any} */ (window).told);
    /** @type {Step} */
    const step = JSON.parse(told.match(/(?<=^data: ).*/gm)[n - 1]);
    assert.equal(step.kind === 'done', n === step.of, `step ${n} of ${step.of} is of the kind ${step.kind}`);
    if (step.before && step.events) {
      const blank = step.before.nodes.filter(({ role, away, next }) => role === 'acceptor' && away && next === '0');
      assert.deepEqual(blank, [], 'a stopped acceptor is shown without its votes');
      const frames = await checkReplay(page, step.before, step.events, async ([first]) => (
        withLooks && ['backoff', 'promise', 'accept', 'nack'].includes(first?.kind) &&
          photograph(page, `${scene}-${n}-${first.kind}`)));
      checkSentence(step.text.en, frames, previous);
    }
    if (`${scene}-${n}` in shown) await checkValues(page, ...shown[`${scene}-${n}`]);
    await checks[`${scene}-${n}`]?.(page, step.text.en);
    if (step.kind === 'ask') await card.locator('.options button').first().click();
    if (withLooks && scene === 'duel' && [6, 7].includes(n)) await checkOnPhone(page, `duel-${n}`);
    if (withLooks) await checkLooks(page, `${scene}-${n}`);
    if (step.kind === 'done') return;
    if (n === 1) await awaitLiveLeader(page); // the scene may just have moved the leadership
    previous = await readFrame(page);
    await card.getByRole('button', { name: /^(Next|Continue)$/ }).click();
  }
}

// The first round plays the scenes in the order of the page. PAXOS_ROUNDS adds rounds in drawn orders.
const pick = newPicker(seed);
for (let round = 0; round <= Number(process.env.PAXOS_ROUNDS ?? 0); round++) {
  const left = ['problem', 'choose', 'counter', 'election', 'duel', 'quorum', 'partition', 'lost-disk'];
  while (left.length > 0) {
    const [scene] = left.splice(round ? pick(...left.keys()) : 0, 1);
    test(`round ${round}: the scene ${scene} plays to its end, and every frame is true`, async () => {
      await cluster.whole();
      const page = await play(scene);
      await checkSteps(page, scene, round === 0).catch((error) => page.close().then(() => { throw error; }));
      await page.getByRole('link', { name: 'Leave the scene' }).click();
      await cluster.whole();
    });
  }
}

/**
 * @param {Page} page
 * @param {string} learned
 * @param {RegExp} [more]
 */
const checkValues = (page, learned, more = /./) => eventually(async () => {
  assert.equal(String([...new Set(await page.locator('[data-node*=learner] .chip').allInnerTexts())]), learned);
  assert.match(await page.locator('.picture').innerText(), more);
});

test('a scene whose page is closed restores the cluster, and the next one can start at once', async () => {
  const page = await play('duel');
  await page.getByText('Duels are rare').waitFor();
  await page.close();
  await api(`/ui/api/hand/${node('proposer', 1)}/release`, { port: 6001, method: 'POST' });
  await cluster.whole();
  await eventually(() => put('after', 'the duel'));
  assert.equal(await cluster.ctl('local', 'heal', '-o', 'json').then(JSON.parse).then((faults) => faults.length), 0);
});

/**
 * Makes a move, and returns its entry in the list.
 * @param {Page} page
 * @param {string | RegExp} button
 * @param {number[]} [acceptors]
 */
async function move(page, button, acceptors) {
  for (const n of acceptors ? [1, 2, 3] : []) {
    await page.getByRole('checkbox', { name: node('acceptor', n) }).setChecked(Boolean(acceptors?.includes(n)));
  }
  const before = await page.locator('.moves li').count();
  await page.getByRole('button', { name: button, exact: true }).click();
  await page.locator('.moves li').nth(before).waitFor();
  return page.locator('.moves li').first();
}

// It follows the scenes above, so the cluster has history, and its members have changed.
test('you choose blue, every broken rule is named, and the rival must adopt blue', async (t) => {
  const page = await play('you');
  t.after(() => page.close());
  const nasty = '<img src=x>\'$(id)';
  /** @type {(made: import('playwright-core').Locator) => Promise<string | null>} */
  const rule = (made) => made.locator('[data-rule]').first().getAttribute('data-rule');
  await page.getByText('The proposers are held').waitFor();
  assert.equal(await rule(await move(page, 'Send Accept', [1])), 'prepare-first');
  assert.match(await (await move(page, 'Send Prepare', [1, 2])).innerText(), /promises, and has no vote/);
  await move(page, 'Send Accept', [2]);
  await checkValues(page, '', /blue[^]*votes: 1, needed: 2/);
  await checkLooks(page, 'you-1');
  await page.getByLabel('Value').fill('green');
  assert.equal(await rule(await move(page, 'Send Accept', [1])), 'one-value');

  assert.match(await (await move(page, /rival send Prepare/)).innerText(), /its vote of ballot [\d:]+\.you: blue/);
  await checkLooks(page, 'you-2');
  assert.equal(await rule(await move(page, 'Send Accept', [2])), 'keep-promise');
  assert.match(await (await move(page, /rival send Accept/)).innerText(), /\.rival, slot \d+\s*blue[^]*adopt/);
  await checkValues(page, 'blue', /chosen/);
  await page.getByLabel('Ballot').fill('900');
  await move(page, 'Send Prepare', [1, 2, 3]);
  assert.equal(await rule(await move(page, 'Send Accept', [1])), 'value-rule');
  await checkLooks(page, 'you-3');

  await page.getByRole('button', { name: 'Next slot' }).click();
  await page.getByLabel('Value').fill(nasty);
  const line = await (await move(page, 'Send Accept', [1])).locator('code').innerText();
  const answer = execFileSync('bash', ['-c', line]).toString();
  assert.match(answer, /"message":"accepted"/, 'the curl line is the same move');
  await move(page, 'Send Accept', [3]);
  await checkValues(page, '<img src=x>\'$…');
  assert.equal(await page.locator('main img').count(), 0);
  await page.evaluate(() => { // lets the five minutes after the next move pass at once
    const real = setTimeout;
    Object.assign(window, { setTimeout: (/** @type {any} */ f, ms = 0) => real(f, ms === 5 * 60 * 1000 ? 0 : ms) });
  });
  await page.getByRole('button', { name: 'Send Prepare', exact: true }).click();
  await page.getByRole('button', { name: 'Play again' }).waitFor();
  await eventually(() => put('after', 'the game'));
  assert.deepEqual((await api('/read')).values.map((/** @type {any} */ v) => v.value), ['blue', nasty]);
});

test('of two reported values the lower ballot is refused with the reason, and the higher is chosen', async (t) => {
  const page = await play('you');
  t.after(() => page.close());
  await page.getByRole('button', { name: 'Choose between two values' }).click();
  await page.getByText('Which value must you propose?').waitFor();
  assert.match(await page.locator('.moves li').first().innerText(), /\.you: blue[^]*\.rival: red/);
  assert.equal(await (await move(page, 'Propose blue')).locator('[data-rule=value-rule]').count(), 2);
  assert.match(await page.getByRole('alert').innerText(), /red may have been chosen. But blue was not/);
  await checkValues(page, '', /red[^]*votes: 1, needed: 2/);
  await checkLooks(page, 'two-values-refused');
  await checkOnPhone(page, 'two-values-refused');
  await move(page, 'Propose red');
  await checkValues(page, 'red', /chosen/);
  await checkLooks(page, 'two-values-chosen');
  await page.getByRole('link', { name: 'Leave the scene' }).click();
  await eventually(() => put('after', 'the choice'));
});

test('in random games no ballot has two values, and each refusal follows from the screen', async (t) => {
  const page = await play('you');
  t.after(() => page.close());
  await page.getByText('The proposers are held').waitFor();
  const refusals = await playRandomly(page, seed, Number(process.env.PAXOS_MOVES ?? 20));
  t.diagnostic(`seed ${seed}, refusals: ${JSON.stringify(refusals)}`);
  assert.ok(Object.keys(refusals).length > 1);
  await photograph(page, 'you-random');
  await page.getByRole('link', { name: 'Leave the scene' }).click();
  await eventually(() => put('after', 'the game'));
});

/**
 * Sends a value, and pauses its replay before the first beat. A click from outside the page could come too late.
 * @param {Page} page
 * @param {string} value
 */
async function sendAndPause(page, value) {
  await page.evaluate(() => new MutationObserver((_, observer) => {
    const pause = [...document.querySelectorAll('button')].find((button) => button.textContent?.trim() === 'Pause');
    if (!pause) return;
    observer.disconnect();
    pause.click();
  }).observe(document.body, { childList: true, characterData: true, subtree: true }));
  await page.getByLabel('Value').fill(value);
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Resume' }).waitFor();
}

test('a sent value is replayed truly, and the picture goes live again', async () => {
  const page = await cluster.open('cluster', { reducedMotion: 'no-preference' });
  await page.getByText('3 of 3 acceptors vote').waitFor();
  const { slot } = await put('before', 'yellow');
  await checkValues(page, 'yellow', new RegExp(`Slot ${slot}`));
  await page.route('**/ui/api/slots/*', (r) => r.fulfill({ json: { events: [] } }), { times: 1 }); // all were slow
  await sendAndPause(page, 'green');
  assert.equal(await page.locator('[data-node] .chip').count(), 0);
  await page.getByLabel('Speed').selectOption('2');
  await page.getByRole('button', { name: 'Resume' }).click();
  await page.locator('.playback').waitFor({ state: 'detached' });
  await checkValues(page, 'green', /Live/);

  // The first write of a leader does not replay the election, which the boxes already show.
  for (const move of ['hold', 'release']) {
    for (const n of [1, 2, 3]) await api(`/ui/api/hand/${node('proposer', n)}/${move}`, { port: 6001, method: 'POST' });
    await page.getByRole('heading', { name: move === 'hold' ? 'There is no leader' : 'leads with' }).waitFor();
    await eventually(async () => assert.equal(await page.getByText('timed out').count(), move === 'hold' ? 3 : 0));
    await photograph(page, `timers-${move}`);
    await checkOnPhone(page, `timers-${move}`);
  }
  await sendAndPause(page, 'red');
  for (const step = page.getByRole('button', { name: 'Step' }); await step.isEnabled(); await step.click()) {
    assert.doesNotMatch(await page.locator('.picture').innerText(), /tries/);
  }
  await page.close();
});

test('a sent value without events offers the log, and no replay', async () => {
  const page = await cluster.open('cluster');
  await page.getByText('3 of 3 acceptors vote').waitFor();
  await page.route('**/ui/api/slots/*', (r) => r.fulfill({ json: { events: [] } }));
  await page.getByLabel('Value').fill('grey');
  await page.keyboard.press('Enter');
  await page.getByRole('link', { name: 'See it in the log' }).waitFor();
  assert.equal(await page.getByRole('button', { name: /^(Watch it again|Pause)$/ }).count(), 0);
  await page.close();
});

test('no two boxes or names overlap on a phone', async () => {
  const page = await cluster.open('cluster', { viewport: { width: 360, height: 740 } });
  await page.getByText('3 of 3 acceptors vote').waitFor();
  assert.equal(await page.locator('.machine').count(), onMachines ? 3 : 0);
  assert.deepEqual(await inspect(page, 'phone'), []);
  const boxes = await page.$$eval('[data-node]', (all) =>
    all.map((box) => ({ spills: box.scrollWidth > box.clientWidth, ...box.getBoundingClientRect().toJSON() })));
  for (const [i, a] of boxes.entries()) {
    assert.ok(!a.spills && boxes.slice(0, i).every((b) =>
      a.left >= b.right || b.left >= a.right || a.top >= b.bottom || b.top >= a.bottom), JSON.stringify(a));
  }
  await page.close();
});
