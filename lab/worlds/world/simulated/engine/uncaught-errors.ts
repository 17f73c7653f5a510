/** Receives the unhandled rejections and uncaught exceptions of one simulation run. */
export type UncaughtErrorListener = (error: unknown, origin: UncaughtOrigin) => void;
export type UncaughtOrigin = 'unhandled rejection' | 'uncaught exception';

/**
 * The listeners of the running simulations. An unhandled rejection or uncaught exception is attributed to the
 * simulation that took the last step, because each step's microtasks are drained before the next step and
 * Node reports such errors during that drain.
 *
 * The process's other listeners, such as a test runner's, are removed in the meantime. Otherwise a run that
 * is expected to fail, as when a property test shrinks, would also fail the entire test process.
 */
const active: UncaughtErrorListener[] = [];
let current: UncaughtErrorListener | null = null;
let savedListeners: { event: UncaughtEvent; listeners: Listener[] }[] = [];

/**
 * Passes the process's unhandled rejections and uncaught exceptions to a simulation's listener, until the
 * returned function is called.
 */
export function listenForUncaughtErrors(listener: UncaughtErrorListener): () => void {
  if (active.length === 0) replaceProcessListeners();
  active.push(listener);
  return () => {
    const at = active.indexOf(listener);
    if (at < 0) return;
    active.splice(at, 1);
    if (current === listener) current = null;
    if (active.length === 0) restoreProcessListeners();
  };
}

/**
 * Directs uncaught errors to this listener from now on. A simulation calls it before each event, so that it
 * receives the errors that the event causes.
 */
export function attributeErrorsTo(listener: UncaughtErrorListener): void {
  current = listener;
}

function replaceProcessListeners(): void {
  for (const event of UNCAUGHT_EVENTS) {
    savedListeners.push({ event, listeners: process.rawListeners(event) as Listener[] });
    process.removeAllListeners(event);
  }
  process.on('unhandledRejection', onRejection);
  process.on('uncaughtException', onException);
}

function restoreProcessListeners(): void {
  process.off('unhandledRejection', onRejection);
  process.off('uncaughtException', onException);
  for (const { event, listeners } of savedListeners) {
    for (const listener of listeners) process.on(event, listener);
  }
  savedListeners = [];
}

function onRejection(error: unknown): void {
  report(error, 'unhandled rejection');
}

function onException(error: unknown): void {
  report(error, 'uncaught exception');
}

function report(error: unknown, origin: UncaughtOrigin): void {
  const listener = current ?? active[0];
  listener?.(error, origin);
}

type UncaughtEvent = 'unhandledRejection' | 'uncaughtException';
type Listener = (...args: unknown[]) => void;
const UNCAUGHT_EVENTS: readonly UncaughtEvent[] = ['unhandledRejection', 'uncaughtException'];
