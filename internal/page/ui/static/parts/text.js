// Shows what users stored. It stays text, is cut to a length, and cannot change the direction of its neighbours.
import { hex, textOf, toArray } from '../lib/bytes.js';
import { html } from '../lib/html.js';
import { size, t } from '../lib/i18n.js';

/** Control characters other than tab and newline, and the marks that set a direction. */
const invisible = /((?![\t\n])[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff])/u;

/**
 * Returns the first characters of some bytes, or undefined if the bytes are not text.
 * @param {string} bytes
 * @param {number} limit
 */
function beginning(bytes, limit) {
  const text = textOf(bytes);
  if (text === undefined) return undefined;
  const parts = text.slice(0, limit).toWellFormed().split(invisible).map((part, i) =>
    (i % 2 ? html`<span class="escape">U+${part.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}
      </span>` : part));
  return { parts, cut: text.length > limit };
}

/**
 * A key, a name or a short form of a value.
 * @param {{bytes: string, limit?: number}} props
 */
export function Inline({ bytes, limit = 120 }) {
  const text = beginning(bytes, limit);
  const parts = text?.parts ?? [...bytes.slice(0, 32)].map((byte) =>
    (/[ -~]/.test(byte) ? byte : html`<span class="escape">${hex(byte)}</span>`));
  const cut = text?.cut ?? bytes.length > 32;
  return html`<bdi class="stored">${parts}</bdi>${cut && html`<span class="soft">… ${size(bytes.length)}</span>`}`;
}

/** @param {string} bytes */
function download(bytes) {
  const url = URL.createObjectURL(new Blob([toArray(bytes)], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href: url, download: 'value' }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}

/**
 * A value: text, or bytes in hexadecimal.
 * @param {{bytes: string}} props
 */
export function Value({ bytes }) {
  const text = beginning(bytes, 4000);
  const cut = text?.cut ?? bytes.length > 256;
  return html`<pre class="value" tabindex="0" role="group" aria-label=${t('key.value')}><bdi class="stored">${
    text?.parts ?? [...bytes.slice(0, 256)].map(hex).join(' ')}</bdi></pre>
    <p class="soft">${t(text ? 'value.text' : 'value.binary', { size: size(bytes.length) })} ${cut && t('value.cut')}
      ${(cut || !text) && html` <button class="quiet" onClick=${() => download(bytes)}>${t('value.download')}</button>`}
    </p>`;
}
