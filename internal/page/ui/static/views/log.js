// The view Log: slots as a grid over acceptors and learners, and the story of one slot.
import { call, sleep } from '../lib/api.js';
import { cluster, roles } from '../lib/feed.js';
import { cells, changesLog, rewound } from '../lib/grid.js';
import { html, useEffect, useMemo, useRef, useState } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { useLoad } from '../lib/load.js';
import { link } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { ballotNumber, sentence, slotsOf, story } from '../lib/story.js';
import { submitted } from '../parts/basics.js';
import { loaded } from '../parts/failure.js';
import { Diagram } from '../parts/diagram.js';

/** @typedef {import('../lib/grid.js').Cell} Cell */

/** @type {Cell['state'][]} */
const legend = ['accepted', 'chosen', 'applied', 'no-op', 'gap', 'truncated', 'unknown'];

/** @type {Record<string, string>} */
const signs = { applied: '✓', 'no-op': '∅', gap: '·', unknown: '?' };

/** @param {Cell} cell */
const CellSign = ({ state, ballot }) =>
  html`<span class="cell ${state}" aria-hidden="true">${signs[state] ?? (ballot && ballotNumber(ballot))}</span>`;

/** @param {{rows: Row[], from: number, columns: number, selected: number}} props */
function Grid({ rows, from, columns, selected }) {
  const cellOf = cells(rows);
  const slots = Array.from({ length: columns }, (_, i) => from + i);
  const nodes = cluster.value.nodes.filter((n) => n.role === 'acceptor' || n.role === 'learner');
  /** @param {number} slot */
  const address = (slot) => link(`log/${slot}`, { from: String(from) });
  return html`<table class="grid" aria-label=${t('nav.log')}>
    <thead><tr><th scope="col">Slot</th>${slots.map((slot) => html`<th scope="col">
      <a href=${address(slot)} aria-current=${slot === selected} title=${t('slot', { slot })}>${slot % 1000}</a>
    </th>`)}</tr></thead>
    <tbody>${nodes.map(({ node, role }) => html`<tr key=${node} class=${role}>
      <th scope="row">${node}</th>
      ${slots.map((slot) => {
        const cell = cellOf(node, slot);
        return html`<td data-cell="${node} ${slot} ${cell.state} ${cell.ballot ?? ''}" title=${cell.ballot}
          class=${slot === selected ? 'selected' : ''} onClick=${() => location.assign(address(slot))}>
          <${CellSign} ...${cell} /><span class="hidden">${t(`cell.${cell.state}`)} ${cell.ballot}</span>
        </td>`;
      })}
    </tr>`)}</tbody>
  </table>`;
}

/** @param {{steps: Recorded[], at: number, onMove: (position: number) => void}} props at is -1 while live */
function Controls({ steps, at, onMove }) {
  const index = at < 0 ? steps.length - 1 : at;
  /** @param {number} to */
  const move = (to) => onMove(steps[Math.max(0, Math.min(steps.length - 1, to))].position);
  const beats = at < 0 ? [] : story([steps[at]]);
  const isLive = useStore(cluster).status === 'live';
  return html`<div class="row controls">
      <button class="primary" disabled=${!steps.length} onClick=${() => (at < 0 ? move(index) : onMove(0))}>
        ${t(at < 0 ? 'log.pause' : 'log.resume')}</button>
      <button disabled=${index <= 0} onClick=${() => move(index - 1)}>${t('log.back')}</button>
      <button disabled=${index >= steps.length - 1} onClick=${() => move(index + 1)}>${t('log.step')}</button>
      <input type="range" min="0" max=${Math.max(0, steps.length - 1)} value=${index} disabled=${!steps.length}
        aria-label=${t('log.recording')} onInput=${(/** @type {any} */ e) => move(e.currentTarget.valueAsNumber)} />
    </div>
    <p class="soft" role="status">${at < 0 ? t(isLive ? 'log.live' : 'picture.old')
      : `${steps[at].time.slice(11, 23)} UTC · ${beats.map(sentence)}`}</p>`;
}

/** @param {{slot: number}} props */
function SlotStory({ slot }) {
  const state = useLoad((signal) => call(`ui/api/slots/${slot}`, { signal }), [slot], () => sleep(3000));
  return html`<section class="card">
    <h2>${t('log.story', { slot: count(slot) })}</h2>
    ${loaded(state, ({ events }) => {
      const beats = story(events);
      return beats.length ? html`<${Diagram} beats=${beats} />` : html`<p class="empty">${t('log.forgotten')}</p>`;
    })}
  </section>`;
}

