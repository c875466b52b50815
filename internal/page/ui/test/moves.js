// Random moves in the scene "you", judged only by what the screen shows.
import assert from 'node:assert/strict';
import { eventually } from './cluster.js';
import { rank } from './frames.js';

/** @typedef {import('./cluster.js').Page} Page */
/** @typedef {Awaited<ReturnType<typeof readScreen>>} Screen */

/**
 * Returns the promises in the boxes, the values in the logs, and the moves, the newest first.
 * @param {Page} page
 */
const readScreen = (page) => page.evaluate(() => {
  /** @type {(selector: string, within?: ParentNode) => Element[]} */
  const all = (selector, within = document) => [...within.querySelectorAll(selector)];
  /** @type {(selector: string, within: ParentNode) => string} */
  const text = (selector, within) => within.querySelector(selector)?.textContent ?? '';
  const slots = all('.logs thead a').map((a) => a.textContent);
  return {
    promises: Object.fromEntries(all('[data-node*=acceptor]').map((box) =>
      [text('strong', box), text('small', box).replace('promised ', '')])),
    cells: all('.logs tbody tr').flatMap((row) => all('td', row).map((td, i) =>
      ({ node: text('th', row).split(' ')[0], slot: slots[i], ballot: text('small', td), value: text('bdi', td) })))
      .filter((cell) => cell.ballot),
    moves: all('.moves li').slice(0, -1).map((li) => {
      const [, kind, ballot, slot] = /(\w+), ballot ([^,\s]+)(?:, slot (\d+))?/.exec(text('h2', li)) ?? [];
      const replies = all('p:has(.status)', li).map((p) => ({
        node: /[\w-]*acceptor\d*/.exec(text('.status', p))?.[0] ?? '',
        refusal: p.querySelector('.bad') && (p.querySelector('b')?.dataset.rule ?? p.textContent),
        vote: { slot, ballot: /vote of ballot (\S+):/.exec(text('.status', p))?.[1], value: text('.chip', p) },
      }));
      return { kind, ballot, slot, value: text('h2 .chip', li), wish: text('h2 bdi', li), replies };
    }),
  };
});

/** @param {Screen} screen */
function checkOneValuePerBallot({ cells, moves }) {
  const shown = [...cells, ...moves, ...moves.flatMap((m) => m.replies.map((r) => r.vote))].filter((s) => s.value);
  for (const { ballot, slot, value } of shown) {
    assert.equal(value, shown.find((s) => s.ballot === ballot && s.slot === slot)?.value, `${ballot} in slot ${slot}`);
  }
}

/**
 * Checks each answer to a move against the screen before it.
 * @param {Screen['moves'][0]} move
 * @param {Screen} screen
 */
function checkAnswers({ kind, ballot, slot, wish, replies }, { promises, cells }) {
  const votes = cells.filter((c) => c.slot === slot && c.node in promises);
  const promised = Object.keys(promises).filter((node) => rank(promises[node]) >= rank(ballot));
  const highest = votes.filter((v) => promised.includes(v.node))
    .sort((a, b) => (rank(a.ballot) < rank(b.ballot) ? 1 : -1))[0];
  for (const { node, refusal } of replies) {
    /** @type {Record<string, boolean>} */
    const isBroken = {
      'keep-promise': rank(promises[node]) > rank(ballot),
      'prepare-first': kind === 'Accept' && (Object.values(promises).filter((b) => b === ballot).length < 2
        || rank(highest?.ballot) > rank(ballot)),
      'one-value': kind === 'Accept' && votes.some((v) => v.ballot === ballot && v.value !== wish),
      'value-rule': kind === 'Accept' && highest && highest.value !== wish,
    };
    assert.ok(refusal ? isBroken[refusal] : !isBroken['keep-promise'] && !isBroken['one-value'],
      `${node} answers ${kind} ${ballot} ${wish} with ${refusal}: ${JSON.stringify({ promises, votes })}`);
  }
}

/**
 * Waits until the list has a number of moves, and the picture shows the effects of the last one.
 * @param {Page} page
 * @param {number} made
 */
const settled = (page, made) => eventually(async () => {
  const screen = await readScreen(page);
  assert.equal(screen.moves.length, made);
  const [{ kind, ballot, slot, replies }] = screen.moves;
  for (const { node } of replies.filter((r) => !r.refusal)) {
    assert.equal(screen.promises[node], ballot);
    assert.ok(kind === 'Prepare'
      || screen.cells.some((c) => c.node === node && c.slot === slot && c.ballot === ballot));
  }
  assert.ok(screen.cells.every((c) => c.slot !== slot || c.value));
  return screen;
});

/**
 * Fills in the form, and presses a button.
 * @param {Page} page
 * @param {{number: number, value: string, to: number, button: string}} move to has a bit for each acceptor
 */
const press = (page, move) => page.waitForFunction(({ number, value, to, button }) => {
  const inputs = [...document.querySelectorAll('input')];
  [inputs[0].value, inputs[1].value] = [String(number), value];
  inputs.slice(2).forEach((box, i) => { box.checked = Boolean(to >> i & 1); });
  const found = [...document.querySelectorAll('button')].find((b) => b.innerText.startsWith(button) && !b.disabled);
  found?.click();
  return Boolean(found);
}, move);

/**
 * Returns a function that draws one of its arguments.
 * @param {number} seed
 * @returns {<T>(...choices: T[]) => T}
 */
export const newPicker = (seed) => (...choices) => {
  seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
  return choices[Math.floor(seed / 2 ** 32 * choices.length)];
};

/**
 * Plays random moves, and returns how often each rule was named. The rival begins, and the player then takes the
 * rival's number. A game goes on, to at most ten times its length, until two rules were named.
 * @param {Page} page
 * @param {number} seed
 * @param {number} length
 */
export async function playRandomly(page, seed, length) {
  const pick = newPicker(seed);
  const [rival, prepare, accept] = ['Let the rival', 'Send Prepare', 'Send Accept'];
  /** @type {Record<string, number>} */
  const named = {};
  let [screen, number] = [await readScreen(page), 1];
  for (let made = 0; made < (Object.keys(named).length < 2 ? 10 * length : length); made++) {
    const isStuck = screen.moves[0]?.replies.every((r) => r.refusal);
    const button = [rival, prepare, rival][made] ?? pick(rival, prepare, accept, ...isStuck ? [] : [accept, accept]);
    const top = Math.max(...Object.values(screen.promises).map((b) => Number(/(\d+)\./.exec(b)?.[1])));
    if (button === prepare) number = top + (made === 1 ? 0 : pick(-1, 0, 0, 1, 1));
    const to = pick(1, 2, 4, 3, 5, 6, 7, ...button === prepare ? [3, 5, 6, 7] : []);
    await press(page, { button, number, to, value: pick('blue', 'green', 'red') });
    const next = await settled(page, made + 1);
    checkOneValuePerBallot(next);
    checkAnswers(next.moves[0], screen);
    for (const { refusal } of next.moves[0].replies) if (refusal) named[refusal] = (named[refusal] ?? 0) + 1;
    screen = next;
    const onward = page.getByRole('button', { name: 'Next slot' });
    if (pick(true, false, false, false) && await onward.count()) await onward.click();
  }
  return named;
}
