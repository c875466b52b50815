// The picture of the cluster: the nodes, their messages and their logs, live or as a slow replay.
import { compareBallots } from '../lib/ballot.js';
import { changes, cluster, machineOf, nodesOf, votesNeeded } from '../lib/feed.js';
import { lastSlot, liveFrame, replayFrame, replaySlot } from '../lib/frame.js';
import { hasLog } from '../lib/grid.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/html.js';
import { count, t, term } from '../lib/i18n.js';
import { labels, valueIn } from '../lib/labels.js';
import { useRows } from '../lib/rows.js';
import { isCut, sidesOf } from '../lib/sides.js';
import { theme, useStore } from '../lib/store.js';
import { sentence, summary } from '../lib/story.js';
import { Traffic } from '../lib/traffic.js';
import { ShapeIcon } from './basics.js';
import { Chip, lanes, Side } from './boxes.js';
import { narrow } from './diagram.js';
import { LogLegend, Logs } from './logs.js';
import { Controls, usePlayback } from './playback.js';
import { Ring } from './timer.js';

/** @typedef {import('../lib/frame.js').Frame} Frame */
/** @typedef {import('../lib/frame.js').Replay} Replay */
/** @typedef {import('../lib/story.js').Beat} Beat */
/** @typedef {import('../lib/story.js').Message} Message */

const heartbeatMillis = 1100;

/**
 * @param {NodeState[]} nodes
 * @param {Fault[]} faults
 */
const linksOf = (nodes, faults) => nodes.flatMap(({ node: from, role }) =>
  nodes.filter((n) => n.role === lanes[lanes.indexOf(role) + 1])
    .map(({ node: to }) => ({ from, to, cut: isCut(faults, from, to) })));

/**
 * Sends the messages of the feed's changes. Under load, each change sends a few of each kind, which makes a flow.
 * @param {Traffic} traffic
 */
function animate(traffic) {
  const unsubscribe = changes.subscribe(({ events = [], skipped }) => {
    summary(events).filter((beat) => beat.messages.length).forEach((beat, i) => {
      if (skipped) [0, 170, 340].forEach((delay) => traffic.send(beat.messages, delay + i * 30, 900));
      else traffic.send(beat.messages, i * 400, 420);
    });
  });
  const timer = setInterval(() => {
    const leaders = cluster.value.status === 'live' ? nodesOf('proposer').filter((n) => n.phase === 'leading') : [];
    const hearing = nodesOf('acceptor').filter((n) => !n.away && leaders.some((leader) => leader.node === n.leader));
    traffic.send(hearing.map((n) => ({ kind: 'heartbeat', from: n.leader ?? '', to: n.node })), 0, heartbeatMillis);
  }, heartbeatMillis);
  return () => {
    unsubscribe();
    clearInterval(timer);
  };
}

/**
 * Returns what a message carries: a ballot in phase 1, and otherwise a value.
 * @param {Message} message
 * @param {Frame} frame
 * @param {string | undefined} proposed the ballot under which the frame's slot is or will be proposed
 */
function cargoOf({ kind, from, slots: [first, last] = [0, Infinity], ballot }, frame, proposed) {
  if (kind === 'prepare' || kind === 'promise') {
    const vote = frame.votes.get(from);
    const reports = first <= frame.slot && compareBallots(vote, ballot) < 0;
    const name = reports ? valueIn(frame.slot, vote) : undefined;
    return { word: `${ballot}${name ? `\n${name.word}` : ''}`, tint: name?.tint };
  }
  if (['heartbeat', 'nack', 'refused'].includes(kind)) return undefined;
  const slot = Math.max(first, kind === 'catch-up' ? frame.slot : Math.min(last, frame.slot));
  return valueIn(slot, ballot ?? proposed, frame.chosen && !ballot);
}

/**
 * Returns a ref for a canvas, and the Traffic that draws on it.
 * @param {NodeState[][]} sides
 * @param {Fault[]} faults
 */
