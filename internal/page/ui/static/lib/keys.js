// Reading and changing keys. All keys and values here are bytes, as in bytes.js.
import { Problem, readStore, write } from './api.js';
import { base64, bytesOf, escaped, prefixEnd, textOf } from './bytes.js';

/** Front ends keep their own data, such as Consul's flags and locks, under this prefix (internal/kv/annotations.go). */
const annotations = '\0\xff\x02';

/** @param {string} key */
export const isAnnotation = (key) => key.startsWith(annotations);

/** @param {KeyValue} kv */
export const keyOf = (kv) => bytesOf(kv.key, kv.key_base64);

/**
 * Every event of the feed draws the view again. A slow computer could not convert large values that often.
 * @type {WeakMap<object, string>}
 */
const converted = new WeakMap();

/** @param {{value?: string, value_base64?: string}} kv */
export function valueOf(kv) {
  const bytes = converted.get(kv) ?? bytesOf(kv.value, kv.value_base64);
  converted.set(kv, bytes);
  return bytes;
}

/**
 * Returns the parameter of an address that holds bytes: NAME for text, else NAME64.
 * @param {string} name
 * @param {string} bytes
 */
export function toParameter(name, bytes) {
  const text = textOf(bytes);
  return text === undefined ? { [`${name}64`]: base64(bytes) } : { [name]: text };
}

/**
 * @param {URLSearchParams} query
 * @param {string} name
 */
export function fromParameter(query, name) {
  try {
    return bytesOf(query.get(name) ?? '', query.get(`${name}64`) ?? '');
  } catch {
    return ''; // somebody has mistyped the address
  }
}

/**
 * @param {string} start
 * @param {string} end
 * @param {string} options further parameters
 * @param {AbortSignal} signal
 * @returns {Promise<{keys: KeyValue[], more: boolean, count: string, revision: string}>}
 */
export const range = (start, end, options, signal) =>
  readStore(`kv?start=${escaped(start || '\0')}&end=${escaped(end)}&${options}`, signal);

/** @typedef {{key: string, folder: boolean, kv: KeyValue}} Entry */

const entriesPerPage = 100;
const requestsPerPage = 25;

/**
 * Lists the keys and folders below a prefix, from the key start on. It jumps over annotations and the contents of
 * large folders. With a search text, it lists the keys that contain it instead.
 * next is where the following page starts, or "".
 * @param {{prefix: string, start: string, search: string}} what
 * @param {AbortSignal} signal
 */
export async function browse({ prefix, start, search }, signal) {
  const end = prefixEnd(prefix);
  if (isAnnotation(prefix)) return { entries: [], next: '', count: 0 };
  /** @param {string} first */
  const countBelow = async (first) => Number((await range(first, prefixEnd(first), 'count_only', signal)).count);
  const count = await countBelow(prefix) - (annotations.startsWith(prefix) ? await countBelow(annotations) : 0);
  /** @type {Entry[]} */
  const entries = [];
  let next = start > prefix ? start : prefix;
  for (let requests = 0; requests < requestsPerPage; requests++) {
    const page = await range(next, end, `keys_only&limit=${search ? 10000 : 2 * entriesPerPage}`, signal);
    for (const kv of page.keys) {
      const key = keyOf(kv);
      if (isAnnotation(key)) next = prefixEnd(annotations);
      if (key < next) continue; // in the last folder, or an annotation
      if (entries.length === entriesPerPage) return { entries, next: key, count };
      const slash = search ? -1 : key.indexOf('/', prefix.length);
      const entry = { key: slash < 0 ? key : key.slice(0, slash + 1), folder: slash >= 0, kv };
      if (key.includes(search, prefix.length)) entries.push(entry);
      next = entry.folder ? prefixEnd(entry.key) : `${key}\0`;
    }
    if (!page.more || end !== '\0' && next >= end) return { entries, next: '', count };
  }
  return { entries, next, count };
}

/**
 * Returns a key as it is, or as it was at a revision, or undefined if it does not exist.
 * @param {string} key
 * @param {AbortSignal} signal
 * @param {bigint} [revision]
 * @returns {Promise<KeyValue | undefined>}
 */
export async function read(key, signal, revision) {
  try {
    return await readStore(`read?key=${escaped(key)}${revision ? `&revision=${revision}` : ''}`, signal);
  } catch (error) {
    if (error instanceof Problem && error.kind === 'no-such-key') return undefined;
    throw error;
  }
}

/**
 * Returns the flags and the lock's session that Consul's API shows for a key, as internal/frontend/consul/entry.go
 * finds them.
 * @param {KeyValue} kv
 * @param {AbortSignal} signal
 * @returns {Promise<{flags?: string, session?: string}>}
 */
export async function consulFields(kv, signal) {
  const extras = await read(`${annotations}a${keyOf(kv)}`, signal);
  if (!extras || BigInt(extras.mod_revision) < BigInt(kv.create_revision)) return {};
  // JSON.parse would round flags above 2^53.
  const [flags, session] = [/"flags":(\d+)/, /"session":"([^"]*)"/].map((field) => field.exec(valueOf(extras))?.[1]);
  return { flags, session: extras.lease && session };
}

/**
 * Returns the users who made the last changes of a key, by revision, as far as the learner knows them.
 * @param {string} key
 * @param {number} limit
 * @param {AbortSignal} signal
 * @returns {Promise<Map<string, string | undefined>>}
 */
export async function authors(key, limit, signal) {
  /** @type {{changes: {revision: string, user?: string}[]}} */
  const { changes } = await readStore(
    `changes/?start=${escaped(key)}&end=${escaped(`${key}\0`)}&limit=${Math.min(limit, 1000)}`, signal);
  return new Map(changes.map(({ revision, user }) => [revision, user]));
}

/**
 * Returns up to limit earlier versions of a key, newest first, and whether older ones were compacted.
 * @param {KeyValue} kv
 * @param {number} limit
 * @param {AbortSignal} signal
 */
export async function history(kv, limit, signal) {
  /** @type {KeyValue[]} */
  const versions = [];
  for (let last = kv; last.version !== '1' && versions.length < limit; versions.push(last)) {
    try {
      const before = await read(keyOf(kv), signal, BigInt(last.mod_revision) - 1n);
      if (!before) break;
      last = before;
    } catch (error) {
      if (error instanceof Problem && error.status === 410) return { versions, compacted: true };
      throw error;
    }
  }
  return { versions, compacted: false };
}

/**
 * Sets a key, or deletes it if value is undefined. It reports false, and changes nothing, if the key's last change is
 * not the given revision. "0" stands for a key that does not exist.
 * @param {string} key
 * @param {string} revision
 * @param {string} [value]
 * @param {string} [idempotencyKey]
 * @returns {Promise<boolean>}
 */
export async function change(key, revision, value, idempotencyKey) {
  const named = { key_base64: base64(key) };
  const operation = value === undefined ? { delete: named }
    : { put: { ...named, value_base64: base64(value), keep_lease: revision !== '0' } };
  const body = { if: [{ ...named, mod_revision: revision }], then: [operation] };
  return (await write('txn', body, idempotencyKey)).succeeded;
}
