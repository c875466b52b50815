// The part of the Keys view that shows what a prefix holds, and its quota.
import { readStore } from '../lib/api.js';
import { bytesOf, escaped, utf8 } from '../lib/bytes.js';
import { html, useState } from '../lib/html.js';
import { count, size, t } from '../lib/i18n.js';
import { useLoad } from '../lib/load.js';
import { loaded } from '../parts/failure.js';
import { Inline } from '../parts/text.js';

/** @typedef {{keys: string, bytes: string, history_bytes: string}} Usage */
/** @typedef {{total: Usage, largest: (Usage & {key?: string, key_base64?: string})[]}} Report */
/** @typedef {{prefix: string, bytes: string, used: Usage}} Quota */

const shownNames = 10;

/**
 * Returns the usage of a prefix, and the quotas that contain it or lie below it.
 * @param {string} prefix
 * @param {AbortSignal} signal
 * @returns {Promise<{report: Report, quotas: Quota[]}>}
 */
async function load(prefix, signal) {
  /** @type {[Report, {quotas: Quota[]}]} */
  const [report, { quotas }] = await Promise.all([
    readStore(`usage/${escaped(prefix)}?limit=${shownNames}`, signal), readStore('quotas', signal)]);
  const overlaps = (/** @type {Quota} */ q) => prefix.startsWith(utf8(q.prefix)) || utf8(q.prefix).startsWith(prefix);
  const ratio = (/** @type {Quota} */ q) => Number(q.used.bytes) / Number(q.bytes);
  return { report, quotas: quotas.filter(overlaps).sort((a, b) => ratio(b) - ratio(a)).slice(0, shownNames) };
}

/** @param {Usage} usage */
const cells = (usage) => html`<td>${count(Number(usage.keys))}</td><td>${size(Number(usage.bytes))}</td>
  <td>${size(Number(usage.history_bytes))}</td>`;

/** @param {{prefix: string}} props */
function UsageTable({ prefix }) {
  return loaded(useLoad((signal) => load(prefix, signal), [prefix]), ({ report, quotas }) => html`
    ${quotas.map((q) => html`<p><${Inline} bytes=${utf8(q.prefix)} />${': '}
      ${t('usage.quota', { used: size(Number(q.used.bytes)), limit: size(Number(q.bytes)) })}</p>`)}
    <table>
      <thead><tr><th>${t('usage.name')}</th><th>${t('usage.keys')}</th><th>${t('usage.bytes')}</th>
        <th>${t('usage.history')}</th></tr></thead>
      <tbody>
        ${report.largest.map((part) => html`<tr>
          <td><${Inline} bytes=${bytesOf(part.key, part.key_base64)} limit=${40} /></td>${cells(part)}</tr>`)}
        <tr><th>${t('usage.total')}</th>${cells(report.total)}</tr>
      </tbody>
    </table>`);
}

/**
 * Counts when it is opened, because that visits every key below the prefix.
 * @param {{prefix: string}} props
 */
export function UsagePanel({ prefix }) {
  const [open, setOpen] = useState(false);
  /** @param {Event} event */
  const toggle = (event) => setOpen(/** @type {HTMLDetailsElement} */ (event.currentTarget).open);
  return html`<details onToggle=${toggle}>
    <summary>${t('usage')}</summary>
    ${open && html`<${UsageTable} prefix=${prefix} />`}
  </details>`;
}
