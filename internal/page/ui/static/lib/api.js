// Requests to the client service that serves the page.
import { Store } from './store.js';

/** The API is one level above the page, wherever a proxy has put both. */
const base = new URL('..', location.href);

/** The token of the user's login. It lasts as long as the tab. */
export const token = new Store(sessionStorage.getItem('paxos-token') ?? '');
token.subscribe((value) => sessionStorage.setItem('paxos-token', value));

/** Counts the answers with the status 401. */
export const refusals = new Store(0);

/** Problem is a refusal of the API (RFC 9457), or has the status 0 if no answer came. */
export class Problem extends Error {
  /**
   * @param {number} status
   * @param {{type?: string, detail?: string, hint?: string}} body
   */
  constructor(status, body) {
    super(body.detail ?? `HTTP ${status}`);
    this.status = status;
    this.kind = body.type?.replace('urn:paxos:', '') ?? '';
    this.hint = body.hint ?? '';
  }
}

/** @typedef {{method?: string, body?: unknown, signal?: AbortSignal, authorization?: string}} Options */

/**
 * @param {string} path without a leading slash
 * @param {Options} options
 */
async function request(path, { method = 'GET', body, signal, authorization }) {
  /** @type {Record<string, string>} */
  const headers = { Accept: 'application/json, application/problem+json', 'X-Requested-With': 'page' };
  const credentials = authorization ?? (token.value && `Bearer ${token.value}`);
  // Kubernetes' API server would consume the header Authorization.
  if (credentials) headers['Paxos-Authorization'] = credentials;
  const response = await fetch(base + path, { method, headers, signal, cache: 'no-store', body: JSON.stringify(body) })
    .catch(() => { throw new Problem(0, {}); });
  if (response.ok) return response;
  if (response.status === 401 && !authorization && !path.startsWith('auth')) refusals.set(refusals.value + 1);
  throw new Problem(response.status, await response.json().catch(() => ({})));
}

/**
 * Returns the JSON of an answer, or throws a Problem.
 * @param {string} path
 * @param {Options} [options]
 * @returns {Promise<any>}
 */
export async function call(path, options = {}) {
  const response = await request(path, options);
  return response.status === 204 ? null : response.json();
}

/**
 * Yields server-sent events. Unlike EventSource, it can send credentials and POST.
 * @param {string} path
 * @param {Options} options
 */
export async function* stream(path, options) {
  const { body } = await request(path, options);
  const reader = /** @type {NonNullable<typeof body>} */ (body).pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = '', part = await reader.read(); !part.done; part = await reader.read()) {
      const frames = (rest + part.value).split('\n\n');
      rest = frames.pop() ?? '';
      for (const frame of frames) {
        /** @param {string} name */
        const field = (name) => frame.split('\n').find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2);
        const name = field('event');
        if (name) yield { name, id: Number(field('id')), data: field('data') ?? '' };
      }
    }
  } finally {
    reader.cancel().catch(() => {}); // the stream may have failed already
  }
}

/** @param {number} millis */
export const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));

/** Waits until somebody can see the page. */
export async function visible() {
  if (!document.hidden) return;
  await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
}
