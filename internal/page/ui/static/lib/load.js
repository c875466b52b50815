// Hooks that load data, and load it again when it changes.
import { Problem, session, sleep, staleReads, visible } from './api.js';
import { cluster, nodesOf } from './feed.js';
import { useEffect, useRef, useState } from './html.js';
import { useStore } from './store.js';

/**
 * Loaded is neither data nor an error while it loads for the first time. After a failure, it keeps the old data.
 * @template T
 * @typedef {{data?: T, time?: number, error?: unknown}} Loaded
 */

/**
 * Waits until something is true, but no longer than millis.
 * @param {() => boolean} happened
 * @param {number} millis
 */
export async function until(happened, millis) {
  for (const end = Date.now() + millis; !happened() && Date.now() < end;) await sleep(100);
}

/**
 * Calls load when one of the inputs changes, after a failure, and each time that again resolves.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {unknown[]} inputs
 * @param {(data: T, signal: AbortSignal) => Promise<unknown>} [again]
 * @returns {Loaded<T>}
 */
export function useLoad(load, inputs, again) {
  const [state, setState] = useState(/** @type {Loaded<T>} */ ({}));
  const asker = useStore(session);
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    setState({});
    (async () => {
      while (!signal.aborted) {
        try {
          const data = await load(signal);
          if (!signal.aborted) setState({ data, time: Date.now() });
          if (!again) return;
          await again(data, signal);
          await visible();
        } catch (error) {
          if (!signal.aborted) setState((last) => ({ ...last, error }));
          const stale = staleReads.value;
          await until(() => staleReads.value !== stale, 2000);
        }
      }
    })();
    return () => stop.abort();
  }, [...inputs, asker]);
  return state;
}

/** Returns a text that changes whenever a read of the store might get another answer. */
const storeVersion = () => String([nodesOf('learner').map((n) => n.next), staleReads.value, cluster.value.status,
  cluster.value.diagnosis?.reads.possible]);

/**
 * Is useLoad for the store. It loads again when the feed shows that the log has grown, and rests longer after a slow
 * load. A watch would need another stream, and a browser has only six connections for all its windows.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {unknown[]} inputs
 */
export function useLive(load, inputs) {
  const last = useRef({ version: '', began: 0 });
  return useLoad((signal) => {
    last.current = { version: storeVersion(), began: performance.now() };
    return load(signal);
  }, inputs, async (_, signal) => {
    await sleep(Math.min(Math.max(500, 4 * (performance.now() - last.current.began)), 5000));
    await until(() => signal.aborted || storeVersion() !== last.current.version, 5000);
  });
}

/** Returns the state of an action that the user starts, and a function that runs it. */
export function useAction() {
  const [state, setState] = useState(/** @type {{busy?: boolean, error?: unknown}} */ ({}));
  // A refusal says nothing about the next login, but a write may still take effect.
  useEffect(() => session.subscribe(() =>
    setState((last) => (last.error instanceof Problem && !last.error.unknownWrite ? {} : last))), []);
  /** @param {() => Promise<unknown>} action */
  const run = (action) => {
    setState({ busy: true });
    return action().then(() => setState({}), (error) => setState({ error }));
  };
  return { ...state, run };
}
