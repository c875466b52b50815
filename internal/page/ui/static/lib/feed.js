// The live state of the cluster, from GET /ui/api/feed. The page reads the feed only while it is visible.
import { sleep, staleReads, stream, visible } from './api.js';
import { Store } from './store.js';

const keptEvents = 20000;
const keptSamples = 300;
/** The feed has an event every second, so a longer silence means a lost connection. */
const silentSeconds = 5;

/**
 * @typedef {object} Cluster
 * @property {'connecting' | 'live' | 'lost'} status
 * @property {number} heard when the feed was last live
 * @property {number} readable when reads last worked, or 0
 * @property {NodeState[]} nodes
 * @property {Recorded[]} events the recording
 * @property {Sample[]} samples
 * @property {number} skipped how many events the recording lacks, because there were too many
 * @property {Diagnosis} [diagnosis]
 * @property {Place} [place]
 */

export const cluster = new Store(/** @type {Cluster} */ (
  { status: 'connecting', heard: 0, readable: 0, nodes: [], events: [], samples: [], skipped: 0 }));

/** The newest change, for the animation. */
export const changes = new Store(/** @type {Update} */ ({}));

/**
 * The roles of all nodes that the page has seen, including those that have left, and of the players of the scene
 * "you".
 * @type {Map<string, Role>}
 */
export const roles = new Map([['you', 'proposer'], ['rival', 'proposer']]);

/** @param {Role} role */
export const nodesOf = (role) => cluster.value.nodes.filter((n) => n.role === role);

/** Reports whether the cluster lacks a leader only because a person holds the proposers, as in a round by hand. */
export function isHeld() {
  const { quorum } = cluster.value.diagnosis ?? {};
  const running = nodesOf('proposer').filter((n) => !n.away);
  return running.length > 0 && running.every((n) => n.held) && !(quorum && quorum.voting < quorum.needed);
}

/**
 * Returns the name of a node's machine, or "".
 * @param {string} node
 */
export const machineOf = (node) => /^(.+)-(client|proposer|acceptor|learner)$/.exec(node)?.[1] ?? '';

/**
 * Returns how many acceptors vote. One that the leader does not hear does not count, however healthy it is.
 * @param {Diagnosis} d
 */
export function quorumOf({ quorum, leader, acceptors }) {
  const views = acceptors.flatMap((a) => a.seen_by?.[leader] ?? []);
  const heard = views.length ? views.filter((seen) => seen.answering).length : Infinity;
  return { voting: Math.min(quorum.voting, heard), all: quorum.configured.length, needed: quorum.needed };
}

/** Returns how many votes choose a value. Until the first diagnosis it assumes a majority. */
export const votesNeeded = () => cluster.value.diagnosis?.quorum.needed ?? (nodesOf('acceptor').length >> 1) + 1;

/**
 * Adds an update to a state. A snapshot may repeat events and samples that the state has already.
 * @param {Cluster} state
 * @param {Update} update
 * @param {boolean} snapshot
 * @returns {Cluster}
 */
function applied(state, { events = [], samples = [], skipped = {}, ...replaced }, snapshot) {
  const newest = state.events.at(-1);
  let position = newest?.position ?? 0;
  // A recording with a hole would show a false past, so it starts again unless the snapshot overlaps it.
  const overlap = events.findLastIndex((e) => e.node === newest?.node && e.time === newest.time);
  const kept = snapshot && overlap < 0 ? [] : state.events;
  const { nodes: after = state.nodes, place = state.place } = replaced;
  const context = snapshot ? {} : { received: Date.now(), before: state.nodes, after, faults: place?.faults };
  const added = events.slice(snapshot ? overlap + 1 : 0).map((e) => ({ ...e, ...context, position: ++position }));
  return {
    ...state,
    ...replaced,
    diagnosis: replaced.diagnosis ?? (snapshot ? undefined : state.diagnosis),
    status: 'live',
    readable: replaced.diagnosis?.reads.possible ? Date.now() : state.readable,
    events: added.length ? kept.concat(added).slice(-keptEvents) : kept,
    samples: samples.length === 0 ? state.samples
      : state.samples.concat(samples.filter((s) => s.time > (state.samples.at(-1)?.time ?? 0))).slice(-keptSamples),
    skipped: Object.values(skipped).flatMap(Object.values).reduce((sum, n) => sum + n, state.skipped),
  };
}

/** Reads the feed until it ends, falls silent or skips a number, or until the page is hidden. */
async function follow() {
  const stop = new AbortController();
  const abort = () => stop.abort();
  // Ticks, not one timeout: that could fire before the events that have arrived while the page was busy.
  let silent = 0;
  const timer = setInterval(() => ++silent > silentSeconds && abort(), 1000);
  document.addEventListener('visibilitychange', abort, { signal: stop.signal });
  try {
    let last = 0;
    for await (const { name, id, data } of stream('ui/api/feed', { signal: stop.signal })) {
      silent = 0;
      if (name !== 'snapshot' && name !== 'change') {
        if (cluster.value.status === 'live') cluster.value.heard = Date.now(); // nothing has to be drawn again
        continue;
      }
      if (name === 'change' && id !== last + 1) return;
      last = id;
      const update = /** @type {Update} */ (JSON.parse(data));
      for (const n of update.nodes ?? []) roles.set(n.node, n.role);
      if (update.diagnosis?.reads.possible && !cluster.value.diagnosis?.reads.possible) staleReads.set(false);
      cluster.set({ ...applied(cluster.value, update, name === 'snapshot'), heard: Date.now() });
      if (name === 'change') changes.set(update);
    }
  } finally {
    clearInterval(timer);
    abort();
  }
}

export async function connect() {
  for (;;) {
    await visible();
    await follow().catch(() => {}); // the status tells the user
    cluster.set({ ...cluster.value, status: document.hidden ? 'connecting' : 'lost' });
    if (!document.hidden) await sleep(1000);
  }
}
