// Small components that every view uses.
import { html, useEffect, useRef, useState } from '../lib/html.js';
import { t } from '../lib/i18n.js';
import { shapes } from '../lib/shapes.js';

/** @typedef {import('../vendor/preact.js').ComponentChildren} Children */

/**
 * A state, told by a shape and a colour.
 * @param {{tone: 'good' | 'warn' | 'bad', children: Children}} props
 */
export const Status = ({ tone, children }) =>
  html`<span class="status ${tone}"><i aria-hidden="true">${{ good: '●', warn: '▲', bad: '✕' }[tone]}
    </i>${children}</span>`;

/** @param {{kind: string, x?: number, y?: number}} props */
export function Shape({ kind, x = 0, y = 0 }) {
  const { path, filled, colour } = shapes[kind];
  return html`<path d=${path} transform="translate(${x} ${y})" class="shape ${colour} ${filled ? 'filled' : ''}" />`;
}

/** @param {{kind: string}} props */
export const ShapeIcon = ({ kind }) =>
  html`<svg class="icon" viewBox="-8 -8 16 16" aria-hidden="true">${shapes[kind] &&
    html`<${Shape} kind=${kind} />`}</svg>`;

/** @param {{line: string}} props */
export function Command({ line }) {
  const [copied, setCopied] = useState('');
  const copy = () => navigator.clipboard.writeText(line).then(() => setCopied(line));
  return html`<div class="command"><code>${line}</code>
    ${navigator.clipboard && html`<button onClick=${copy}>${t(copied === line ? 'copied' : 'copy')}</button>`}
  </div>`;
}

/**
 * Asks before something that cannot be undone.
 * @param {{title: string, action: string, keep?: string, children: Children, onAnswer: (yes: boolean) => void}} props
 */
export function Confirm({ title, action, keep = t('cancel'), children, onAnswer }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useEffect(() => dialog.current?.showModal(), []);
  return html`<dialog ref=${dialog} aria-label=${title}
    onClose=${() => onAnswer(dialog.current?.returnValue === 'yes')}>
    <h2>${title}</h2>
    <p>${children}</p>
    <div class="actions">
      <button onClick=${() => dialog.current?.close()}>${keep}</button>
      <button class="danger" onClick=${() => dialog.current?.close('yes')}>${action}</button>
    </div>
  </dialog>`;
}

/**
 * A table that scrolls sideways on a narrow screen.
 * @param {{label: string, columns: string[], children: Children}} props
 */
export const Table = ({ label, columns, children }) =>
  html`<div class="scroll" role="region" tabindex="0" aria-label=${label}><table>
    <thead><tr>${columns.map((name) => html`<th scope="col">${name}</th>`)}</tr></thead>
    <tbody>${children}</tbody>
  </table></div>`;

/**
 * Returns a submit handler that passes on the form's fields.
 * @param {(fields: Record<string, string>) => unknown} handle
 */
export const submitted = (handle) => (/** @type {SubmitEvent} */ event) => {
  event.preventDefault();
  const data = new FormData(/** @type {HTMLFormElement} */ (event.currentTarget));
  handle(Object.fromEntries([...data].map(([name, value]) => [name, String(value)])));
};
