// Comparisons of two values.
import { textOf } from '../lib/bytes.js';
import { html, useMemo } from '../lib/html.js';
import { t } from '../lib/i18n.js';
import { valueOf } from '../lib/keys.js';
import { diffWordsWithSpace } from '../vendor/diff.js';
import { spelled, Value } from './text.js';

/** How many equal characters are shown on each side of a difference. */
export const context = 30;
const maxShownCharacters = 20000;

/**
 * @param {object} props
 * @param {string} props.from bytes, as is to
 * @param {string} props.to
 * @param {unknown} [props.fallback] is shown if the values cannot be compared
 */
export function Difference({ from, to, fallback }) {
  const parts = useMemo(() => {
    const [a, b] = [textOf(from), textOf(to)];
    return a === undefined || b === undefined ? undefined : diffWordsWithSpace(a, b, { timeout: 500 });
  }, [from, to]);
  if (from === to) return html`<p class="soft">${t('history.equal')}</p>`;
  const changed = parts?.reduce((sum, part) => sum + (part.added || part.removed ? part.value.length : 0), 0) ?? 0;
  if (!parts || changed > maxShownCharacters) {
    return html`<p class="soft">${t('history.incomparable')}</p>${fallback}`;
  }
  return html`<pre class="value" tabindex="0" role="group" aria-label=${t('history.compare')}><bdi class="stored">${
    parts.map(({ value, added, removed }) => {
      if (added) return html`<ins>${spelled(value)}</ins>`;
      if (removed) return html`<del>${spelled(value)}</del>`;
      return spelled(value.length > 3 * context ? `${value.slice(0, context)} … ${value.slice(-context)}` : value);
    })}</bdi></pre>`;
}

/**
 * Shows how a key has changed since the user saw it. Either version is undefined if the key did not exist.
 * @param {{seen?: KeyValue, now?: KeyValue}} props
 */
export function Collision({ seen, now }) {
  if (!now) return html`<p>${t('key.missing')}</p>`;
  if (now.mod_revision === seen?.mod_revision) return html`<p>${t('loading')}</p>`; // the refusal came before the read
  return html`<p>${t('key.theirs')}</p>
    <${Difference} from=${seen ? valueOf(seen) : ''} to=${valueOf(now)}
      fallback=${html`<${Value} bytes=${valueOf(now)} />`} />`;
}
