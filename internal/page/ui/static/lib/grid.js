// The cells of the log view: what each acceptor and learner has in each slot, now or at a recorded moment.
import { ballotNumber, concerns } from './story.js';

/** @typedef {'empty' | 'accepted' | 'chosen' | 'applied' | 'no-op' | 'gap' | 'truncated' | 'unknown'} CellState */
/** @typedef {{state: CellState, ballot?: string}} Cell */

/**
 * Reports whether an event changes a cell of one of the rows.
 * @param {ProtocolEvent} e
 * @param {Role | undefined} role of the event's node
 */
export const changesLog = (e, role) =>
  (role === 'acceptor' ? e.kind === 'accepted' : role === 'learner' && (e.kind === 'chosen' || e.kind === 'applied'));

/**
 * Returns a row as it was after the event at a position of the recording, by undoing the later events.
 * @param {Row} row
 * @param {Recorded[]} recording
 * @param {number} position
 * @returns {Row}
 */
export function rewound(row, recording, position) {
  const own = recording.filter((e) => e.node === row.node && changesLog(e, row.role));
  const later = own.filter((e) => e.position > position);
  const slots = row.slots.flatMap((cell) => {
    /** @param {ProtocolEvent} e */
    const sets = (e) => concerns(e, Number(cell.slot));
    if (!later.some(sets)) return [cell];
    const before = own.findLast((e) => e.position <= position && sets(e));
    return before ? [{ ...cell, ballot: before.ballot ?? '' }] : [];
  });
  const watermark = later.find((e) => e.kind === 'applied')?.slot ?? row.applied_watermark;
  return { ...row, slots, highest: later.length ? undefined : row.highest, applied_watermark: watermark };
}

/**
 * Returns a function that finds the cell of a node and a slot.
 * @param {Row[]} rows
 * @returns {(node: string, slot: number) => Cell}
 */
export function cells(rows) {
  const byNode = new Map(rows.map((row) =>
    [row.node, { row, at: new Map(row.slots.map((c) => [Number(c.slot), c])) }]));
  const learned = rows.filter((row) => row.role === 'learner').flatMap((row) => row.slots);
  const chosen = new Map(learned.map((c) => [Number(c.slot), c.ballot]));
  return (node, slot) => {
    const found = byNode.get(node);
    if (!found) return { state: 'unknown' };
    const { row, at } = found;
    const cell = at.get(slot);
    if (slot < Number(row.floor)) return { state: 'truncated' };
    if (!cell) return { state: slot < Math.max(Number(row.highest ?? 0), ...at.keys()) ? 'gap' : 'empty' };
    const { ballot } = cell;
    if (row.role === 'learner') {
      if (slot >= Number(row.applied_watermark)) return { state: 'chosen', ballot };
      return { state: cell.no_op ? 'no-op' : 'applied', ballot };
    }
    // Every ballot from the one that chose a value on carries that value (Paxos Made Simple, P2b).
    const winner = chosen.get(slot);
    const same = winner !== undefined && (ballot === winner || ballotNumber(ballot) > ballotNumber(winner));
    return { state: same ? 'chosen' : 'accepted', ballot };
  };
}
