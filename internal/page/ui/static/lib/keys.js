// Reading and changing keys. All keys and values here are bytes, as in bytes.js.
import { call, Problem } from './api.js';
import { base64, bytesOf, escaped, prefixEnd, textOf } from './bytes.js';

/** @param {KeyValue} kv */
export const keyOf = (kv) => bytesOf(kv.key, kv.key_base64);

/** @param {KeyValue} kv */
export const valueOf = (kv) => bytesOf(kv.value, kv.value_base64);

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
  call(`kv?start=${escaped(start || '\0')}&end=${escaped(end)}&${options}`, { signal });

/** @typedef {{key: string, folder: boolean, kv: KeyValue}} Entry */

const entriesPerPage = 100;
const requestsPerPage = 25;

/**
 * Lists the keys and folders below a prefix, from the key start on. It jumps over the contents of large folders.
 * With a search text, it lists the keys that contain it instead. next is where the following page starts, or "".
 * @param {{prefix: string, start: string, search: string}} what
 * @param {AbortSignal} signal
 */
export async function browse({ prefix, start, search }, signal) {
  const end = prefixEnd(prefix);
  const { count, revision } = await range(prefix, end, 'count_only', signal);
  /** @type {Entry[]} */
  const entries = [];
  let next = start > prefix ? start : prefix;
  for (let requests = 0; requests < requestsPerPage; requests++) {
    const page = await range(next, end, `keys_only&limit=${search ? 10000 : 2 * entriesPerPage}`, signal);
    for (const kv of page.keys) {
      const key = keyOf(kv);
      if (key < next) continue; // in the last folder
      if (entries.length === entriesPerPage) return { entries, next: key, count, revision };
      const slash = search ? -1 : key.indexOf('/', prefix.length);
      const entry = { key: slash < 0 ? key : key.slice(0, slash + 1), folder: slash >= 0, kv };
      if (key.includes(search, prefix.length)) entries.push(entry);
      next = entry.folder ? prefixEnd(entry.key) : `${key}\0`;
    }
    if (!page.more || end !== '\0' && next >= end) return { entries, next: '', count, revision };
  }
  return { entries, next, count, revision };
}

/**
 * Returns a key as it is, or as it was at a revision. kv is undefined if the key does not exist.
 * @param {string} key
 * @param {AbortSignal} signal
 * @param {bigint} [revision]
 * @returns {Promise<{kv?: KeyValue, revision: string}>}
 */
export async function read(key, signal, revision) {
  const at = revision ? `&revision=${revision}` : '';
  try {
    const kv = await call(`read?key=${escaped(key)}${at}`, { signal });
    return { kv, revision: kv.revision };
  } catch (error) {
    if (!(error instanceof Problem && error.kind === 'no-such-key')) throw error;
    return { revision: '' };
  }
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
      const { kv: before } = await read(keyOf(kv), signal, BigInt(last.mod_revision) - 1n);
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
 * @returns {Promise<boolean>}
 */
export async function change(key, revision, value) {
  const named = { key_base64: base64(key) };
  const operation = value === undefined ? { delete: named }
    : { put: { ...named, value_base64: base64(value), keep_lease: revision !== '0' } };
  const body = { if: [{ ...named, mod_revision: revision }], then: [operation] };
  return (await call('txn?timeout=5s', { method: 'POST', body })).succeeded;
}
