// Hooks that load data, and load it again when it changes.
import { sleep, stream, token, visible } from './api.js';
import { useEffect, useState } from './html.js';
import { useStore } from './store.js';

/**
 * Calls load when one of the inputs changes, after a failure, and each time that again resolves.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {unknown[]} inputs
 * @param {(data: T, signal: AbortSignal) => Promise<unknown>} [again]
 * @returns {{data?: T, error?: unknown}} neither, while it loads for the first time
 */
export function useLoad(load, inputs, again) {
  const [state, setState] = useState(/** @type {{data?: T, error?: unknown}} */ ({}));
  const login = useStore(token);
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    setState({});
    (async () => {
      while (!signal.aborted) {
        try {
          const data = await load(signal);
          if (!signal.aborted) setState({ data });
          if (!again) return;
          await again(data, signal);
          await visible();
        } catch (error) {
          if (!signal.aborted) setState((last) => ({ data: last.data, error }));
          await sleep(2000);
        }
      }
    })();
    return () => stop.abort();
  }, [...inputs, login]);
  return state;
}

/**
 * Returns an argument `again` for useLoad that waits for the next change of some keys. It closes the watch at the first
 * change, so that a busy prefix costs two reloads a second, and not a stream of all its values.
 * @param {string} query of GET /watch
 */
export const onChange = (query) =>
  /**
   * @param {{revision: string}} data
   * @param {AbortSignal} signal
   */
  async (data, signal) => {
    await sleep(500);
    if (document.hidden) return; // a browser has only six connections for all its tabs
    const stop = new AbortController();
    document.addEventListener('visibilitychange', () => stop.abort(), { signal: stop.signal });
    const options = { signal: AbortSignal.any([signal, stop.signal]) };
    try {
      for await (const event of stream(`watch?${query}&from=${BigInt(data.revision) + 1n}`, options)) {
        if (event.name !== 'progress') return;
      }
    } catch (error) {
      if (!stop.signal.aborted) throw error;
    } finally {
      stop.abort();
    }
  };

/** Returns the state of an action that the user starts, and a function that runs it. */
export function useAction() {
  const [state, setState] = useState(/** @type {{busy?: boolean, error?: unknown}} */ ({}));
  /** @param {() => Promise<unknown>} action */
  const run = (action) => {
    setState({ busy: true });
    return action().then(() => setState({}), (error) => setState({ error }));
  };
  return { ...state, run };
}