/**
 * Loads a range of slots about twice a second, and sooner when the range moves. The old rows stay meanwhile.
 * @param {number} from
 * @param {number} columns
 */
function useRows(from, columns) {
  const wanted = useRef(from);
  wanted.current = from;
  return useLoad(async (signal) => {
    const asked = wanted.current;
    if (!columns) return { from: 0, rows: [] };
    const { rows } = await call(`ui/api/log?from=${asked}&limit=${columns}`, { signal });
    return { from: asked, rows: /** @type {Row[]} */ (rows) };
  }, [columns], async (last) => {
    await sleep(250);
    if (last.from === wanted.current) await sleep(250);
  });
}

/** Returns a ref for an element, and how many slots fit into it. */
function useColumns() {
  const element = useRef(/** @type {HTMLElement | null} */ (null));
  const [columns, setColumns] = useState(0); // until the element is measured
  useEffect(() => {
    const observer = new ResizeObserver(([{ contentRect }]) =>
      setColumns(Math.max(4, Math.floor((contentRect.width - 92) / 36))));
    observer.observe(/** @type {HTMLElement} */ (element.current));
    return () => observer.disconnect();
  }, []);
  return { element, columns };
}

/** @param {{item: string, query: URLSearchParams}} props */
export function LogView({ item, query }) {
  const { nodes, events, skipped, diagnosis } = useStore(cluster);
  const { element, columns } = useColumns();
  const [position, setPosition] = useState(0); // in the recording; 0 while the grid is live
  const steps = useMemo(() => events.filter((e) => changesLog(e, roles.get(e.node))), [events]);
  const at = position ? steps.findIndex((e) => e.position >= position) : -1;
  const selected = Math.max(0, parseInt(item, 10) || 0);
  const end = Math.max(1, ...nodes.filter((n) => n.role === 'acceptor' || n.role === 'learner')
    .map((n) => Number(n.next)));
  const shown = at >= 0 ? slotsOf(steps[at])[1] + 3 : selected ? Math.min(end + 1, selected + (columns >> 1)) : end + 1;
  const from = Math.max(1, at < 0 && parseInt(query.get('from') ?? '', 10) || shown - columns + 1);

  const state = useRows(from, columns);
  const first = state.data?.from || from; // of the rows that are shown
  const otherMembers = state.data?.rows.some((row) => row.slots.some(({ ballot }) =>
    diagnosis?.configuration && (/^(\d+):/.exec(ballot)?.[1] ?? '0') !== diagnosis.configuration.number));
  /** @param {number} slot */
  const page = (slot) => link(`log/${item}`, { from: String(Math.max(1, slot)) });
  return html`<header class="headline"><h1>${t('nav.log')}</h1><p class="soft">${t('log.about')}</p></header>
    <section class="card" ref=${element}>
      <form class="row" onSubmit=${submitted(({ slot }) => location.assign(link(`log/${slot}`)))}>
        <h2>${t('log.slots', { first: count(first), last: count(first + Math.max(0, columns - 1)) })}</h2>
        <a class="end" href=${page(from - columns)}>${t('log.earlier')}</a>
        <a href=${page(from + columns)}>${t('log.later')}</a>
        <a href="#/log">${t('log.newest')}</a>
        <input class="short" name="slot" type="number" min="1" required placeholder=${t('log.find')}
          aria-label=${t('log.find')} />
      </form>
      ${loaded(state, (data) => html`<${Grid} from=${data.from} columns=${columns} selected=${selected}
        rows=${at < 0 ? data.rows : data.rows.map((row) => rewound(row, steps, steps[at].position))} />`)}
      ${otherMembers && html`<p class="notice warn">${t('log.members')}</p>`}
      <ul class="legend" aria-label=${t('legend')}>
        ${legend.map((s) => html`<li><${CellSign} state=${s} /> ${t(`cell.${s}`)}</li>`)}
      </ul>
      <${Controls} steps=${steps} at=${at} onMove=${setPosition} />
      ${skipped > 0 && html`<p class="soft">${t('log.skipped', { n: count(skipped) })}</p>`}
    </section>
    ${selected > 0 && html`<${SlotStory} slot=${selected} />`}`;
}
