// The picture of the cluster: the nodes and their messages, live or as a slow replay.
import { changes, cluster, machineOf, nodesOf } from '../lib/feed.js';
import { liveFrame, replayFrame } from '../lib/frame.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/html.js';
import { count, t, term } from '../lib/i18n.js';
import { fetchLabels, labels, valueIn } from '../lib/labels.js';
import { login } from '../lib/login.js';
import { theme, useStore } from '../lib/store.js';
import { ballotNumber, sentence, summary } from '../lib/story.js';
import { Traffic } from '../lib/traffic.js';
import { ShapeIcon } from './basics.js';
import { Boxes, Chip, lanes } from './boxes.js';
import { Controls, usePlayback } from './playback.js';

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
  nodes.filter((n) => n.role === lanes[lanes.indexOf(role) + 1]).map(({ node: to }) => ({
    from,
    to,
    cut: faults.some((f) => [[from, to], [to, from]].some(([a, b]) => f.nodes.includes(a) && f.from?.includes(b))),
  })));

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
function cargoOf({ kind, from, slot, ballot }, frame, proposed) {
  if (kind === 'prepare' || kind === 'promise') {
    const vote = frame.votes.get(from);
    const reports = Number(slot) <= frame.slot && ballotNumber(vote) < ballotNumber(ballot);
    const name = reports ? valueIn(frame.slot, vote) : undefined;
    return { word: `${ballotNumber(ballot)}${name ? `: ${name.word}` : ''}`, tint: name?.tint };
  }
  if (['heartbeat', 'nack', 'refused'].includes(kind) || Number(slot) > frame.slot) return undefined;
  return valueIn(frame.slot, ballot ?? proposed, frame.chosen && !ballot);
}

/**
 * Returns a ref for a canvas, and the Traffic that draws on it.
 * @param {NodeState[]} nodes
 */
function useTraffic(nodes) {
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  const [traffic, setTraffic] = useState(/** @type {Traffic | undefined} */ (undefined));
  useEffect(() => {
    const made = new Traffic(/** @type {HTMLCanvasElement} */ (canvas.current));
    const observer = new ResizeObserver(() => made.layOut());
    observer.observe(/** @type {HTMLElement} */ (made.canvas.parentElement));
    setTraffic(made);
    return () => observer.disconnect();
  }, []);
  const { place } = cluster.value;
  useLayoutEffect(() => traffic?.layOut(linksOf(nodes, place?.faults ?? [])),
    [traffic, JSON.stringify(nodes), place, useStore(theme), useStore(labels)]);
  return { canvas, traffic };
}

/**
 * Returns where messages stand in a paused replay: on the side on which they are furthest apart.
 * @param {Message[]} messages
 */
const restOf = (messages) =>
  (new Set(messages.map((m) => m.from)).size > new Set(messages.map((m) => m.to)).size ? 0.42 : 0.58);

/** @param {{frame: Frame}} props */
function Quorum({ frame: { nodes, slot, ballot, voters, chosen, needed } }) {
  return html`<p class="quorum ${chosen ? 'chosen' : ''}">
    ${t('slot', { slot: count(slot) })} <${Chip} name=${valueIn(slot, ballot, chosen)} />
    <span class="dots" aria-hidden="true">${nodes.filter((n) => n.role === 'acceptor').map((n) =>
      html`<i class=${voters.includes(n.node) ? 'voted' : ''} />`)}</span>
    ${t(chosen ? 'quorum.chosen' : 'quorum.votes', { votes: voters.length, needed })}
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
 * @param {object} props
 * @param {Replay} [props.replay]
 * @param {() => void} [props.onEnd] ends the replay. Without it, the last frame stays
 * @param {NodeState[]} [props.cast] the nodes to show live, by default all
 * @param {number} [props.slot] the slot to show live, by default the newest
 * @param {string[]} [props.hides] as in a Look, like the following ones
 * @param {Record<string, number>} [props.counts]
 * @param {string} [props.selected]
 * @param {boolean} [props.inert]
 */
export function Picture({ replay, onEnd, cast, slot, hides = [], ...look }) {
  const { nodes: all, events, diagnosis } = useStore(cluster);
  const playback = usePlayback(replay, onEnd);
  const { played, playing, arrived, millis } = playback;
  const beat = replay?.beats[played - 1];
  const quorum = diagnosis?.quorum.needed ?? Infinity;
  const frame = replay ? replayFrame(replay, played)
    : liveFrame({ nodes: cast ?? all, events: events.slice(-400), quorum }, slot);
  const nodes = frame.nodes.filter((n) => !hides.includes(n.role));
  const { canvas, traffic } = useTraffic(nodes);

  const proposed = replay?.beats.slice(played).find((b) => b.kind === 'accept')?.events[0].ballot ?? frame.ballot;
  if (traffic) traffic.cargo = (message) => cargoOf(message, frame, proposed);
  useEffect(() => void fetchLabels(frame.slot), [frame.slot, String([...frame.votes]), useStore(login)]);
  useEffect(() => {
    traffic?.clear();
    if (traffic && !replay) return animate(traffic);
    if (!beat || arrived) return undefined;
    return traffic?.send(beat.messages, 0, playing ? millis - 100 : 400, playing ? 1 : restOf(beat.messages));
  }, [traffic, replay, beat, playing, arrived]);

  const acting = beat?.messages.length === 0 ? beat.events.map((e) => e.node) : [];
  const byMachine = nodes.every((n) => machineOf(n.node));
  return html`<figure class="picture card">
    <div class="lanes ${byMachine ? 'machines' : ''}">
      <${Boxes} nodes=${nodes} look=${{ ...look, frame, hides, acting, byMachine }} />
      <canvas ref=${canvas} aria-hidden="true" />
    </div>
    <figcaption>
      <${Caption} beat=${beat} replay=${replay} inert=${look.inert} />
      ${frame.slot > 0 && (replay || diagnosis) && !hides.includes('slot') && html`<${Quorum} frame=${frame} />`}
      ${replay && html`<${Controls} playback=${playback} onEnd=${onEnd} />`}
    </figcaption>
  </figure>`;
}

export const Legend = () => html`<ul class="legend" aria-label=${t('legend')}>
  ${['propose', 'prepare', 'promise', 'accept', 'accepted', 'learn', 'notify', 'nack', 'heartbeat'].map((kind) =>
    html`<li><${ShapeIcon} kind=${kind} /> ${term('message', kind)}</li>`)}
</ul>`;