function useTraffic(sides, faults) {
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  const [traffic, setTraffic] = useState(/** @type {Traffic | undefined} */ (undefined));
  useEffect(() => {
    const made = new Traffic(/** @type {HTMLCanvasElement} */ (canvas.current));
    const observer = new ResizeObserver(() => made.layOut());
    observer.observe(/** @type {HTMLElement} */ (made.canvas.parentElement));
    setTraffic(made);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => traffic?.layOut(sides.flatMap((side) => linksOf(side, faults))),
    [traffic, JSON.stringify([sides, faults]), useStore(theme), useStore(labels)]);
  return { canvas, traffic };
}

/**
 * Returns where messages stand in a paused replay: on the side on which they are furthest apart.
 * @param {Message[]} messages
 */
const restOf = (messages) =>
  (new Set(messages.map((m) => m.from)).size > new Set(messages.map((m) => m.to)).size ? 0.46 : 0.54);

/** @param {{frame: Frame}} props */
function Quorum({ frame: { nodes, slot, ballot, voters, chosen, needed } }) {
  return html`<p class="quorum ${chosen ? 'chosen' : ''}">
    ${t('slot', { slot: count(slot) })} <${Chip} name=${valueIn(slot, ballot, chosen)} />
    <span class="dots" aria-hidden="true">${nodes.filter((n) => n.role === 'acceptor').map((n) =>
      html`<i class=${voters.includes(n.node) ? 'voted' : ''} />`)}</span>
    ${!chosen ? t('quorum.votes', { votes: voters.length, needed })
      : t(voters.length < needed ? 'quorum.partly' : 'quorum.chosen')}
  </p>`;
}

/** @param {{beat?: Beat, replay?: Replay, inert?: boolean}} props */
function Caption({ beat, replay, inert }) {
  if (beat) {
    return html`<p class="caption" data-events=${beat.events.map((e) => `${e.node}/${e.number}`).join(' ')}>
      <${ShapeIcon} kind=${beat.kind} /> ${sentence(beat)}</p>`;
  }
  const rate = cluster.value.samples.at(-1)?.commands ?? 0;
  const live = rate >= 1 ? t('picture.rate', { rate: count(rate) }) : t(inert ? 'picture.inert' : 'picture.live');
  return html`<p class="caption soft">
    ${replay ? t('replay.before') : cluster.value.status === 'live' ? live : t('picture.old')}</p>`;
}

/**
 * Returns the frame to draw, and the first slot of its logs. The logs end with one empty slot.
 * @param {{replay?: Replay, played: number, cast?: NodeState[], slot?: number, columns: number}} wanted
 */
function useFrame({ replay, played, cast, slot, columns }) {
  const { nodes: last, events, status } = useStore(cluster);
  // Old states do not tell who leads now, or whether heartbeats arrive.
  const nodes = status === 'live' ? last
    : last.map((n) => ({ ...n, timeout_ms: 0, phase: n.phase === 'leading' ? 'led' : n.phase }));
  const focus = replay ? replaySlot(replay) : slot ?? lastSlot(events);
  const ends = (replay?.before.nodes ?? nodes).filter(hasLog).map((n) => Number(n.next));
  const from = Math.max(1, Math.max(focus + 1, ...cast && focus ? [] : ends) - columns + 1);
  const { data = { from, rows: [] } } = useRows(from, columns);
  if (!replay) {
    const now = { nodes: cast ?? nodes, events: events.slice(-400), quorum: votesNeeded() };
    return { from: data.from, frame: liveFrame(now, focus, data.rows) };
  }
  const present = data.rows.map((row) => ({ ...row, isOld: row.isOld || data.from > from }));
  const slots = Array.from({ length: columns }, (_, i) => from + i);
  return { from, frame: replayFrame(replay, played, { present, slots }) };
}

/**
 * @param {object} props
 * @param {Replay} [props.replay]
 * @param {() => void} [props.onEnd] ends the replay. Without it, the last frame stays
 * @param {NodeState[]} [props.cast] the nodes of a game, whose logs also show ballots
 * @param {number} [props.slot] the slot to show live, by default the newest
 * @param {string[]} [props.hides] as in a Look, like the following ones
 * @param {Record<string, number>} [props.counts]
 * @param {string} [props.selected]
 * @param {boolean} [props.inert]
 */
export function Picture({ replay, onEnd, cast, slot, hides = [], ...look }) {
  const playback = usePlayback(replay, onEnd);
  const { played, playing, arrived, millis } = playback;
  const beat = replay?.beats[played - 1];
  const columns = narrow.matches || cast ? 3 : 8;
  const { frame, from } = useFrame({ replay, played, cast, slot, columns });
  const nodes = frame.nodes.filter((n) => !hides.includes(n.role));
  const faults = replay?.faults ?? cluster.value.place?.faults ?? [];
  const sides = sidesOf(nodes, faults);
  const { canvas, traffic } = useTraffic(sides, faults);

  const proposed = replay?.beats.slice(played).find((b) => b.kind === 'accept')?.events[0].ballot ?? frame.ballot;
  if (traffic) traffic.cargo = (message) => cargoOf(message, frame, proposed);
  useEffect(() => {
    traffic?.clear();
    if (traffic && !replay) return animate(traffic);
    if (!beat || arrived) return undefined;
    return traffic?.send(beat.messages, 0, playing ? millis - 100 : 400, playing ? 1 : restOf(beat.messages));
  }, [traffic, replay, beat, playing, arrived]);

  const acting = beat?.messages.length === 0 ? beat.events.map((e) => e.node) : [];
  const byMachine = nodes.every((n) => machineOf(n.node));
  const withLogs = !hides.includes('slot');
  // Commands without a value, such as a cluster's first ones, would only puzzle a newcomer.
  const withValues = withLogs && frame.slot > 0 &&
    Boolean(replay || cast || !valueIn(frame.slot, frame.ballot, frame.chosen)?.verb);
  const isSplit = sides.length > 1;
  const drawn = { ...look, frame, hides, acting, byMachine, faults, isSplit, withValues, millis: replay && millis };
  return html`<figure class="picture card">
    <div class="lanes ${isSplit ? 'split' : ''}">
      ${sides.map((side) => html`<${Side} nodes=${side} look=${drawn} />`)}
      <canvas ref=${canvas} aria-hidden="true" />
    </div>
    ${withLogs && html`<div class="logs">
      <${Logs} sides=${sides} rows=${frame.rows} from=${from} columns=${columns} withBallots=${Boolean(cast)}
        selected=${withValues ? frame.slot : 0} winner=${frame.chosen && frame.ballot}
        address=${look.inert ? undefined : (/** @type {number} */ n) => `#/log/${n}`} />
      <${LogLegend} states=${['accepted', 'chosen', 'applied', 'gap', 'unknown', 'internal', 'no-op']} />
    </div>`}
    <figcaption>
      <${Caption} beat=${beat} replay=${replay} inert=${look.inert} />
      ${replay && html`<${Controls} playback=${playback} onEnd=${onEnd} />`}
      ${withValues && html`<${Quorum} frame=${frame} />`}
    </figcaption>
  </figure>`;
}

export const Legend = () => html`<ul class="legend" aria-label=${t('legend')}>
  ${['propose', 'prepare', 'promise', 'accept', 'accepted', 'learn', 'notify', 'nack', 'heartbeat'].map((kind) =>
    html`<li><${ShapeIcon} kind=${kind} /> ${term('message', kind)}</li>`)}
  <li><${Ring} to=${0.7} /> ${t('timer')}</li>
</ul>`;
