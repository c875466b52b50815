// The nodes' logs: a row of slots for each acceptor and learner, with the value in each slot.
import { cells, hasLog, slotsBehind } from '../lib/grid.js';
import { html } from '../lib/html.js';
import { count, t } from '../lib/i18n.js';
import { labels, valueIn } from '../lib/labels.js';
import { useStore } from '../lib/store.js';

/** @typedef {import('../lib/grid.js').Cell} Cell */

/** @type {Record<string, string>} */
const signs = { applied: '✓', 'no-op': '∅', unknown: '?', internal: '⚙' };

/** @param {{state: string, name?: import('../lib/labels.js').Name, ballot?: string}} props */
function Slot({ state, name, ballot }) {
  const isBookkeeping = /^(other|lease-)/.test(name?.verb ?? '');
  const isNoOp = state === 'no-op' || name?.verb === 'no-op';
  const word = isNoOp ? signs['no-op'] : isBookkeeping ? signs.internal : name?.word;
  const sign = state === 'no-op' ? name && signs.applied : signs[state]; // the legend has no name, and no tick
  return html`<span class="cell ${state} tint-${name?.tint ?? 'grey'}">
    <span>${sign && html`<i aria-hidden="true">${sign}</i>`}${word && html`<bdi>${word}</bdi>`}</span>
    ${ballot && html`<small>${ballot}</small>`}
  </span>`;
}

/** @param {{states: (Cell['state'] | 'internal')[]}} props */
export const LogLegend = ({ states }) => html`<ul class="legend" aria-label=${t('legend')}>
  ${states.map((state) => html`<li><${Slot} state=${state} /> ${t(`cell.${state}`)}</li>`)}
</ul>`;

/**
 * @param {object} props
 * @param {NodeState[][]} props.sides
 * @param {Row[]} props.rows
 * @param {number} props.from
 * @param {number} props.columns
 * @param {number} props.selected
 * @param {string} [props.winner] the ballot that has chosen the selected slot, perhaps before any learner knows
 * @param {boolean} [props.withBallots]
 * @param {(slot: number) => string} [props.address] makes the slots links
 */
export function Logs({ sides, rows, from, columns, selected, winner, withBallots, address }) {
  useStore(labels);
  const cellOf = cells(rows, winner ? [[selected, winner]] : []);
  const slots = Array.from({ length: columns }, (_, i) => from + i);
  /** @type {(node: string, slot: number) => unknown} */
  const cell = (node, slot) => {
    const { state, ballot } = cellOf(node, slot);
    const name = valueIn(slot, ballot, state !== 'accepted');
    return html`<td data-cell="${node} ${slot} ${state} ${ballot ?? ''}" class=${slot === selected ? 'selected' : ''}
      title=${[name?.word, t(`cell.${state}`), ballot].filter(Boolean).join(' · ')}
      onClick=${address && (() => location.assign(address(slot)))}>
      <${Slot} state=${state} name=${name} ballot=${withBallots && ballot} />
      <span class="hidden">${t(`cell.${state}`)}</span>
    </td>`;
  };
  return html`<table class="grid" aria-label=${t('nav.log')}>
    <thead><tr><th scope="col">Slot</th>${slots.map((slot) => html`
      <th scope="col" class=${slot === selected ? 'selected' : ''}>
        <a href=${address?.(slot)} aria-current=${slot === selected}>${count(slot)}</a></th>`)}</tr></thead>
    ${sides.filter((side) => side.some(hasLog)).map((side) => html`<tbody>${side.filter(hasLog)
      .sort((a, b) => a.role.localeCompare(b.role)).map(({ node, role, away }) => {
        const behind = away ? 0 : slotsBehind(rows, node);
        return html`<tr key=${node} class="${role} ${away ? 'away' : ''}">
          <th scope="row">${node} ${behind > 0 && html`<small>${t('log.behind', { n: count(behind) })}</small>`}</th>
          ${slots.map((slot) => cell(node, slot))}
        </tr>`;
      })}</tbody>`)}
  </table>`;
}
