// Steps through a replay, and compares every frame with the events that were played so far.
import assert from 'node:assert/strict';

/** @typedef {import('./cluster.js').Page} Page */

/** Returns a text that sorts as a ballot does. */
export const rank = (ballot = '') =>
  ballot.replace(/^(?:(\d+):)?(\d+)/, (_, config = '', number) => config.padStart(20, '0') + number.padStart(20, '0'));

/**
 * @typedef {object} Shown
 * @property {string} position
 * @property {string[]} events of the beat, as NODE/NUMBER
 * @property {number} slot
 * @property {boolean} chosen
 * @property {number} dots
 * @property {Record<string, {says: string, value: string, timer: string}>} boxes
 * @property {string[][]} cells of the logs: node, slot, state and ballot
 */

/**
 * Returns what the picture shows.
 * @param {Page} page
 * @returns {Promise<Shown>}
 */
export const readFrame = (page) => page.evaluate(() => {
  /** @type {(selector: string, within?: ParentNode) => string} */
  const text = (selector, within = document) => within.querySelector(selector)?.textContent?.trim() ?? '';
  return {
    position: text('.playback .tag'),
    events: document.querySelector('.caption')?.getAttribute('data-events')?.split(' ') ?? [],
    slot: Number(/Slot ([\d,]+)/.exec(text('.quorum'))?.[1].replaceAll(',', '') ?? 0),
    chosen: text('.quorum').endsWith('chosen'),
    dots: document.querySelectorAll('.quorum i.voted').length,
    boxes: Object.fromEntries([...document.querySelectorAll('[data-node]')].map((box) =>
      [box.getAttribute('data-node'),
        { says: text('small', box), value: text('.chip', box), timer: text('.timer', box) }])),
    cells: [...document.querySelectorAll('[data-cell]')].map((td) => String(td.getAttribute('data-cell')).split(' ')),
  };
});

/**
 * @param {Shown} frame
 * @param {Moment} before
 * @param {ProtocolEvent[]} past
 */
function checkFrame(frame, before, past) {
  const { slot, chosen, dots, boxes } = frame;
  const votes = past.filter((e) => e.kind === 'accepted' && e.node.includes('acceptor')
    && Number(e.slot) <= slot && slot < Number(e.slot) + (e.count ?? 1));
  const most = Math.max(0, ...votes.map(({ ballot }) =>
    new Set(votes.filter((e) => e.ballot === ballot).map((e) => e.node)).size));
  assert.equal(chosen, most >= before.quorum, `slot ${slot} has ${most} votes`);
  for (const { node, role, ballot, next, phase } of before.nodes) {
    const { says, value } = boxes[node];
    /** @param {string[]} kinds */
    const own = (...kinds) => past.filter((e) => e.node === node && kinds.includes(e.kind));
    if (role === 'acceptor') assert.equal(value !== '', votes.some((e) => e.node === node), `the vote of ${node}`);
    if (/stopped|paused|does not vote/.test(says)) continue;
    if (role === 'acceptor') {
      const promised = own('promise', 'accepted').reduce((b, e) => (rank(e.ballot) > rank(b) ? e.ballot : b), ballot);
      assert.equal(says, promised ? `promised ${promised}` : 'votes', node);
    } else if (role === 'learner') {
      const applied = Math.max(Number(next) - 1, ...own('applied').map((e) => Number(e.slot)));
      assert.match(says.replace(',', ''), new RegExp(`^applied slot ${applied}(?!\\d)`), node);
      if (slot && applied >= slot) assert.ok(dots >= before.quorum, `${node} applied slot ${slot} with ${dots} votes`);
      assert.equal(value !== '', slot > 0 && applied >= slot, `the value of ${node}`);
    } else if (role === 'proposer') {
      const last = own('campaign', 'elected', 'stepped-down').at(-1)?.kind;
      assert.equal(says.startsWith('leads'), last ? last === 'elected' : phase === 'leading', `${node}: ${says}`);
    }
  }
}

/**
 * Checks that the logs have each vote and each applied slot of the past, and none of the future.
 * @param {Shown} frame
 * @param {Moment} before
 * @param {ProtocolEvent[]} past
 */
function checkLogs({ cells }, before, past) {
  assert.ok(cells.length > 0, 'no log is drawn');
  for (const [node, slot, state, ballot] of cells) {
    const isOld = Number(slot) < Number(before.nodes.find((n) => n.node === node)?.next);
    const own = past.filter((e) => e.node === node && Number(e.slot) <= Number(slot));
    if (node.includes('learner')) {
      const applied = isOld
        || past.some((e) => e.node === node && e.kind === 'applied' && Number(e.slot) >= Number(slot));
      assert.equal(['applied', 'no-op', 'truncated'].includes(state), applied, `${node}, slot ${slot}: ${state}`);
    } else if (state !== 'truncated') {
      const vote = own.findLast((e) => e.kind === 'accepted' && Number(slot) < Number(e.slot) + (e.count ?? 1));
      if (vote || !isOld) assert.equal(ballot, vote?.ballot ?? '', `${node}, slot ${slot}`);
    }
  }
}

/**
 * Checks all frames of the replay that has just begun, leaves it at its last one, and returns them.
 * @param {Page} page
 * @param {Moment} before
 * @param {ProtocolEvent[]} events
 * @param {(played: ProtocolEvent[]) => Promise<unknown>} [look] is called in each frame, with the events of its beat
 */
export async function checkReplay(page, before, events, look) {
  /** @param {number} button Pause, Back or Step */
  const press = (button) => page.evaluate(async (i) => {
    const control = /** @type {HTMLButtonElement} */ (document.querySelectorAll('.playback button')[i]);
    const pressed = !control.disabled && (i > 0 || control.innerText === 'Pause');
    if (pressed) control.click();
    await new Promise((resolve) => setTimeout(resolve));
    return pressed;
  }, button);
  await page.locator('.playback').waitFor();
  await press(0);
  while (await press(1));
  const past = [...before.events];
  const frames = [];
  do {
    const frame = await readFrame(page);
    frames.push(frame);
    const beat = events.filter((e) => frame.events.includes(`${e.node}/${e.number}`));
    past.push(...beat);
    try {
      checkFrame(frame, before, past);
      checkLogs(frame, before, past);
      for (const [node, wait] of new Map(beat.filter((e) => e.kind === 'backoff').map((e) => [e.node, e.count ?? 0]))) {
        assert.equal(frame.boxes[node].timer.replace(',', ''), `wait: ${wait}\u00a0ms`);
      }
    } catch (error) {
      assert.fail(`${frame.position}: ${error}\n${JSON.stringify({ frame, before, events })}`);
    }
    await look?.(beat);
  } while (await press(2));
  const changes = events.filter((e) => ['applied', 'elected'].includes(e.kind)
    || ['promise', 'accepted'].includes(e.kind) && e.node.includes('acceptor'));
  assert.deepEqual(changes.filter((e) => !past.includes(e)), [], 'events that were never played');
  return frames;
}
