// What the picture shows at one moment: the nodes' states, and the votes in one slot. A frame of a replay depends only
// on the events that were played so far.
import { roles } from './feed.js';
import { ballotNumber, concerns, slotsOf } from './story.js';

/** @typedef {import('./story.js').Beat} Beat */
/** @typedef {{before: Moment, beats: Beat[]}} Replay */

/**
 * @typedef {object} Frame
 * @property {NodeState[]} nodes
 * @property {number} slot in focus, or 0
 * @property {Map<string, string>} votes the ballot of each acceptor's last vote in that slot
 * @property {string} [ballot] that has chosen the slot, or else the highest one with a vote
 * @property {string[]} voters for that ballot
 * @property {boolean} chosen
 * @property {number} needed
 */

/**
 * Returns a node's state after one of its events.
 * @param {NodeState} n
 * @param {ProtocolEvent} e
 * @returns {NodeState}
 */
function after(n, { kind, ballot, slot }) {
  if (n.role === 'acceptor') {
    const raises = (kind === 'promise' || kind === 'accepted') && ballotNumber(ballot) > ballotNumber(n.ballot);
    return raises ? { ...n, ballot } : n;
  }
  if (n.role === 'learner') {
    return kind === 'applied' ? { ...n, next: String(Math.max(Number(n.next), Number(slot) + 1)) } : n;
  }
  const phase = { campaign: 'preparing', elected: 'leading', 'stepped-down': 'following' }[kind];
  return phase ? { ...n, phase, ballot } : n;
}

/** @param {ProtocolEvent} e */
const isVote = (e) => e.kind === 'accepted' && roles.get(e.node) === 'acceptor';

/**
 * Counts the votes in a slot. A value stays chosen, even if higher ballots replace its votes.
 * @param {ProtocolEvent[]} events
 * @param {number} slot
 * @param {number} needed
 */
function tally(events, slot, needed) {
  const cast = events.filter((e) => isVote(e) && concerns(e, slot))
    .sort((a, b) => ballotNumber(a.ballot) - ballotNumber(b.ballot));
  /** @param {string | undefined} ballot */
  const votersOf = (ballot) => [...new Set(cast.filter((e) => e.ballot === ballot).map((e) => e.node))];
  const winner = cast.findLast((e) => votersOf(e.ballot).length >= needed);
  const ballot = (winner ?? cast.at(-1))?.ballot;
  const votes = new Map(cast.map((e) => [e.node, e.ballot ?? '']));
  return { slot, needed, votes, ballot, voters: votersOf(ballot), chosen: winner !== undefined };
}

/**
 * Returns the last slot of the last event that asks for a vote or casts one, or 0.
 * @param {ProtocolEvent[]} events
 */
function lastSlot(events) {
  const last = events.findLast((e) => e.kind === 'accept' || e.kind === 'accepted');
  return last ? slotsOf(last)[1] : 0;
}

/**
 * Returns the frame of the present.
 * @param {Moment} now its nodes already include its events
 * @param {number} [slot] by default the newest
 * @returns {Frame}
 */
export function liveFrame({ nodes, events, quorum }, slot = lastSlot(events)) {
  const counted = tally(events, slot, quorum);
  // The recording may lack votes, because the feed skips events under load.
  const result = events.findLast((e) => (e.kind === 'chosen' || e.kind === 'applied') && concerns(e, slot));
  return { nodes, ...counted, ...result && !counted.chosen && { chosen: true, ballot: result.ballot } };
}

/**
 * Returns the frame after the first beats of a replay.
 * @param {Replay} replay
 * @param {number} played how many beats, including the one whose messages travel
 * @returns {Frame}
 */
export function replayFrame({ before, beats }, played) {
  const past = [...before.events, ...beats.slice(0, played).flatMap((b) => b.events)];
  const coming = beats.slice(Math.max(0, played - 1));
  // A node that is away at the end was still running while it sent messages.
  const acting = new Set(coming.flatMap((b) => [...b.events.map((e) => e.node), ...b.messages.map((m) => m.from)]));
  const nodes = before.nodes.map((n) => past.filter((e) => e.node === n.node)
    .reduce(after, { ...n, leader: undefined, away: acting.has(n.node) ? undefined : n.away }));
  /** @param {Beat} b */
  const isResult = (b) => b.kind === 'chosen' || b.kind === 'applied';
  const result = coming.find(isResult) ?? beats.findLast(isResult);
  const slot = Number(result?.events[0].slot ?? lastSlot([...before.events, ...beats.flatMap((b) => b.events)]));
  return { nodes, ...tally(past, slot, before.quorum) };
}
