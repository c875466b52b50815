// Who the user is, and what they may do. The store checks every request; this only decides what the page offers.
import { call, Problem, refusals, token } from './api.js';
import { base64, bytesOf, prefixEnd, utf8 } from './bytes.js';
import { Store } from './store.js';

/** @typedef {{needed: boolean, user: string, root: boolean, permissions: Permission[]}} Login */

/** @type {Login} */
const withoutUsers = { needed: false, user: '', root: true, permissions: [] };

export const login = new Store(withoutUsers);

/** Asks the store who the user is. Without a quorum it cannot tell, and the page keeps what it knows. */
export async function identify() {
  try {
    const { enabled, user, roles = [] } = await call('auth');
    if (!enabled) return login.set(withoutUsers);
    const root = roles.includes('root');
    const own = await Promise.all((root ? [] : roles).map((/** @type {string} */ name) =>
      call(`auth/roles/${encodeURIComponent(name)}`)));
    login.set({ needed: false, user, root, permissions: own.flatMap((role) => role.permissions ?? []) });
  } catch (error) {
    if (error instanceof Problem && error.status === 401) login.set({ ...withoutUsers, needed: true, root: false });
  }
}
refusals.subscribe(identify);

/**
 * @param {string} name
 * @param {string} password
 */
export async function logIn(name, password) {
  const authorization = `Basic ${base64(utf8(`${name}:${password}`))}`;
  token.set((await call('auth/login', { method: 'POST', authorization })).token ?? '');
  await identify();
}

export function logOut() {
  token.set('');
  return identify();
}

/**
 * @param {Login} who
 * @param {string} key as bytes
 */
export const mayWrite = (who, key) => who.root || who.permissions.some((permission) => {
  const start = bytesOf(permission.key, permission.key_base64);
  const end = permission.prefix ? prefixEnd(start) : bytesOf(permission.end, permission.end_base64);
  return permission.access !== 'read' && (key === start || key > start && (end === '\0' || key < end));
});
