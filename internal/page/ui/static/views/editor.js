// The forms that create and change a key.
import { newKey, outcome, Problem } from '../lib/api.js';
import { lineEndOf, textOf, utf8 } from '../lib/bytes.js';
import { html, useEffect, useRef, useState } from '../lib/html.js';
import { t } from '../lib/i18n.js';
import { change, keyOf } from '../lib/keys.js';
import { useAction } from '../lib/load.js';
import { login } from '../lib/login.js';
import { unlessUnsaved, unsaved } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { submitted } from '../parts/basics.js';
import { Collision } from '../parts/difference.js';
import { Failure } from '../parts/failure.js';

/**
 * Returns a handler for the input of a form's text area, which notes whether its text is unsaved.
 * @returns {(event: InputEvent & {currentTarget: HTMLTextAreaElement}) => void}
 */
function useUnsaved() {
  useEffect(() => () => unsaved.set(false), []);
  return ({ currentTarget: { value, defaultValue } }) => unsaved.set(value !== defaultValue);
}

/**
 * Returns a form's way to change a key, and to cancel its writes whose outcome is still open. Such a write could take
 * effect long after the form was closed, so closing it cancels them too.
 */
function useWrites() {
  const open = useRef(/** @type {Set<string>} */ (new Set())).current;
  /** @type {(key: string, revision: string, value: string) => Promise<boolean>} */
  const put = async (key, revision, value) => {
    const name = newKey();
    open.add(name);
    try {
      const succeeded = await change(key, revision, value, name);
      open.delete(name);
      return succeeded;
    } catch (error) {
      if (!(error instanceof Problem && error.unknownWrite)) open.delete(name);
      throw error;
    }
  };
  /** Reports whether one of the writes had taken effect. */
  const cancel = async () => {
    const outcomes = await Promise.all([...open].map((name) => outcome(name, 'DELETE')));
    open.clear();
    return outcomes.includes('applied');
  };
  /** Without a quorum a cancellation fails too, so it is repeated. */
  const cancelEventually = () => void cancel().catch(() => setTimeout(cancelEventually, 2000));
  useEffect(() => cancelEventually, []);
  return { put, cancel };
}

/** @param {{prefix: string, opened: (key: string) => string}} props */
export function NewKey({ prefix, opened }) {
  const who = useStore(login);
  const [action, writes, onInput] = [useAction(), useWrites(), useUnsaved()];
  const [exists, setExists] = useState('');
  if (!useStore(unsaved) && !who.root && who.permissions.every((p) => p.access === 'read')) {
    return html`<p class="card empty">${t('key.pick')}</p>`;
  }
  /** @param {Record<string, string>} fields */
  const create = (fields) => action.run(async () => {
    const key = utf8(fields.key);
    if (!await writes.put(key, '0', utf8(fields.value))) return setExists(key);
    unsaved.set(false);
    return location.assign(opened(key));
  });
  return html`<form class="card" onSubmit=${submitted(create)}>
    <h2>${t('key.new')}</h2>
    <label>${t('key')}<input name="key" required autocomplete="off" defaultValue=${textOf(prefix)} /></label>
    <label>${t('key.value')}<textarea name="value" rows="4" onInput=${onInput} /></label>
    ${exists && html`<p class="notice warn" role="alert">${t('key.exists')} <a href=${opened(exists)}>
      ${t('key.open')}</a></p>`}
    <${Failure} error=${action.error} />
    <button class="primary" disabled=${action.busy}>${t('key.create')}</button>
  </form>`;
}

/**
 * Edits a key. It saves only over the version that the user has seen, and keeps the value's line ends.
 * onDone gets true if the user has cancelled an edit that was saved already.
 * @param {{base: KeyValue, now?: KeyValue, onDone: (tooLate?: boolean) => void}} props
 */
export function Editor({ base, now, onDone }) {
  const [saving, cancelling, writes, onInput] = [useAction(), useAction(), useWrites(), useUnsaved()];
  const [seen, setSeen] = useState(/** @type {KeyValue | undefined} */ (base));
  const [refused, setRefused] = useState(false);
  const revision = seen?.mod_revision ?? '0';
  const hasChanged = (now?.mod_revision ?? '0') !== revision;
  const lineEnd = lineEndOf(base.value ?? '') ?? '\n';
  /** @param {Record<string, string>} fields */
  const save = ({ value }) => saving.run(async () =>
    (await writes.put(keyOf(base), revision, utf8(value.replaceAll('\n', lineEnd))) ? onDone() : setRefused(true)));
  const cancel = () => unlessUnsaved(() => cancelling.run(async () => onDone(await writes.cancel())));
  const accept = () => {
    setSeen(now);
    setRefused(false);
  };
  return html`<form onSubmit=${submitted(save)}>
    <label>${t('key.value')}<textarea name="value" rows="8" onInput=${onInput}
      defaultValue=${base.value?.replaceAll(lineEnd, '\n')} /></label>
    ${(refused || hasChanged) && !saving.busy && html`<div class="notice warn" role="alert">
      <strong>${t(saving.error ? 'key.changed' : 'key.conflict')}</strong>
      <${Collision} seen=${seen} now=${now} />
      <button type="button" onClick=${accept}>${t('key.overwrite')}</button>
    </div>`}
    <${Failure} error=${saving.error} />
    ${cancelling.busy && html`<p class="notice warn" role="status">${t('key.cancelling')}</p>`}
    ${cancelling.error && html`<p class="notice bad" role="alert">${t('key.notCancelled')}</p>`}
    <div class="actions">
      <button class="primary" disabled=${saving.busy}>${t('save')}</button>
      <button type="button" disabled=${cancelling.busy} onClick=${cancel}>${t('cancel')}</button>
    </div>
  </form>`;
}
