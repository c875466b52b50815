// Small drawings beside the sentences of the first scene. They show an idea, not the cluster.
import { html } from '../lib/html.js';
import { t } from '../lib/i18n.js';
import { nameOf } from '../lib/labels.js';
import { Status } from './basics.js';
import { Chip } from './boxes.js';

/** @param {string[]} words */
const chips = (...words) => words.map((word) => html`<${Chip} name=${nameOf(word)} />`);

/** @param {boolean[]} votes */
const dots = (...votes) => html`<span class="dots" aria-hidden="true">
  ${votes.map((yes) => html`<i class=${yes ? 'voted' : ''} />`)}</span>`;

/** @type {Record<string, () => unknown>} by the next word that the scene will introduce */
const sketches = {
  acceptor: () => html`<p>${t('sketch.copy', { n: 1 })} ${chips('red', 'blue')}</p>
    <p>${t('sketch.copy', { n: 2 })} ${chips('blue', 'red')}</p>
    <p><${Status} tone="bad">${t('sketch.differ')}<//></p>`,
  proposer: () => html`<p>${dots(true, true, false)} ${t('sketch.quorum')}</p>
    <p>${dots(false, true, true)} ${t('sketch.other')}</p>
    <p><${Status} tone="good">${t('sketch.shared')}<//></p>`,
  client: () => ['red', 'blue', 'green'].map((word, i) => html`<p>${t('slot', { slot: i + 1 })} ${chips(word)}</p>`),
};

/** @param {{hides?: string[]}} props */
export const Sketch = ({ hides = [] }) =>
  hides[0] in sketches && html`<div class="sketch">${sketches[hides[0]]()}</div>`;
