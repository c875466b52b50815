// Turns the nodes' events into messages, and orders them by cause and effect.
import { compareBallots, parseBallot } from './ballot.js';
import { roles } from './feed.js';
import { listNodes, term } from './i18n.js';

/** @typedef {{kind: string, from: string, to: string, slots?: number[], ballot?: string}} Message */

/**
 * A beat is one step of the protocol: events of one kind, and the messages that they stand for.
 * @typedef {{kind: string, events: ProtocolEvent[], messages: Message[]}} Beat
 */

/** The kinds of events that a story shows, in their causal order. */
export const order = ['backoff', 'handover', 'campaign', 'prepare', 'promise', 'elected', 'propose', 'accept',
  'accepted', 'nack', 'learn', 'catch-up', 'chosen', 'applied', 'configured', 'notify', 'refused', 'stepped-down'];

/**
 * Both ends record a message. This table has the end that the page uses, and whether that end is the receiver.
 * @type {Record<string, [Role, 'in' | 'out']>}
 */
const recorders = {
  propose: ['proposer', 'in'],
  refused: ['proposer', 'out'],
  prepare: ['acceptor', 'in'],
  promise: ['acceptor', 'out'],
  accept: ['acceptor', 'in'],
  accepted: ['acceptor', 'out'],
  nack: ['acceptor', 'out'],
  learn: ['acceptor', 'out'],
  notify: ['learner', 'out'],
  'catch-up': ['learner', 'in'],
};

/** @param {ProtocolEvent} e */
export const isShown = (e) => order.includes(e.kind) &&
  (recorders[e.kind]?.[0] ?? roles.get(e.node)) === roles.get(e.node);

/** A learner that counts a quorum this much later than the first one has missed the votes. */
const lateMillis = 1000;

/**
 * Returns an event's peer. A message by hand has no sender, but its ballot has a name.
 * @param {ProtocolEvent} e
 */
const peerOf = ({ peer, ballot }) => (peer?.startsWith('local-') ? parseBallot(ballot).proposer : peer);

/**
 * Learners do not record single votes. So a vote is drawn only to the learners that counted its quorum.
 * @param {ProtocolEvent} e
 * @param {ProtocolEvent[]} counts the events "chosen" of learners
 * @returns {Message[]}
 */
function messagesOf(e, counts) {
  const { kind, node, ballot } = e;
  const slots = e.slot ? slotsOf(e) : undefined;
  if (!recorders[kind]) return [];
  const peers = kind === 'learn' ? counts.filter((c) => c.ballot === ballot).map((c) => c.node) : [peerOf(e) ?? ''];
  return peers.filter((other) => roles.has(other)).map((other) =>
    ({ kind, slots, ballot, ...recorders[kind][1] === 'in' ? { from: other, to: node } : { from: node, to: other } }));
}

/**
 * Groups neighbouring events of one kind.
 * @param {ProtocolEvent[]} events
 * @param {ProtocolEvent[]} counts as for messagesOf
 */
function beatsOf(events, counts) {
  /** @type {Beat[]} */
  const beats = [];
  for (const e of events) {
    if (beats.at(-1)?.kind !== e.kind) beats.push({ kind: e.kind, events: [], messages: [] });
    const beat = beats[beats.length - 1];
    beat.events.push(e);
    for (const m of messagesOf(e, counts)) {
      if (!beat.messages.some((o) => o.from === m.from && o.to === m.to)) beat.messages.push(m);
    }
  }
  return beats;
}

/** @param {ProtocolEvent} e */
const isCount = (e) => e.kind === 'chosen' && roles.get(e.node) === 'learner';

/**
 * Returns one beat for each kind of event, as a summary of many slots.
 * @param {ProtocolEvent[]} events
 */
export const summary = (events) =>
  beatsOf(events.filter(isShown).sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind)), events.filter(isCount));

/**
 * Returns the beats of a few events: ballot by ballot, then slot by slot, and then by cause. The nodes' clocks may
 * differ, so time only orders the events of one beat.
 * @param {ProtocolEvent[]} events
 */
