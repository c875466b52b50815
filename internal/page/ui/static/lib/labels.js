// The values of votes, as a word and a colour. The client service hides those that the user may not read.
import { call, session, sleep } from './api.js';
import { compareBallots } from './ballot.js';
import { hex, textOf } from './bytes.js';
import { term } from './i18n.js';
import { login } from './login.js';
import { Store } from './store.js';

/** @typedef {{word: string, tint: string, verb?: string}} Name verb is set for a command without a value */

const keptLabels = 200;
/** The most slots that one request may name. */
export const maxLabels = 16;
const wordLength = 14;

/** A value that names one of the first colours gets that colour. Other values get one of the rest. */
export const tints = ['red', 'blue', 'green', 'yellow', 'purple', 'teal', 'orange', 'pink', 'grey'];
const colourWords = [...tints.slice(0, 4), 'vermelho', 'azul', 'verde', 'amarelo'];

/** The labels that the page has received, the newest last. */
export const labels = new Store(/** @type {Label[]} */ ([]));
session.subscribe(() => labels.set([]));

/** @param {Label[]} added */
export function remember(added) {
  const others = labels.value.filter((old) => !added.some((l) => l.slot === old.slot && l.ballot === old.ballot));
  labels.set([...others, ...added].slice(-keptLabels));
}

/** The query for the labels that are wanted next, and whether a request is open. */
const fetching = { query: '', busy: false };

/**
 * Fetches the labels of a range of slots. Under load, it skips all but the newest range.
 * @param {number} first
 * @param {number} last
 */
export async function fetchLabels(first, last) {
  if (last < first) return;
  fetching.query = `from=${first}&limit=${last - first + 1}`;
  if (fetching.busy) return;
  for (fetching.busy = true; fetching.query && !login.value.needed; await sleep(150)) {
    const { query } = fetching;
    fetching.query = '';
    const answer = await call(`ui/api/values?${query}`).catch(() => null); // the votes stay unnamed
    if (answer) remember(answer.labels);
  }
  fetching.busy = false;
}

/**
 * Returns a short name for some bytes, without characters that could disturb its surroundings.
 * @param {string} bytes
 * @returns {Name}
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
    Number(l.slot) === slot && (l.ballot === ballot || chosen && compareBallots(l.ballot, ballot) > 0));
  if (!label) return undefined;
  const value = atob(label.value_base64 ?? '');
  if (!['put', 'send', 'append', 'increment'].includes(label.verb)) {
    const word = term('label', label.verb.startsWith('lease-') ? 'other' : label.verb);
    return { word, tint: 'grey', verb: label.verb === 'hidden' ? undefined : label.verb };
  }
  const { word, tint } = nameOf(label.verb === 'increment' && !value.startsWith('-') ? `+${value}` : value);
  return { word: label.more ? `${word}, …` : word, tint };
}
