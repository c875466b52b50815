// The values of votes, as a word and a colour. The client service hides those that the user may not read.
import { call, sleep, token } from './api.js';
import { hex, textOf } from './bytes.js';
import { t } from './i18n.js';
import { login } from './login.js';
import { Store } from './store.js';
import { ballotNumber } from './story.js';

/** @typedef {{word: string, tint: string, key: string}} Name the key is bytes */

const keptLabels = 200;
const wordLength = 14;

/** A value that names one of the first colours gets that colour. Other values get one of the rest. */
export const tints = ['red', 'blue', 'green', 'yellow', 'purple', 'teal', 'orange', 'pink', 'grey'];
const colourWords = [...tints.slice(0, 4), 'vermelho', 'azul', 'verde', 'amarelo'];

/** The labels that the page has received, the newest last. */
export const labels = new Store(/** @type {Label[]} */ ([]));
token.subscribe(() => labels.set([]));

/** @param {Label[]} added */
export function remember(added) {
  const others = labels.value.filter((old) => !added.some((l) => l.slot === old.slot && l.ballot === old.ballot));
  labels.set([...others, ...added].slice(-keptLabels));
}

/** The slot whose labels are wanted next, and whether a request is open. */
const fetching = { slot: 0, busy: false };

/**
 * Fetches the labels of a slot. Under load, it skips all but the newest slot.
 * @param {number} slot
 */
export async function fetchLabels(slot) {
  fetching.slot = slot;
  if (fetching.busy) return;
  for (fetching.busy = true; fetching.slot && !login.value.needed; await sleep(250)) {
    const [from, asker] = [fetching.slot, token.value];
    fetching.slot = 0;
    const answer = await call(`ui/api/values?from=${from}&limit=1`).catch(() => null); // the votes stay unnamed
    if (answer && asker === token.value) remember(answer.labels);
  }
  fetching.busy = false;
}

/**
 * Returns a short name for some bytes, without characters that could disturb its surroundings.
 * @param {string} bytes
 * @returns {Omit<Name, 'key'>}
 */
export function nameOf(bytes) {
  const text = textOf(bytes)?.replace(/\r?\n/g, '↵').replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '�') ??
    [...bytes].map(hex).join('');
  const letters = [...text.trim() ? text : `“${text}”`];
  const named = colourWords.indexOf(text.toLowerCase());
  const hash = [...bytes].reduce((sum, byte) => (31 * sum + byte.charCodeAt(0)) % 1009, 0);
  return {
    word: letters.length > wordLength ? `${letters.slice(0, wordLength - 1).join('')}…` : letters.join(''),
    tint: tints[named < 0 ? 4 + hash % 4 : named % 4],
  };
}

/**
 * Returns the name of the value that a ballot proposed in a slot, if it is known. If that value is chosen, every higher
 * ballot proposes it too (Paxos Made Simple, P2b).
 * @param {number} slot
 * @param {string | undefined} ballot
 * @param {boolean} [chosen]
 * @returns {Name | undefined}
 */
export function valueIn(slot, ballot, chosen) {
  const label = ballot && labels.value.find((l) =>
    Number(l.slot) === slot && (l.ballot === ballot || chosen && ballotNumber(l.ballot) > ballotNumber(ballot)));
  if (!label) return undefined;
  const [key, value] = [atob(label.key_base64 ?? ''), atob(label.value_base64 ?? '')];
  if (!['put', 'send', 'append', 'increment'].includes(label.verb)) {
    const word = label.verb === 'hidden' ? t('label.hidden') : label.verb === 'other' ? t('label.other') : label.verb;
    return { word, tint: 'grey', key };
  }
  const { word, tint } = nameOf(label.verb === 'increment' && !value.startsWith('-') ? `+${value}` : value);
  return { word: label.more ? `${word}, …` : word, tint, key };
}