export function story(events) {
  const shown = events.filter(isShown).sort((a, b) => a.time.localeCompare(b.time));
  const counts = shown.filter(isCount);
  /** @param {ProtocolEvent} e */
  const firstCount = (e) => counts.find((c) => c.slot === e.slot);
  /** @param {ProtocolEvent} e */
  const delay = (e) => Date.parse(e.time) - Date.parse(firstCount(e)?.time ?? '');
  const late = new Set(counts.filter((c) => delay(c) > lateMillis).map((c) => c.node));
  /**
   * For a late learner the leader may repeat both phases, with the same ballot.
   * @param {ProtocolEvent} e
   */
  const isLate = (e) => late.has(e.node) ||
    late.size > 0 && delay(e) > lateMillis && e.ballot === firstCount(e)?.ballot;
  /** @param {ProtocolEvent} e */
  const round = (e) => {
    if (isLate(e)) return undefined;
    const at = shown.indexOf(e);
    const cause = order.indexOf(e.kind) < order.indexOf('accept');
    const near = cause ? shown.slice(at).find((o) => o.ballot) : shown.slice(0, at + 1).findLast((o) => o.ballot);
    return (near ?? shown.find((o) => o.ballot))?.ballot;
  };
  const results = shown.filter(isResult).map((e) => Number(e.slot));
  /**
   * A message about several slots belongs to the first one whose result is shown.
   * @param {ProtocolEvent} e
   */
  const place = (e) => {
    if (order.indexOf(e.kind) < order.indexOf('accept')) return 0;
    const own = results.filter((slot) => concerns(e, slot) || e.kind === 'catch-up');
    return Math.min(...own, Number.MAX_SAFE_INTEGER);
  };
  const sorted = shown.toSorted((a, b) =>
    compareBallots(round(a), round(b)) || place(a) - place(b) || order.indexOf(a.kind) - order.indexOf(b.kind));
  return [sorted.filter((e) => !isLate(e)), sorted.filter(isLate)]
    .flatMap((part) => beatsOf(part, part.filter(isCount)));
}

/**
 * Describes a beat in a sentence.
 * @param {Beat} beat
 */
export function sentence({ kind, events, messages }) {
  /** @param {(string | undefined)[]} words */
  const distinct = (words) => listNodes([...new Set(words.filter((word) => word !== undefined))].sort());
  const hasManySenders = kind === 'propose' && new Set(messages.map((m) => m.from)).size > 1;
  return term('beat', hasManySenders ? 'propose.many' : kind, {
    nodes: distinct(events.map((e) => e.node)),
    from: distinct(messages.map((m) => m.from)) || distinct(events.map(peerOf)),
    to: distinct(messages.map((m) => m.to)) || distinct(events.map(peerOf)),
    ballot: distinct(events.map((e) => e.ballot)),
    slot: distinct(events.map((e) => e.slot && [...new Set(slotsOf(e))].join('–'))),
    reason: distinct(events.map((e) => e.reason && term('reason', e.reason))),
    waits: distinct(events.map((e) => `${e.node} ${e.count ?? 0} ms`)),
  });
}

/** @param {ProtocolEvent} e */
export const isVote = (e) => e.kind === 'accepted' && roles.get(e.node) === 'acceptor';

/** @param {{kind: string}} e */
export const isResult = (e) => e.kind === 'chosen' || e.kind === 'applied';

/**
 * Reports whether events show a result without the quorum of votes that caused it.
 * @param {ProtocolEvent[]} events of one slot
 * @param {number} needed
 */
export const lacksVotes = (events, needed) => events.filter(isResult).some(({ ballot }) =>
  new Set(events.filter((e) => isVote(e) && e.ballot === ballot).map((e) => e.node)).size < needed);

/**
 * Returns the nodes that took part in a slot, as their logs or other nodes' events show, but have no event of it.
 * @param {ProtocolEvent[]} events of the slot
 * @param {Row[]} rows with only that slot
 */
export function unrecorded(events, rows) {
  const keepers = rows.filter(({ node, slots }) => slots.some(({ ballot }) =>
    !events.some((e) => e.node === node && e.ballot === ballot && (isVote(e) || isResult(e)))));
  const senders = events.filter((e) => ['accept', 'accepted'].includes(e.kind)).flatMap(({ peer }) =>
    (peer && !peer.startsWith('local-') && !events.some((e) => e.node === peer) ? peer : []));
  return [...new Set([...keepers.map((row) => row.node), ...senders])].sort();
}

/**
 * Returns the first and the last slot of an event.
 * @param {ProtocolEvent} e
 */
export function slotsOf(e) {
  const first = Number(e.slot ?? 0);
  return [first, ['accept', 'accepted', 'learn'].includes(e.kind) ? first + (e.count ?? 1) - 1 : first];
}

/**
 * Reports whether an event is about a slot.
 * @param {ProtocolEvent} e
 * @param {number} slot
 */
export const concerns = (e, slot) => slotsOf(e)[0] <= slot && slot <= slotsOf(e)[1];
