// One node: its state, its /view-logs, and the ways to break it.
import { call, sleep } from '../lib/api.js';
import { formatBallot } from '../lib/ballot.js';
import { cluster, machineOf } from '../lib/feed.js';
import { html, useEffect, useRef } from '../lib/html.js';
import { t, term } from '../lib/i18n.js';
import { useAction, useLoad } from '../lib/load.js';
import { login } from '../lib/login.js';
import { useStore } from '../lib/store.js';
import { Command, Table } from '../parts/basics.js';
import { narrow } from '../parts/diagram.js';
import { Failure, loaded } from '../parts/failure.js';

/** @param {{n: NodeState}} props */
function Faults({ n }) {
  const { place } = useStore(cluster);
  const { root } = useStore(login);
  const action = useAction();
  const machine = machineOf(n.node);
  if (place?.platform === 'kubernetes') {
    const verb = machine ? `delete pod ${machine}` : `scale deployment ${n.node} --replicas=${n.away ? 1 : 0}`;
    return !(machine && n.away) && html`<${Command} line="${place.kubectl}${verb}" />`;
  }
  if (place?.platform !== 'local' || !root || n.away) return null;
  const unit = machine || n.node;
  const serves = unit === (machineOf(place.node) || place.node);
  /** @param {string} kind */
  const inject = (kind) => action.run(() => call('ui/api/faults', { method: 'POST', body: { kind, node: unit } }));
  return html`<div class="actions">
      ${(serves ? ['cut'] : ['kill', 'pause', 'cut']).map((kind) => html`
        <button disabled=${action.busy} onClick=${() => inject(kind)}>${term('break', kind)} ${machine}</button>`)}
      <span class="soft">${machine && t('break.machine', { machine })} ${t('break.about')}
        ${serves && ` ${t('break.serves', { unit })}`}</span>
    </div>
    <${Failure} error=${action.error} />`;
}

/**
 * Returns the short fields of a node's state as text.
 * @param {Record<string, any>} state
 */
const fieldsOf = (state) => Object.entries(state)
  .map(([name, value]) => [name, value?.proposer ? formatBallot(value) : value])
  .filter(([, value]) => typeof value !== 'object' && value !== '');

/** @param {{state: Record<string, any>, events: ProtocolEvent[]}} log */
const showLog = ({ state, events }) => html`<div class="columns narrow-first">
  <dl class="fields" lang="en">
    ${fieldsOf(state).map(([name, value]) => html`<dt>${name.replaceAll('_', ' ')}</dt><dd>${String(value)}</dd>`)}
  </dl>
  <div class="tall">
    ${events.length === 0 ? html`<p class="empty">${t('recent.none')}</p>` : html`<${Table} label="/view-logs"
      columns=${[t('event.time'), t('event.kind'), t('event.peer'), 'Ballot', 'Slot']}>
      ${events.toReversed().map((e) => html`<tr key=${e.number}>
        <td>${e.time.slice(11, 23)}</td><td>${e.kind} ${e.reason}</td><td>${e.peer}</td><td>${e.ballot}</td>
        <td>${e.slot && html`<a href="#/log/${e.slot}">${e.slot}</a>`}</td>
      </tr>`)}
    <//>`}
  </div>
</div>`;

/** @param {{id: string}} props */
export function NodePanel({ id }) {
  const n = useStore(cluster).nodes.find((other) => other.node === id);
  const log = useLoad((signal) => call(`ui/api/nodes/${encodeURIComponent(id)}`, { signal }), [id], () => sleep(1000));
  /** @param {KeyboardEvent} e */
  const closeOnEscape = (e) => e.key === 'Escape' && location.assign('#/cluster');
  useEffect(() => {
    addEventListener('keydown', closeOnEscape);
    return () => removeEventListener('keydown', closeOnEscape);
  }, []);
  // The panel is below the picture. The page can scroll far enough only once the node's state has arrived.
  const header = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => void header.current?.scrollIntoView({ block: narrow.matches ? 'start' : 'nearest' }), [!log.data]);
  return html`<section class="card node-panel">
    <header class="row" ref=${header}>
      <h2>${id}</h2>
      <p class="soft">${n && t(`role.${n.role}`)}</p>
      <a class="end" href="#/cluster">${t('close')}</a>
    </header>
    ${n && html`<${Faults} n=${n} />`}
    ${!n && html`<p class="empty">${t('node.unknown')}</p>`}
    ${n?.away ? html`<p class="notice bad">
      ${t('node.away', { why: term('away', n.away) })} <a href="#/health">${t('failure.health')}</a>
    </p>` : n && loaded(log, showLog)}
  </section>`;
}
