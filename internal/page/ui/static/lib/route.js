// Addresses of views: #/VIEW/ITEM?QUERY. The fragment works behind any path prefix.
import { Store } from './store.js';

function parse() {
  const [path, ...query] = location.hash.replace(/^#\/?/, '').split('?');
  const [view, item] = path.split('/');
  return { view: view || 'cluster', item: item ?? '', query: new URLSearchParams(query.join('?')) };
}

export const route = new Store(parse());

/** Whether a form has text that the user would lose by leaving. */
export const unsaved = new Store(false);

/** What the user wants to do although a form is unsaved. It waits for their answer. */
export const leaving = new Store(/** @type {(() => void) | null} */ (null));

/**
 * Calls leave, but asks first if a form is unsaved.
 * @param {() => void} leave
 */
export const unlessUnsaved = (leave) => (unsaved.value ? leaving.set(leave) : leave());

addEventListener('hashchange', ({ oldURL, newURL }) => {
  if (!unsaved.value) return route.set(parse());
  history.replaceState(null, '', oldURL);
  return leaving.set(() => location.assign(newURL));
});
addEventListener('beforeunload', (event) => unsaved.value && event.preventDefault());

/**
 * Returns the address of a view. It omits empty parameters.
 * @param {string} path
 * @param {Record<string, string>} [query]
 */
export function link(path, query = {}) {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== '')).toString();
  return `#/${path}${text && `?${text.replaceAll('%2F', '/')}`}`;
}
