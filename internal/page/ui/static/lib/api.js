// Requests to the client service that serves the page.
import { remember, storage, Store } from './store.js';

/** The API is one level above the page, wherever a proxy has put both. */
export const base = new URL('..', location.href);

/**
 * A token, with its user and the time at which it expires. mark is explained in login.js.
 * @typedef {{token?: string, user?: string, expires?: string, mark?: string}} Grant
 */

let reads = new AbortController();

/**
 * The credentials of all requests, which last as long as the tab. The signal aborts when the session is replaced.
 * @type {Store<Grant & {signal: AbortSignal}>}
 */
export const session = new Store(
  { ...JSON.parse(storage('sessionStorage')?.getItem('paxos-session') ?? '{}'), signal: reads.signal });

/**
 * Replaces the session, and aborts its reads, so that no late answer shows a value. A write goes on, because its
 * outcome would otherwise be unknown. A scene's stream ends with its view. Only login.js calls this.
 * @param {Grant} grant
 */
export function startSession(grant = {}) {
  reads.abort();
  reads = new AbortController();
  remember('paxos-session', JSON.stringify(grant), 'sessionStorage');
  session.set({ ...grant, signal: reads.signal });
}

/** Counts the answers with the status 401 to the present session. */
export const refusals = new Store(0);

/** Whether reads of the store take one learner's state, which needs no quorum and may be old. */
export const staleReads = new Store(false);

/** Every request except a stream ends after this time. A browser might otherwise send a queued one much later. */
const deadlineMillis = 10000;

/** Problem is a refusal of the API (RFC 9457), or has the status 0 if no answer came. */
export class Problem extends Error {
  /**
   * @param {number} status
   * @param {{type?: string, detail?: string, hint?: string, acceptors_answering?: number,
   *   acceptors_needed?: number}} body
   */
  constructor(status, body) {
    super(body.detail ?? `HTTP ${status}`);
    this.status = status;
    this.kind = body.type?.replace('urn:paxos:', '') ?? '';
    this.hint = body.hint ?? '';
    /** Both are set if too few acceptors answer. */
    this.answering = body.acceptors_answering;
    this.needed = body.acceptors_needed;
    /** The idempotency key of a write whose outcome is unknown, or "". */
    this.unknownWrite = '';
  }
}

/**
 * @typedef {object} Options
 * @property {string} [method]
 * @property {unknown} [body]
 * @property {AbortSignal} [signal]
 * @property {string} [authorization] replaces the session's token
 * @property {string} [key] for idempotency
 * @property {boolean} [keepalive] lets the request outlive the page
 */

/** @param {(AbortSignal | false | undefined)[]} signals */
const anyOf = (...signals) => AbortSignal.any(signals.filter((signal) => signal instanceof AbortSignal));

/**
 * @param {string} path without a leading slash
 * @param {Options} options
 */
async function request(path, { method = 'GET', body, authorization, key, ...options }) {
  /** @type {Record<string, string>} */
  const headers = { Accept: 'application/json, application/problem+json', 'X-Requested-With': 'page' };
  const asker = session.value;
  const credentials = authorization ?? (asker.token && `Bearer ${asker.token}`);
  // Kubernetes' API server would consume the header Authorization.
  if (credentials) headers['Paxos-Authorization'] = credentials;
  if (key) headers['Idempotency-Key'] = key;
  const response = await fetch(base + path,
    { ...options, method, headers, cache: 'no-store', body: JSON.stringify(body) })
    .catch(() => { throw new Problem(0, {}); });
  if (response.ok) return response;
  const problem = new Problem(response.status, await response.json().catch(() => ({})));
  if (response.status === 401 && !authorization && asker === session.value) refusals.set(refusals.value + 1);
  throw problem;
}

/**
 * Returns the JSON of an answer, or throws a Problem.
 * @param {string} path
 * @param {Options} [options]
 * @returns {Promise<any>}
 */
export async function call(path, options = {}) {
  const isRead = (options.method ?? 'GET') === 'GET';
  const signal = anyOf(AbortSignal.timeout(deadlineMillis), options.signal, isRead && session.value.signal);
  const response = await request(path, { ...options, signal });
  return response.status === 204 ? null : response.json().catch(() => { throw new Problem(0, {}); });
}

/**
 * Reads from the store.
 * @param {string} path
 * @param {AbortSignal} signal
 */
export const readStore = (path, signal) =>
  call(staleReads.value ? `${path}${path.includes('?') ? '&' : '?'}consistency=stale` : path, { signal });

/** Returns a new idempotency key. crypto.randomUUID would need HTTPS. */
export const newKey = () => `page-${crypto.getRandomValues(new BigUint64Array(2)).join('-')}`;

/**
 * Posts a write under an idempotency key, by which it can be looked up or cancelled.
 * @param {string} path
 * @param {unknown} body
 */
export async function write(path, body, key = newKey()) {
  try {
    return await call(`${path}?timeout=5s`, { method: 'POST', body, key });
  } catch (error) {
    if (error instanceof Problem && [0, 502, 504].includes(error.status)) error.unknownWrite = key;
    throw error;
  }
}

/**
 * Returns what became of a write. The method DELETE first cancels the write, unless it has taken effect.
 * @param {string} key
 * @param {'GET' | 'DELETE'} method
 * @returns {Promise<'applied' | 'failed' | 'burnt' | 'not-seen'>}
 */
export async function outcome(key, method) {
  const { status, result } = await call(`outcome/${key}?timeout=5s`, { method });
  return result?.succeeded === false ? 'failed' : status;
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
