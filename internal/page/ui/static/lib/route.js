// Addresses of views: #/VIEW/ITEM?QUERY. The fragment works behind any path prefix.
import { Store } from './store.js';

function parse() {
  const [path, ...query] = location.hash.replace(/^#\/?/, '').split('?');
  const [view, item] = path.split('/');
  return { view: view || 'cluster', item: item ?? '', query: new URLSearchParams(query.join('?')) };
}

export const route = new Store(parse());
addEventListener('hashchange', () => route.set(parse()));

/**
 * Returns the address of a view. It omits empty parameters.
 * @param {string} path
 * @param {Record<string, string>} [query]
 */
export function link(path, query = {}) {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== '')).toString();
  return `#/${path}${text && `?${text.replaceAll('%2F', '/')}`}`;
}
