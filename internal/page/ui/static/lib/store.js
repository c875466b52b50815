// State that several components share.
import { useLayoutEffect, useState } from './html.js';

/** @template T */
export class Store {
  /** @type {Set<(value: T) => void>} */
  #listeners = new Set();

  /** @param {T} value */
  constructor(value) {
    this.value = value;
  }

  /** @param {T} value */
  set(value) {
    this.value = value;
    for (const listener of this.#listeners) listener(value);
  }

  /**
   * Calls listener after each change, until the returned function is called.
   * @param {(value: T) => void} listener
   */
  subscribe(listener) {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/** The time in milliseconds, once a second. */
export const clock = new Store(Date.now());
setInterval(() => clock.set(Date.now()), 1000);

/**
 * Returns a store's value, and renders the component again when it changes.
 * @template T
 * @param {Store<T>} store
 */
export function useStore(store) {
  const [, show] = useState({});
  useLayoutEffect(() => store.subscribe(() => show({})), [store]);
  return store.value;
}

/**
 * Returns a store of one of a few choices, which the browser remembers.
 * @template {string} T
 * @param {string} name
 * @param {T[]} choices
 * @param {T} usual
 */
export function preference(name, choices, usual) {
  const store = new Store(choices.find((choice) => choice === storage()?.getItem(name)) ?? usual);
  store.subscribe((choice) => remember(name, choice));
  return store;
}

/** @typedef {'localStorage' | 'sessionStorage'} Area */

/**
 * Writes to the browser's storage, unless that is blocked or full.
 * @param {string} name
 * @param {string} value
 * @param {Area} [area]
 */
export function remember(name, value, area = 'localStorage') {
  try {
    window[area].setItem(name, value);
  } catch {
    // The page works without it.
  }
}

/**
 * Returns the browser's storage, or undefined if the browser blocks it.
 * @param {Area} [area]
 */
export function storage(area = 'localStorage') {
  try {
    return window[area];
  } catch {
    return undefined;
  }
}

export const theme = preference('paxos-theme', ['light', 'dark'],
  matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light');
