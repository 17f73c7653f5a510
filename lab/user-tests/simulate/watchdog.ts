import { randomUUID } from 'node:crypto';
import { url as debuggerUrl } from 'node:inspector';
import { runInThisContext } from 'node:vm';
import { isMainThread, Worker } from 'node:worker_threads';

/** The worker counts seconds instead of reading a clock, so that a suspended process raises no alarm. */
const WORKER = `
const { beats, seconds, callback } = require('node:worker_threads').workerData;
let [seen, quiet] = [0, 0];
setInterval(() => {
  const now = Atomics.load(beats, 0);
  [seen, quiet] = [now, now === seen ? quiet + 1 : 0];
  if (quiet < seconds) return;
  // The name keeps this frame from being taken for a line of the user's.
  const expression = callback + '?.(' + seen + ') //# sourceURL=node:watchdog';
  const session = new (require('node:inspector').Session)();
  session.connectToMainThread();
  session.post('Runtime.evaluate', { expression }, () => session.disconnect());
}, 1000);`;

/**
 * Interrupts the main thread once `beat` has not been called for a while. A loop such as `while (!done);` calls
 * nothing that could count its steps, so only another thread can notice it.
 *
 * It does nothing under a debugger, where a breakpoint looks the same, or where it cannot reach the inspector.
 */
export class Watchdog {
  /** Called on top of the stack of the code that is executing. */
  onBlocked = (): void => {};
  readonly #beats = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  /** The inspector evaluates in the main realm, which under Jest is not that of this module. */
  readonly #globals: object = runInThisContext('globalThis');
  readonly #key = Symbol.for(`kontiki watchdog ${randomUUID()}`);
  readonly #worker: Worker | null;

  constructor(limitMs: number) {
    Reflect.set(this.#globals, this.#key, (seen: number) => {
      if (seen === this.#beats[0] && debuggerUrl() === undefined) this.onBlocked();
    });
    const callback = `globalThis[Symbol.for('${this.#key.description}')]`;
    this.#worker = startWorker({ beats: this.#beats, seconds: limitMs / 1000, callback });
  }

  beat(): void {
    Atomics.add(this.#beats, 0, 1);
  }

  stop(): void {
    Reflect.deleteProperty(this.#globals, this.#key);
    void this.#worker?.terminate();
  }
}

function startWorker(workerData: object): Worker | null {
  if (!isMainThread) return null;
  try {
    // The worker must neither load the test's preloaded modules nor add listeners to its output.
    const worker = new Worker(WORKER, {
      eval: true,
      workerData,
      execArgv: [],
      env: {},
      stdout: true,
      stderr: true,
    });
    worker.on('error', () => {}).unref();
    return worker;
  } catch {
    // Node's permission model can forbid workers, which is no reason to fail the test.
    return null;
  }
}
