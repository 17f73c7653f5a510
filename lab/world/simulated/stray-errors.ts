/** Receives the unhandled rejections and uncaught exceptions of one simulation run. */
export type StrayErrorListener = (error: unknown, origin: StrayOrigin) => void;
export type StrayOrigin = 'unhandled rejection' | 'uncaught exception';

/**
 * The listeners of the running simulations. An unhandled rejection or uncaught exception is attributed to the
 * simulation that took the last step, because each step's microtasks are drained before the next step and
 * Node reports such errors during that drain.
 *
 * The process's other listeners, such as a test runner's, are removed in the meantime. Otherwise a run that
 * is expected to fail, as when a property test shrinks, would also fail the entire test process.
 */
const active: StrayErrorListener[] = [];
let blamed: StrayErrorListener | null = null;
let setAside: { event: StrayEvent; listeners: Listener[] }[] = [];

/** Registers a listener until the returned function is called. */
export function listenForStrayErrors(listener: StrayErrorListener): () => void {
  if (active.length === 0) takeOver();
  active.push(listener);
  return () => {
    const at = active.indexOf(listener);
    if (at < 0) return;
    active.splice(at, 1);
    if (blamed === listener) blamed = null;
    if (active.length === 0) giveBack();
  };
}

/** Attributes the uncaught errors of the step that starts now to this listener. */
export function blame(listener: StrayErrorListener): void {
  blamed = listener;
}

function takeOver(): void {
  for (const event of STRAY_EVENTS) {
    setAside.push({ event, listeners: process.rawListeners(event) as Listener[] });
    process.removeAllListeners(event);
  }
  process.on('unhandledRejection', onRejection);
  process.on('uncaughtException', onException);
}

function giveBack(): void {
  process.off('unhandledRejection', onRejection);
  process.off('uncaughtException', onException);
  for (const { event, listeners } of setAside) {
    for (const listener of listeners) process.on(event, listener);
  }
  setAside = [];
}

function onRejection(error: unknown): void {
  report(error, 'unhandled rejection');
}

function onException(error: unknown): void {
  report(error, 'uncaught exception');
}

function report(error: unknown, origin: StrayOrigin): void {
  const listener = blamed ?? active[0];
  listener?.(error, origin);
}

type StrayEvent = 'unhandledRejection' | 'uncaughtException';
type Listener = (...args: unknown[]) => void;
const STRAY_EVENTS: readonly StrayEvent[] = ['unhandledRejection', 'uncaughtException'];
