// The picture of the cluster: nodes in their lanes, and their messages, live or as a slow replay.
import { changes, cluster, nodesOf } from '../lib/feed.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/html.js';
import { count, t, term } from '../lib/i18n.js';
import { theme, useStore } from '../lib/store.js';
import { ballotNumber, sentence, slotsOf, summary } from '../lib/story.js';
import { Traffic } from '../lib/traffic.js';
import { ShapeIcon, Status } from './basics.js';

/** @typedef {import('../lib/story.js').Beat} Beat */

/** @type {Role[]} */
export const lanes = ['client', 'proposer', 'acceptor', 'learner'];

const beatMillis = 1300;
const heartbeatMillis = 1100;

/** @param {Fault[]} faults */
const linksOf = (faults) => lanes.slice(1).flatMap((role, i) =>
  nodesOf(lanes[i]).flatMap(({ node: from }) => nodesOf(role).map(({ node: to }) => ({
    from,
    to,
    cut: faults.some((f) => [[from, to], [to, from]].some(([a, b]) => f.nodes.includes(a) && f.from?.includes(b))),
  }))));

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
    const hearing = cluster.value.status === 'live' ? nodesOf('acceptor').filter((n) => n.leader && !n.away) : [];
    traffic.send(hearing.map((n) => ({ kind: 'heartbeat', from: n.leader ?? '', to: n.node })), 0, heartbeatMillis);
  }, heartbeatMillis);
  return () => {
    unsubscribe();
    clearInterval(timer);
    traffic.clear();
  };
}

/**
 * Plays beats one after another, or else the live messages. It returns the index of the beat that plays, or -1.
 * @param {Traffic | undefined} traffic
 * @param {Beat[] | undefined} beats
 */
function useReplay(traffic, beats) {
  const [played, setPlayed] = useState({ beats, index: 0 });
  const index = played.beats === beats ? played.index : 0;
  const beat = beats?.[index];
  useEffect(() => {
    if (!traffic) return undefined;
    if (!beat) return animate(traffic);
    traffic.send(beat.messages, 0, beatMillis - 100);
    const timer = setTimeout(() => setPlayed({ beats, index: index + 1 }), beatMillis);
    return () => clearTimeout(timer);
  }, [traffic, beats, beat]);
  return beat ? index : -1;
}

/**
 * Returns what to say below a node's name.
 * @param {NodeState} n
 */
function details(n) {
  const last = count(Math.max(0, Number(n.next) - 1));
  const away = n.away && (['paused', 'stopped'].includes(n.away) ? n.away : 'silent');
  if (away) return html`<${Status} tone="bad">${term('away', away)}<//>`;
  if (n.role === 'proposer') return term('phase', n.phase ?? '', { ballot: ballotNumber(n.ballot) });
  if (n.role === 'learner') return t('node.applied', { slot: last });
  if (n.role === 'client') return n.leader ? t('node.sends', { leader: n.leader }) : t('node.ready');
  if (n.phase !== 'member') return html`<${Status} tone="warn">${t('node.mute')}<//>`;
  return t('node.promised', { ballot: ballotNumber(n.ballot) });
}

/** @param {{n: NodeState, selected: boolean, beat?: Beat, inert?: boolean}} props */
function NodeCard({ n, selected, beat, inert }) {
  const cut = !n.away && cluster.value.place?.faults.some((f) => f.kind === 'cut' && f.nodes.includes(n.node));
  const leads = n.phase === 'leading' && !n.away;
  const acts = beat?.messages.length === 0 && beat.events.some((e) => e.node === n.node);
  const address = inert ? undefined : `#/cluster/${selected ? '' : n.node}`;
  return html`<li><a href=${address} aria-current=${selected} title=${n.away}
    class="node ${n.away ? 'away' : ''} ${cut ? 'cut' : ''} ${leads ? 'leads' : ''} ${acts ? 'acts' : ''}"
    data-node=${n.node} data-lane=${lanes.indexOf(n.role)}>
    <strong>${leads && html`<i aria-hidden="true">★</i>`}${n.node}</strong>
    <small>${details(n)}</small>
    ${cut && html`<span class="tag">${t('node.cut')}</span>`}
  </a></li>`;
}

