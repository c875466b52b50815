// The moves of the scene "you": messages by hand, in the short form of docs/guides/course.md.
import { call, newKey } from './api.js';
import { compareBallots, formatBallot, parseBallot } from './ballot.js';
import { cluster, nodesOf } from './feed.js';
import { remember, storage } from './store.js';

/** @typedef {{slot: string, ballot: string, value: string | null}} Entry */

/**
 * One node's answer, and the command line that sends the same request.
 * @typedef {object} Reply
 * @property {string} node
 * @property {string} [command]
 * @property {number} status 0 if the node did not answer
 * @property {{slot?: string, entries?: Entry[], detail?: string, hint?: string}} answer
 */

/**
 * @typedef {object} Message
 * @property {'you' | 'rival'} who
 * @property {'hold' | 'prepare' | 'accept'} kind
 * @property {string} ballot
 * @property {string} [slot]
 * @property {string} [value]
 * @property {boolean} [isAdopted] the value is from a promise, in place of the sender's own
 */

/** @typedef {Message & {replies: Reply[]}} Move */

/**
 * @param {string} node
 * @param {string} kind
 * @param {import('./api.js').Options} [options]
 */
const post = (node, kind, options) => call(`ui/api/hand/${node}/${kind}`, { method: 'POST', ...options });

/** The server's hold lasts 90 s. A hidden tab's timers fire at least once a minute. */
const renewMillis = 20000;
const holdMillis = 90000;

/**
 * A proposer has one hold, which all games share. So each game notes in the browser's storage, under this prefix, when
 * its hold ends, and only the last game releases the proposers.
 */
const gamePrefix = 'paxos-game-';

/**
 * Notes when a game's hold ends, or without a time that it has ended.
 * @param {string} game
 * @param {number} [end]
 */
const noteHold = (game, end) => (end ? remember(game, String(end)) : storage()?.removeItem(game));

/** Reports whether a game in some tab of this browser holds the proposers. */
export const isGameOn = () => Object.entries(storage() ?? {})
  .some(([name, end]) => name.startsWith(gamePrefix) && Number(end) > Date.now());

/**
 * Releases the proposers that answer.
 * @param {import('./api.js').Options} [options]
 */
export const releaseProposers = (options) => Promise.all(nodesOf('proposer').map(({ node, away }) =>
  post(node, 'release', { keepalive: true, ...options }).catch((error) => (away ? null : Promise.reject(error)))));

/**
 * Holds all proposers until release is called or the page is closed. held is the first move.
 * @returns {{held: Promise<Move>, release: () => void}}
 */
export function holdProposers() {
  // The leader comes last, or another proposer would take over first.
  const proposers = nodesOf('proposer')
    .toSorted((a, b) => Number(a.phase === 'leading') - Number(b.phase === 'leading'));
  const game = gamePrefix + newKey();
  noteHold(game, Date.now() + holdMillis);
  const hold = async () => {
    noteHold(game, Date.now() + holdMillis);
    /** @type {Reply[]} */
    const replies = [];
    for (const { node, away } of proposers) {
      const reply = await post(node, 'hold').catch((error) => (away ? null : Promise.reject(error)));
      if (reply) replies.push({ node, ...reply });
    }
    return /** @type {Move} */ ({ who: 'you', kind: 'hold', ballot: '', replies });
  };
  // Like every scene, the game first ends the user's faults: a killed proposer would return without a hold.
  const { faults = [] } = cluster.value.place ?? {};
  const held = faults.length && !faults.some((f) => f.scene)
    ? call('ui/api/faults', { method: 'DELETE' }).then(hold) : hold();
  let last = held.catch(() => noteHold(game)); // the caller shows the error
  // A hold that was refused is not renewed. If a renewal fails, a later move shows the effect.
  const timer = setInterval(() => { last = held.then(hold).catch(() => {}); }, renewMillis);
  const releaseNow = () => {
    noteHold(game);
    if (!isGameOn()) releaseProposers().catch(() => {}); // the hold then ends by itself
  };
  addEventListener('pagehide', releaseNow);
  return {
    held,
    release() {
      clearInterval(timer);
      removeEventListener('pagehide', releaseNow);
      last.then(releaseNow);
    },
  };
}

/**
 * Sends a message to acceptors, one after another.
 * @param {Message} message
 * @param {string[]} acceptors
 * @returns {Promise<Move>}
 */
