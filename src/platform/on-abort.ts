type AbortListener = (reason: unknown) => void;

interface Registry {
  /** One object for each call of `onAbort`, so that the same function can be registered twice. */
  readonly entries: Set<{ readonly listener: AbortListener }>;
  readonly dispatch: () => void;
}

const registries = new WeakMap<AbortSignal, Registry>();

/**
 * Calls `listener` with the reason when `signal` is aborted, and returns a function that removes the listener. As
 * with `addEventListener`, a signal that has already been aborted does not call it.
 *
 * All listeners of a signal share one event listener, because `addEventListener` takes time in proportion to those that a signal
 * already has. The event listener is removed with the last of them, because Node.js does not collect a signal from
 * `AbortSignal.any` or `AbortSignal.timeout` while it has one.
 */
export function onAbort(signal: AbortSignal | undefined, listener: AbortListener): () => void {
  if (!signal) return doNothing;
  const { entries, dispatch } = registries.get(signal) ?? createRegistry(signal);
  if (entries.size === 0) signal.addEventListener('abort', dispatch);
  const entry = { listener };
  entries.add(entry);
  return () => {
    if (entries.delete(entry) && entries.size === 0) signal.removeEventListener('abort', dispatch);
  };
}

/**
 * Settles as `promise` does, or resolves with undefined as soon as `signal` is aborted, even if it already was.
 *
 * Use it instead of a `Promise.race` against a long-lived promise. Each race leaves a reaction on that promise, which keeps
 * the result of the race alive.
 */
export function unlessAborted<Result>(
  promise: Promise<Result>,
  signal: AbortSignal,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) resolve(undefined);
    const stopListening = onAbort(signal, () => resolve(undefined));
    void promise.then(resolve, reject).then(stopListening);
  });
}

function createRegistry(signal: AbortSignal): Registry {
  const entries: Registry['entries'] = new Set();
  const dispatch = (): void => {
    for (const entry of entries) {
      entries.delete(entry);
      entry.listener(signal.reason);
    }
    signal.removeEventListener('abort', dispatch);
  };
  const registry = { entries, dispatch };
  registries.set(signal, registry);
  return registry;
}

function doNothing(): void {}
