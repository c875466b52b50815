// The Cluster view: the picture, a box that sends a value, and what happened last.
import { call, sleep, write } from '../lib/api.js';
import { compareBallots } from '../lib/ballot.js';
import { lastElection } from '../lib/election.js';
import { cluster, isHeld, nodesOf, quorumOf, votesNeeded } from '../lib/feed.js';
import { html, useMemo, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { useAction } from '../lib/load.js';
import { login } from '../lib/login.js';
import { useStore } from '../lib/store.js';
import { concerns, sentence, story } from '../lib/story.js';
import { ShapeIcon, Status, submitted } from '../parts/basics.js';
import { MissingEvents } from '../parts/diagram.js';
import { Failure, Remedy } from '../parts/failure.js';
import { Legend, Picture } from '../parts/picture.js';
import { CourseLink } from './course.js';
import { LoginForm } from './login.js';
import { NodePanel } from './node.js';

/** @typedef {import('../lib/frame.js').Replay} Replay */

function Headline() {
  const { diagnosis, status } = useStore(cluster);
  if (status !== 'live') {
    return html`<header class="headline"><h1>${t('cluster.unknown')}</h1><p>${t('health.unknownWhy')}</p></header>`;
  }
  const leader = nodesOf('proposer').filter((n) => n.phase === 'leading' && !n.away)
    .sort((a, b) => compareBallots(b.ballot, a.ballot))[0];
  const tone = isHeld() ? 'warn' : !diagnosis?.writes.possible ? 'bad' : diagnosis.quorum.tolerated ? 'good' : 'warn';
  return html`<header class="headline">
    <h1>${leader ? t('cluster.leads', { node: leader.node, ballot: leader.ballot })
      : diagnosis?.writes.possible ? t('cluster.leadsUnseen', { node: diagnosis.leader }) : t('cluster.nobody')}</h1>
    <p>${diagnosis ? html`<${Status} tone=${tone}>${t('cluster.quorum', quorumOf(diagnosis))}<//>
      ${tone !== 'good' && html` <${Remedy} />`}` : t('loading')}</p>
  </header>`;
}

/**
 * Returns the events of a slot that was just chosen. The answer omits slow nodes, so an empty one is not final.
 * @param {string} slot
 * @returns {Promise<ProtocolEvent[]>}
 */
async function eventsOf(slot) {
  for (let tries = 0; tries < 3; tries++) {
    await sleep(100); // for the nodes that were not needed to choose it
    const { events } = await call(`ui/api/slots/${slot}`).catch(() => ({ events: [] }));
    if (events.length) return events;
  }
  return [];
}

/** @param {{onReplay: (replay: Replay) => void}} props */
function SendBox({ onReplay }) {
  const action = useAction();
  const [sent, setSent] = useState(/** @type {{slot: string, replay: Replay} | null} */ (null));
  /** @param {Record<string, string>} fields */
  const send = ({ value }) => action.run(async () => {
    setSent(null);
    const { nodes } = cluster.value;
    const { slot } = await write('send', { value });
    const events = await eventsOf(slot);
    // A leader's first slot comes with its election, which the boxes may show already.
    const isPast = (/** @type {ProtocolEvent} */ e) => ['campaign', 'prepare', 'promise', 'elected'].includes(e.kind) &&
      nodes.some((n) => n.phase === 'leading' && n.ballot === e.ballot);
    const beats = story(events.filter((e) => !isPast(e)));
    // Other slots may have come first, such as the one that opens a session.
    const ready = nodes.map((n) =>
      (events.some((e) => e.node === n.node && ['accepted', 'applied'].includes(e.kind)) ? { ...n, next: slot } : n));
    const faults = cluster.value.place?.faults;
    const replay = { before: { nodes: ready, events: [], quorum: votesNeeded() }, beats, faults };
    setSent({ slot, replay });
    if (beats.length) onReplay(replay);
  });
  return html`<section class="card">
    <h2>${t('send.title')}</h2>
    <form class="row" onSubmit=${submitted(send)}>
      <input name="value" required autocomplete="off" aria-label=${t('key.value')} placeholder="teste123" />
      <button class="primary" disabled=${action.busy}>${t('send')}</button>
    </form>
    <${Failure} error=${action.error} />
    <p class="soft" role="status">
      ${sent ? t('send.chosen', { slot: count(sent.slot) }) : !action.error && t('send.about')}
    </p>
    ${sent && html`<div class="actions">
      ${sent.replay.beats.length > 0 &&
        html`<button onClick=${() => onReplay({ ...sent.replay })}>${t('send.again')}</button>`}
      <a href="#/log/${sent.slot}">${t('send.story')}</a>
    </div>`}
  </section>`;
}

/** The picture's messages as text. */
function Recent() {
  const { events } = useStore(cluster);
  const at = events.findLastIndex((e) => e.kind === 'accept');
  const slot = events[at]?.slot;
  const last = events.slice(Math.max(0, at - 60));
  const elected = last.findLast((e) => e.kind === 'elected' || e.kind === 'stepped-down');
  // The events of a slow node arrive long after the others.
  const shown = events.slice(-1000).filter((e) => slot && concerns(e, Number(slot)) || e === elected).slice(-60);
  const beats = story(shown);
  return html`<section class="card">
    <h2>${t('recent')}</h2>
    ${beats.length === 0 ? html`<p class="soft">${t('recent.none')}</p>`
      : html`<ol class="beats">${beats.map((b) => html`<li><${ShapeIcon} kind=${b.kind} /> ${sentence(b)}</li>`)}</ol>`}
    <${MissingEvents} events=${shown} />
  </section>`;
}

/** @param {{item: string}} props */
export function ClusterView({ item }) {
  const [replay, setReplay] = useState(/** @type {Replay | undefined} */ (undefined));
  const { needed } = useStore(login);
  const { events } = useStore(cluster);
  const election = useMemo(() => lastElection(events, votesNeeded()), [events]);
  return html`<div class="row">
      <${Headline} />
      <div class="actions end">
        ${election && html`<button onClick=${() => setReplay({ ...election })}>${t('cluster.election')}</button>`}
        <${CourseLink} />
        <a class="button primary" href="#/scenes/problem">${t('cluster.start')}</a>
      </div>
    </div>
    <${Picture} selected=${item} replay=${replay} onEnd=${() => setReplay(undefined)} />
    <${Legend} />
    ${item ? html`<${NodePanel} key=${item} id=${item} />` : html`<div class="columns">
      ${needed ? html`<${LoginForm} />` : html`<${SendBox} onReplay=${setReplay} />`}
      <${Recent} />
    </div>`}`;
}
