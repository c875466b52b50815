// The Health view: the diagnosis of paxosctl explain, who hears whom, charts, and the nodes' facts.
import { cluster, isHeld, nodesOf, quorumOf } from '../lib/feed.js';
import { html } from '../lib/html.js';
import { count, language, listNodes, size, t, term } from '../lib/i18n.js';
import { useStore } from '../lib/store.js';
import { Command, Status, Table } from '../parts/basics.js';
import { Chart } from '../parts/chart.js';

/** A certificate gets a warning this many days before it ends. */
const warningDays = 30;

/** @param {{d: Diagnosis}} props */
const Verdicts = ({ d }) => html`<div class="verdicts">
  ${(/** @type {const} */ (['writes', 'reads'])).map((what) => html`<section class="card">
    <h2><${Status} tone=${d[what].possible ? 'good' : 'bad'}>${t(`health.${what}.${d[what].possible}`)}<//></h2>
    <p class="soft" lang="en">${d[what].sentence.replace(/^(yes|no)[,:] /i, '')}</p>
  </section>`)}
  <section class="card">
    <h2><${Status} tone=${d.quorum.tolerated ? 'good' : d.quorum.voting < d.quorum.needed ? 'bad' : 'warn'}>
      ${t('health.tolerated', { n: d.quorum.tolerated })}<//></h2>
    <p class="soft">${t('cluster.quorum', quorumOf(d))}</p>
  </section>
</div>`;

/** @param {{d: Diagnosis}} props */
const Hearing = ({ d }) => html`<section class="card">
  <h2>${t('health.hears')}</h2>
  <${Table} label=${t('health.hears')} columns=${['Proposer', ...d.acceptors.map((a) => a.node)]}>
    ${d.proposers.map((p) => html`<tr><th scope="row">${p.node}</th>${d.acceptors.map((a) => {
      const seen = a.seen_by?.[p.node];
      if (!seen) return html`<td class="soft">${t('cell.unknown')}</td>`;
      const text = t(`health.heard.${seen.answering}`);
      return html`<td><${Status} tone=${seen.answering ? 'good' : 'bad'}>${text}<//></td>`;
    })}</tr>`)}
  <//>
  ${d.configuration && html`<p class="soft">${t('health.members', {
    number: d.configuration.number,
    acceptors: listNodes(d.configuration.disks.map((disk) => disk.acceptor)),
    learners: listNodes(d.configuration.learners),
  })}</p>`}
</section>`;

/** @param {string | undefined} ends */
function certificate(ends) {
  if (!ends) return '–';
  const days = (Date.parse(ends) - Date.now()) / 86400000;
  const date = new Date(ends).toLocaleDateString(language.value, { dateStyle: 'medium' });
  return days > warningDays ? date : html`<${Status} tone=${days > 0 ? 'warn' : 'bad'}>${date}<//>`;
}

/** @param {Examined} x */
function nodeRow({ node, role, why, health }) {
  const end = Math.max(...[...nodesOf('acceptor'), ...nodesOf('learner')].map((n) => Number(n.next)));
  const state = nodesOf(role).find((n) => n.node === node);
  const lags = health && state && (role === 'acceptor' || role === 'learner');
  const room = role === 'acceptor' ? 'health.journal' : 'health.disk';
  const free = health?.disk && t(room, { free: size(health.disk.free), size: size(health.disk.size) });
  const { disk_bytes: most, disk_used_bytes: used = '0' } = health?.limits ?? {};
  const disk = most ? `${free}; ${t('health.stored', { used: size(used), most: size(most) })}` : free;
  return html`<tr key=${node}>
    <th scope="row"><a href="#/cluster/${node}">${node}</a></th>
    <td class="wrap"><${Status} tone=${!health ? 'bad' : why ? 'warn' : 'good'}>
      ${why ? term('away', why) : t('health.ok')}<//></td>
    <td>${lags ? count(end - Number(state.next)) : '–'}</td>
    <td>${health?.disk?.full ? html`<${Status} tone="bad">${disk}<//>` : disk ?? '–'}</td>
    <td>${health?.version.slice(0, 24) ?? '–'}</td>
    <td>${certificate(health?.certificate_ends)}</td>
  </tr>`;
}

export function HealthView() {
  const { diagnosis: d, samples, status } = useStore(cluster);
  /** @param {Exclude<keyof Sample, 'time'>[]} fields */
  const series = (...fields) => fields.map((field) => ({ field, label: t(`chart.${field}`) }));
  const columns = [t('health.node'), t('health.state'), t('health.lag'), t('health.diskColumn'), t('health.version'),
    t('health.certificate')];
  return html`<header class="headline"><h1>${t('nav.health')}</h1><p class="soft">${t('health.about')}</p></header>
    ${!d ? html`<p class="empty" role="status">${t('loading')}</p>` : html`
      ${status === 'live' ? html`<${Verdicts} d=${d} />` : html`<section class="card">
        <h2><${Status} tone="warn">${t('health.unknown')}<//></h2><p class="soft">${t('health.unknownWhy')}</p>
      </section>`}
      ${d.restore.length > 0 && html`<section class="card">
        <h2>${t(isHeld() ? 'you.move.hold' : 'health.remedies')}</h2>
        ${d.restore.map((r) => html`<p lang="en">${r.why}</p>${r.command && html`<${Command} line=${r.command} />`}`)}
      </section>`}
      <div class="columns">
        <${Chart} title=${t('chart.rates')} samples=${samples} series=${series('commands', 'slots', 'reads')} />
        <${Chart} title=${t('chart.latencies')} samples=${samples}
          series=${series('choose_ms', 'sync_ms', 'read_ms')} />
      </div>
      <${Hearing} d=${d} />
      <section class="card"><h2>${t('health.nodes')}</h2>
        <${Table} label=${t('health.nodes')} columns=${columns}>
          ${[...d.clients, ...d.proposers, ...d.acceptors, ...d.learners].map(nodeRow)}
        <//>
      </section>`}`;
}