/**
 * The votes for the newest slot of some events.
 * @param {{events: ProtocolEvent[], needed: number}} props
 */
function Quorum({ events, needed }) {
  const newest = events.findLast((e) => e.kind === 'accept' || e.kind === 'accepted');
  if (!newest) return null;
  const slot = slotsOf(newest)[1];
  const about = events.filter((e) => e.ballot === newest.ballot && slotsOf(e)[0] <= slot && slot <= slotsOf(e)[1]);
  const voted = nodesOf('acceptor').map((n) => about.some((e) => e.kind === 'accepted' && e.node === n.node));
  const votes = voted.filter(Boolean).length;
  const chosen = votes >= needed || about.some((e) => e.kind === 'chosen');
  return html`<p class="quorum ${chosen ? 'chosen' : ''}">
    ${t('slot', { slot: count(slot) })}
    <span aria-hidden="true">${voted.map((yes) => html`<i class=${yes ? 'voted' : ''} />`)}</span>
    ${t(chosen ? 'quorum.chosen' : 'quorum.votes', { votes, needed })}
  </p>`;
}

/** @param {{selected?: string, replay?: Beat[], inert?: boolean}} props inert: the nodes are no links */
export function Picture({ selected, replay, inert }) {
  const { nodes, events, place, diagnosis, samples } = useStore(cluster);
  const colours = useStore(theme);
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  const [traffic, setTraffic] = useState(/** @type {Traffic | undefined} */ (undefined));
  useEffect(() => {
    const made = new Traffic(/** @type {HTMLCanvasElement} */ (canvas.current));
    const observer = new ResizeObserver(() => made.layOut());
    observer.observe(/** @type {HTMLElement} */ (made.canvas.parentElement));
    setTraffic(made);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => traffic?.layOut(linksOf(place?.faults ?? [])), [traffic, nodes, place, colours]);
  const index = useReplay(traffic, replay);
  const beat = replay?.[index];
  const shown = replay && beat ? replay.slice(0, index + 1).flatMap((b) => b.events) : events.slice(-400);
  const rate = samples.at(-1)?.commands ?? 0;
  const live = rate >= 1 ? t('picture.rate', { rate: count(rate) }) : t(inert ? 'picture.inert' : 'picture.live');
  return html`<figure class="picture card">
    <div class="lanes">
      <canvas ref=${canvas} aria-hidden="true" />
      ${lanes.map((role) => html`<div class="lane" role="group" aria-labelledby="lane-${role}">
        <h2 id="lane-${role}">${t(`lane.${role}`)}</h2>
        <ul>${nodesOf(role).map((n) =>
          html`<${NodeCard} key=${n.node} n=${n} selected=${n.node === selected} beat=${beat} inert=${inert} />`)}</ul>
      </div>`)}
    </div>
    <figcaption>
      ${beat ? html`<p class="caption">
        <span class="tag">${t('replay', { step: index + 1, steps: replay?.length })}</span>
        <${ShapeIcon} kind=${beat.kind} /> ${sentence(beat)}</p>`
        : html`<p class="caption soft">${live}</p>`}
      <${Quorum} events=${shown} needed=${diagnosis?.quorum.needed ?? Infinity} />
    </figcaption>
  </figure>`;
}

export const Legend = () => html`<ul class="legend" aria-label=${t('legend')}>
  ${['propose', 'prepare', 'promise', 'accept', 'accepted', 'learn', 'notify', 'nack', 'heartbeat'].map((kind) =>
    html`<li><${ShapeIcon} kind=${kind} /> ${term('message', kind)}</li>`)}
</ul>`;
