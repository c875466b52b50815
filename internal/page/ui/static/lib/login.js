// Who the user is, and what they may do. The store checks every request; this only decides what the page offers.
//
// Every login ends in end(), whether by a logout, by a 401 or in another tab. It replaces the session, which aborts all
// reads and drops all loaded data, and it makes the page build its view anew.
import { base, call, newKey, Problem, refusals, session, sleep, startSession, visible } from './api.js';
import { base64, bytesOf, prefixEnd, utf8 } from './bytes.js';
import { isGameOn, releaseProposers } from './hand.js';
import { unsaved } from './route.js';
import { remember, storage, Store } from './store.js';

/**
 * @typedef {object} Login
 * @property {boolean} needed
 * @property {string} user
 * @property {boolean} root
 * @property {Permission[]} permissions
 * @property {boolean} [isUnconfirmed] no quorum has confirmed these rights
 */

/** @type {Login} */
const withoutUsers = { needed: false, user: '', root: true, permissions: [] };

export const login = new Store(withoutUsers);

/** The key of the view. A new one drops all state of the view's components. */
export const viewKey = new Store(0);

/**
 * What the user is told about the end of their last login. until is when a token that is still valid expires.
 * @typedef {{kind: 'ended' | 'pending' | 'all' | 'valid', user?: string, until?: string}} Ending
 */
export const ending = new Store(/** @type {Ending | null} */ (null));

/** The user whose login ended last. Only they may see an edit that was unsaved then. */
export let lastUser = '';

/**
 * The tabs at one address tell each other on this channel when a login ends. A tab that is not loaded hears nothing, so
 * each end also changes a mark of this name in the browser's storage.
 */
const tabs = new BroadcastChannel(`paxos-logout ${base.pathname}`);
const currentMark = () => storage()?.getItem(tabs.name) ?? '';

function tellOtherTabs() {
  remember(tabs.name, newKey());
  tabs.postMessage(null);
}

/** Forgets the token and every value. An unsaved edit stays, but the page hides it until the next login. */
function end() {
  const user = login.value.user || session.value.user;
  lastUser = user || lastUser;
  if (user) ending.set({ kind: 'ended' });
  login.set({ ...withoutUsers, needed: true, root: false });
  if (!unsaved.value) viewKey.set(viewKey.value + 1);
  startSession();
}

refusals.subscribe(() => {
  if (login.value.needed && !session.value.token) return;
  if (login.value.user) tellOtherTabs(); // not from a tab that has only just opened
  end();
  identify(); // the browser may have a certificate too
});

/** Ends this tab's login, and its token in the cluster. */
async function endToken() {
  const { token, user, expires } = session.value;
  end();
  if (token) {
    const options = { method: 'POST', authorization: `Bearer ${token}`, keepalive: true };
    ending.set({ kind: 'pending' });
    // A logout is a write, so it needs a proposer. If the release fails, the logout reports that.
    if (isGameOn()) await releaseProposers(options).catch(() => {});
    ending.set(await call('auth/logout', options).then(
      ({ all }) => ({ kind: all ? 'all' : 'ended', user }),
      (error) => (error.status === 401 ? { kind: 'ended' } : { kind: 'valid', user, until: expires })));
  }
  await identify();
}

tabs.onmessage = () => (session.value.token || login.value.user) && endToken();

export function logOut() {
  tellOtherTabs();
  return endToken();
}

/** Finds out who the user is when the page has loaded. */
export const resumeLogin = () =>
  (session.value.token && session.value.mark !== currentMark() ? endToken() : identify());

/**
 * @param {string} query says how fresh the answer must be
 * @returns {Promise<Login>}
 */
async function readLogin(query) {
  const { enabled, user, roles = [] } = await call(`auth?${query}`);
  if (!enabled) return withoutUsers;
  const root = roles.includes('root');
  const own = await Promise.all((root ? [] : roles).map((/** @type {string} */ name) =>
    call(`auth/roles/${encodeURIComponent(name)}?${query}`)));
  return { needed: false, user, root, permissions: own.flatMap((role) => role.permissions ?? []) };
}

/** @param {Login} who */
function admit(who) {
  if (login.value.needed && unsaved.value && lastUser && who.user !== lastUser) {
    unsaved.set(false);
    viewKey.set(viewKey.value + 1);
  }
  login.set(who);
}

/**
 * Asks the store who the user is, and without a quorum one learner. It repeats that in the background until a quorum
 * answers or the session ends. It returns the error if even the learner could not tell.
 * @returns {Promise<unknown>}
 */
async function identify() {
  const { signal } = session.value;
  /** @param {unknown} error */
  const isFinal = (error) => signal.aborted || error instanceof Problem && error.status === 401;
  try {
    return admit(await readLogin('timeout=3s'));
  } catch (error) {
    if (isFinal(error)) return error;
  }
  const error = await readLogin('consistency=stale').then((who) => admit({ ...who, isUnconfirmed: true }), (e) => e);
  const isOpen = !error && !login.value.user; // if users are enabled later, a 401 says so
  if (!isFinal(error) && !isOpen) sleep(2000).then(visible).then(() => signal.aborted || identify());
  return error;
}

/**
 * @param {string} name
 * @param {string} password
 */
export async function logIn(name, password) {
  const authorization = `Basic ${base64(utf8(`${name}:${password}`))}`;
  const { token, user, expires } = await call('auth/login', { method: 'POST', authorization });
  if (ending.value?.kind !== 'valid') ending.set(null);
  startSession({ token, user, expires, mark: currentMark() });
  const error = await identify();
  if (error) throw error;
}

/**
 * @param {Login} who
 * @param {string} key as bytes
 */
export const mayWrite = (who, key) => who.root || who.permissions.some((permission) => {
  const start = bytesOf(permission.key, permission.key_base64);
  const limit = permission.prefix ? prefixEnd(start) : bytesOf(permission.end, permission.end_base64);
  return permission.access !== 'read' && (key === start || key > start && (limit === '\0' || key < limit));
});
