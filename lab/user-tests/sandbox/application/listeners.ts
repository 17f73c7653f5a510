// All simulated processes share the real `process` and the diagnostics channels. Without these rules, an event of one process
// would reach the listeners of the others, as no real one can.
import diagnostics, { type Channel } from 'node:diagnostics_channel';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { captureStack, isCalledByPackage } from '../call-site.ts';
import type { Patches } from '../patches.ts';
import { currentThread } from './threads.ts';

type Listener = (this: unknown, ...values: unknown[]) => unknown;

const PROCESS_EVENTS = /^(SIG[A-Z\d]+|exit|beforeExit|uncaughtException|unhandledRejection)$/;

/** For each thread, the functions that stand for its listeners. */
const confinedListeners = new WeakMap<SimulatedThread, WeakMap<Listener, Listener>>();

export function confineListeners(patches: Patches<SimulatedThread>): void {
  for (const name of ['on', 'addListener', 'prependListener']) {
    // The signals and the end of the real process do not concern a simulated one, whose listeners would disable Ctrl-C.
    patches.substitute<[string, unknown]>(process, name, (thread, { given: [event, listener], real }) =>
      PROCESS_EVENTS.test(String(event))
        ? process
        : real([event, confined(thread, listener, (standIn) => process.off(event, standIn))]),
    );
  }
  for (const name of ['off', 'removeListener']) {
    patches.substitute(process, name, (thread, { given: [event, listener], real }) => {
      const standIn = standInFor(thread, listener);
      return process.rawListeners(event as string).includes(standIn as Listener)
        ? real([event, standIn])
        : real();
    });
  }
  const channels = prototypeOfActiveChannels();
  patches.substitute(channels, 'subscribe', (thread, { given: [listener], self, real }) =>
    real([confined(thread, listener, (standIn) => (self as Channel).unsubscribe(standIn))]),
  );
  patches.substitute(channels, 'unsubscribe', (thread, { given: [listener], real }) =>
    real([standInFor(thread, listener)]),
  );
}

/**
 * Returns a listener that hears only the events of its own thread. A package is loaded once, so its listeners serve all threads.
 *
 * @param remove - Called when the thread dies, because the listener would keep the thread's whole simulation in memory.
 */
function confined(thread: SimulatedThread, given: unknown, remove: (standIn: Listener) => void): unknown {
  if (typeof given !== 'function' || isCalledByPackage(captureStack())) return given;
  const listener = given as Listener;
  const standIns = confinedListeners.getOrInsertComputed(thread, () => new WeakMap());
  const standIn = standIns.getOrInsert(listener, function (...values) {
    return currentThread() === thread ? listener.apply(this, values) : undefined;
  });
  // `once` passes a function of its own, with a field by which `off` finds the user's listener.
  Object.assign(standIn, { listener: Reflect.get(listener, 'listener') });
  if (thread.alive) thread.onKill(() => remove(standIn));
  return standIn;
}

function standInFor(thread: SimulatedThread, listener: unknown): unknown {
  return confinedListeners.get(thread)?.get(listener as Listener) ?? listener;
}

/** A channel changes its prototype when it gets its first subscriber, and then passes that subscriber on to the new one. */
function prototypeOfActiveChannels(): object {
  const [channel, listener] = [diagnostics.channel(Symbol()), (): void => {}];
  channel.subscribe(listener);
  const prototype = Object.getPrototypeOf(channel);
  channel.unsubscribe(listener);
  return prototype;
}
