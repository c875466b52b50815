// Compares the sentences of a scene with its pictures.
import assert from 'node:assert/strict';
import { api, eventually } from './cluster.js';
import { readFrame } from './frames.js';

/** @typedef {import('./frames.js').Shown} Shown */

/** @param {Shown} frame */
const leadersIn = ({ boxes }) => Object.keys(boxes).filter((node) => boxes[node].says.startsWith('leads'));

/**
 * Waits until the live picture, which lags a little, shows the cluster's leader.
 * @param {import('./cluster.js').Page} page
 */
export const awaitLiveLeader = (page) => eventually(async () => {
  const frame = await readFrame(page);
  if (!Object.keys(frame.boxes).some((node) => node.includes('proposer'))) return; // they are not introduced yet
  assert.deepEqual(leadersIn(frame), [(await api('/health')).leader]);
});

/**
 * Checks that the picture shows the waits that the sentence lists, and no others. The shortest must win, or the
 * sentence must say that it does not.
 * @param {string} sentence
 * @param {Shown[]} frames
 */
function checkWaits(sentence, frames) {
  const listed = [...sentence.matchAll(/([\w-]+) (\d+) ms/g)].map(([, node, millis]) => `${node} ${millis}`);
  const drawn = frames.flatMap(({ boxes }) => Object.entries(boxes).flatMap(([node, { timer }]) =>
    (timer.startsWith('wait:') ? `${node} ${timer.replace(/\D/g, '')}` : [])));
  assert.deepEqual(new Set(drawn), new Set(listed), sentence);
  if (listed.length === 0) return;
  const winner = /([\w-]+) (?:won|wins)/.exec(sentence)?.[1];
  const waits = new Map(listed.map((wait) => [wait.split(' ')[0], Number(wait.split(' ')[1])]));
  const own = Number(waits.get(String(winner)));
  const isShortest = [...waits].every(([node, millis]) => node === winner || millis > own);
  assert.equal(isShortest, !sentence.includes('was not the shortest'), sentence);
}

/**
 * Checks a step's sentence against the frames of its replay.
 * @param {string} sentence
 * @param {Shown[]} frames
 * @param {Shown | undefined} previous the last frame of the step before
 */
export function checkSentence(sentence, frames, previous) {
  const [first, last] = [frames[0], frames[frames.length - 1]];
  checkWaits(sentence, frames);
  const winner = /([\w-]+) (?:won|wins|outbids it|sent Prepare)\b|elected ([\w-]+)/.exec(sentence)
    ?.slice(1).find(Boolean);
  if (winner) assert.ok(leadersIn(last).includes(winner), `${winner} does not lead after: ${sentence}`);
  const slots = [...sentence.matchAll(/slots? (\d[\d, and]*)/g)].flatMap(([, list]) => list.match(/\d+/g) ?? []);
  if (slots.length > 0 && last.slot > 0) {
    assert.ok(frames.some(({ slot }) => slots.includes(String(slot))), `slot ${last.slot} is drawn for: ${sentence}`);
  }
  // The leader changes only in a replay, or where the sentence tells of an election that is not replayed.
  if (previous && !/more than one try|acceptors are back|change of members/.test(sentence)) {
    const known = Object.keys(previous.boxes).filter((node) => /^leads|paused/.test(previous.boxes[node].says));
    assert.deepEqual(leadersIn(first).filter((node) => !known.includes(node)), [], `after ${known}: ${sentence}`);
  }
}
