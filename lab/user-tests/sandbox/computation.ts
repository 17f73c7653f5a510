/**
 * Web Crypto, key derivation, compression and the compiler of WebAssembly use other threads, but only to compute. The simulation does not advance
 * until the result is ready, and delivers it after a fixed simulated time, so the machine's speed does not change a run.
 */

import { AsyncResource, createHook } from 'node:async_hooks';
import zlib from 'node:zlib';
import { type Computer, currentEnvironment, type Environment, withEnvironment } from './environment.ts';
import type { Patches } from './patches.ts';

type Callback = (this: unknown, ...values: unknown[]) => void;
type ZlibHandle = Record<'init' | 'write' | 'writeSync', Callback> & { getAsyncId(): number };

export const COMPUTATION_US = 100;
/** The type with which `onResource` learns of a write to a zlib stream that Node completes in real time. */
export const REAL_COMPRESSION = 'ZLIBWRITE';

/** The types of the async resources of `node:crypto` that only compute. */
const CRYPTO_JOB = /^(SCRYPT|PBKDF2|ARGON2|DERIVEBITS|SIGN|VERIFY|HASH|CIPHER|KEY\w+|\w+PRIME)REQUEST$/;
const STREAMS = ['Gzip', 'BrotliCompress', 'BrotliDecompress', 'ZstdCompress', 'ZstdDecompress'];

/** The callback of each zlib handle that was created during a test. */
const zlibCallbacks = new WeakMap<object, Callback>();

/** Passes computations to the environment's `computer`, and reports all other async resources to the environment. */
export function watchResources(patches: Patches<Environment>): void {
  const subtle: object = Object.getPrototypeOf(crypto.subtle);
  const computations = patches.for(() => currentEnvironment()?.computer?.() ?? undefined);
  const promising = [
    ...Object.getOwnPropertyNames(subtle).flatMap((name) =>
      name === 'constructor' ? [] : { owner: subtle, name },
    ),
    ...['compile', 'instantiate'].map((name) => ({ owner: Reflect.get(globalThis, 'WebAssembly'), name })),
  ];
  for (const { owner, name } of promising) {
    computations.substitute(owner, name, (computer, { real }) => {
      const result = withEnvironment(undefined, real) as Promise<unknown>;
      return new Promise((resolve) =>
        continueAfter(computer, Promise.allSettled([result]), () => resolve(result)),
      );
    });
  }
  for (const name of STREAMS) {
    const stream = Reflect.get(zlib, `create${name}`)?.();
    if (stream?._handle) simulateCompression(patches, Object.getPrototypeOf(stream._handle));
    stream?.close();
  }
  const hook = createHook({ init: onNewResource }).enable();
  patches.onRestore(() => hook.disable());
}

function onNewResource(asyncId: number, type: string, _trigger: number, resource: object): void {
  const environment = currentEnvironment();
  if (environment === undefined) return;
  if (type === 'PROMISE' || type === 'TickObject' || type === 'Microtask') {
    environment.onContinuation?.(resource);
    return;
  }
  const computer = CRYPTO_JOB.test(type) && environment.computer?.();
  if (computer) adoptCryptoJob(computer, resource);
  else environment.onResource?.(type, resource, asyncId);
}

/**
 * Delays the callback of a new job of `node:crypto`. Replacing the functions would not be enough, because users save
 * them before the test, as in `promisify(scrypt)`. Node sets `ondone` only if the job is asynchronous.
 */
export function adoptCryptoJob(computer: Computer, job: object): void {
  Object.defineProperty(job, 'ondone', {
    configurable: true,
    set(callback: Callback) {
      const values: unknown[] = [];
      const done = new Promise((resolve) =>
        Object.defineProperty(job, 'ondone', {
          value: (...given: unknown[]) => resolve(values.push(...given)),
        }),
      );
      continueAfter(computer, done, () => callback.apply(job, values));
    },
  });
}

/** Calls `next` in the async context of the caller. `work` is null if the result is ready. */
export function continueAfter(computer: Computer, work: Promise<unknown> | null, next: () => void): void {
  computer(work ?? Promise.resolve(), AsyncResource.bind(next, 'KontikiComputation'));
}

/** All functions and streams of `zlib` write to a native handle, which has a synchronous form of that method too. */
function simulateCompression(patches: Patches<Environment>, handles: ZlibHandle): void {
  const { init, write, writeSync } = handles;
  patches.set(handles, 'init', function (this: ZlibHandle, ...given: unknown[]) {
    zlibCallbacks.set(this, given.find((one) => typeof one === 'function') as Callback);
    return init.apply(this, given);
  });
  patches.set(handles, 'write', function (this: ZlibHandle, ...given: unknown[]) {
    const [environment, callback] = [currentEnvironment(), zlibCallbacks.get(this)];
    const computer = environment?.computer?.();
    if (!computer || callback === undefined) {
      environment?.onResource?.(REAL_COMPRESSION, this, this.getAsyncId());
      return write.apply(this, given);
    }
    writeSync.apply(this, given);
    continueAfter(computer, null, () => callback.call(this));
  });
}
