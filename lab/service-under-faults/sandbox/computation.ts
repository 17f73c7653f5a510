/**
 * Web Crypto, key derivation and compression use Node's thread pool, but only to compute. The simulation stands still
 * until the result is ready, and delivers it after a fixed simulated time, so the machine's speed does not change a run.
 */

import { AsyncResource } from 'node:async_hooks';
import zlib from 'node:zlib';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { enterThread, loadingThreads, type Patches, realWorkOf, threadContext } from './context.ts';

type Callback = (this: unknown, ...values: unknown[]) => void;

const COMPUTATION_US = 100;

/** The types of the async resources of `node:crypto` that only compute. */
export const CRYPTO_JOB =
  /^(SCRYPT|PBKDF2|ARGON2|DERIVEBITS|SIGN|VERIFY|HASH|CIPHER|KEY\w+|\w+PRIME)REQUEST$/;

export function simulateComputation(patches: Patches): void {
  const subtle: object = Object.getPrototypeOf(crypto.subtle);
  for (const name of Object.getOwnPropertyNames(subtle).filter((one) => one !== 'constructor')) {
    patches.substitute(subtle, name, (thread, _given, real) => {
      if (loadingThreads.has(thread)) return real();
      const result = enterThread(undefined, real) as Promise<unknown>;
      return new Promise((resolve) =>
        continueAfter(thread, Promise.allSettled([result]), () => resolve(result)),
      );
    });
  }
  for (const name of [
    'createGzip',
    'createBrotliCompress',
    'createBrotliDecompress',
    'createZstdCompress',
    'createZstdDecompress',
  ]) {
    const stream = Reflect.get(zlib, name)?.();
    if (stream?._handle) simulateCompression(patches, Object.getPrototypeOf(stream._handle));
    stream?.close();
  }
}

/**
 * Delays the callback of a new job of `node:crypto`. Replacing the functions would not be enough, because applications save
 * them before the test, as in `promisify(scrypt)`. Node sets `ondone` only if the job is asynchronous.
 */
export function adoptCryptoJob(thread: SimulatedThread, job: object): void {
  Object.defineProperty(job, 'ondone', {
    configurable: true,
    set(callback: Callback) {
      const result = new Promise<unknown[]>((resolve) =>
        Object.defineProperty(job, 'ondone', { value: (...values: unknown[]) => resolve(values) }),
      );
      continueAfter(thread, result, (values) => callback.apply(job, values));
    },
  });
}

/** Moves the callback of a real immediate into the simulation. Node 24 yields with one between the chunks of a `Blob`. */
export function adoptImmediate(thread: SimulatedThread, immediate: { _onImmediate(): void }): void {
  continueAfter(thread, Promise.resolve(), immediate._onImmediate);
  immediate._onImmediate = () => {};
}

function continueAfter<Result>(
  thread: SimulatedThread,
  work: Promise<Result>,
  next: (result: Result) => void,
): void {
  const bound = AsyncResource.bind(next, 'KontikiComputation');
  realWorkOf(thread.simulation).push(async () => {
    const result = await work;
    thread.schedule(COMPUTATION_US, 'computed', 'input', () => bound(result));
  });
}

/** All functions and streams of `zlib` write to a native handle, which has a synchronous form of that method too. */
function simulateCompression(
  patches: Patches,
  handles: Record<'init' | 'write' | 'writeSync', Callback>,
): void {
  const { init, write, writeSync } = handles;
  const callbacks = new WeakMap<object, Callback>();
  patches.set(handles, 'init', function (this: object, ...given: unknown[]) {
    callbacks.set(this, given.find((one) => typeof one === 'function') as Callback);
    return init.apply(this, given);
  });
  patches.set(handles, 'write', function (this: object, ...given: unknown[]) {
    const [thread, callback] = [threadContext.getStore(), callbacks.get(this)];
    if (thread === undefined || callback === undefined || loadingThreads.has(thread))
      return write.apply(this, given);
    writeSync.apply(this, given);
    continueAfter(thread, Promise.resolve(), () => callback.call(this));
  });
}