export async function send(message, acceptors) {
  const { who, kind, ballot, value } = message;
  /** @type {Reply[]} */
  const replies = [];
  let { slot } = message;
  for (const node of acceptors) {
    const body = {
      ballot: parseBallot(ballot).number,
      proposer: who === 'you' ? undefined : who,
      slot: slot && Number(slot),
      value: kind === 'accept' ? value : undefined,
    };
    const reply = await post(node, kind, { body }).catch((error) => ({ status: 0, answer: { detail: error.message } }));
    replies.push({ node, ...reply });
    slot ??= reply.answer.slot;
  }
  return { ...message, slot, replies };
}

/** @param {Move} move */
export const granted = (move) => move.replies.filter((reply) => reply.status === 200);

/**
 * Returns the vote that a promise reports for the slot of its move.
 * @param {Move} move
 * @param {Reply} reply
 */
export const reported = (move, reply) => reply.answer.entries?.find((entry) => entry.slot === move.slot);

/**
 * Returns the votes that the promises of a move report, the highest ballot last.
 * @param {Move} move
 */
export const reportedVotes = (move) => granted(move).flatMap((reply) => reported(move, reply) ?? [])
  .sort((a, b) => compareBallots(a.ballot, b.ballot));

/**
 * Returns the value that a quorum has accepted under one ballot, if there is one.
 * @param {Move[]} moves of one slot
 * @param {number} needed
 */
export function chosenValue(moves, needed) {
  const ballots = Map.groupBy(moves.filter((m) => m.kind === 'accept' && granted(m).length), (m) => m.ballot);
  return [...ballots.values()]
    .find((own) => new Set(own.flatMap(granted).map((r) => r.node)).size >= needed)?.[0].value;
}

const highestPromise = () => parseBallot(nodesOf('acceptor').map((n) => n.ballot ?? '').sort(compareBallots).at(-1));

/** Returns a round number above all promises. */
export const freeNumber = () => 10 * Math.floor(highestPromise().number / 10) + 10;

/**
 * Returns a number above all promises, including those of moves that the feed has not reported yet.
 * @param {Move[]} moves
 */
const numberAfter = (moves) => Math.max(freeNumber(),
  ...moves.filter((m) => m.ballot && granted(m).length).map((m) => parseBallot(m.ballot).number + 10));

/**
 * Returns the ballot that the acceptors make of a player's number.
 * @param {Message['who']} proposer
 * @param {number} number
 */
export const ballotOf = (proposer, number) => formatBallot({ ...highestPromise(), number, proposer });

/**
 * Returns the rival's next message. The rival keeps the rules: after a quorum of promises it proposes the reported
 * value with the highest ballot, and its own only if there is none.
 * @param {Move[]} moves of one slot
 * @param {string} wish
 * @param {number} needed
 * @returns {Omit<Message, 'slot'>}
 */
export function rivalMessage(moves, wish, needed) {
  const last = moves.findLast((m) => m.who === 'rival');
  if (last?.kind !== 'prepare' || granted(last).length < needed) {
    return { who: 'rival', kind: 'prepare', ballot: ballotOf('rival', numberAfter(moves)) };
  }
  const value = reportedVotes(last).at(-1)?.value ?? wish;
  return { who: 'rival', kind: 'accept', ballot: last.ballot, value, isAdopted: value !== wish };
}

/**
 * Returns messages for an unused slot, each with its receivers. Both players get one vote, and the promises for the
 * last Prepare report both votes.
 * @param {Move[]} moves
 * @param {number} needed
 * @returns {[Message, string[]][]}
 */
export function splitVote(moves, needed) {
  const acceptors = nodesOf('acceptor').filter((n) => n.phase === 'member').map((n) => n.node);
  const [yours, rivals, number] = [acceptors.slice(0, needed), acceptors.slice(-needed), numberAfter(moves)];
  const [first, second] = [ballotOf('you', number), ballotOf('rival', number + 10)];
  return [
    [{ who: 'you', kind: 'prepare', ballot: first }, yours],
    [{ who: 'you', kind: 'accept', ballot: first, value: 'blue' }, yours.slice(0, 1)],
    [{ who: 'rival', kind: 'prepare', ballot: second }, rivals],
    [{ who: 'rival', kind: 'accept', ballot: second, value: 'red' }, yours.slice(-1)],
    [{ who: 'you', kind: 'prepare', ballot: ballotOf('you', number + 20) }, yours],
  ];
}
