// The application. Every instance follows the configuration, and one instance at a time runs the report job.
import { setTimeout as sleep } from 'node:timers/promises';
import { Closed, KontikiError } from 'kontiki';
import { Coordinator } from 'kontiki/coordination';

export const CONFIG_PREFIX = 'config/';

/** Starts the application on a node that was opened with `coordination()`. Stop it before you close the node. */
export function startApp(node, { log, intervalMs = 1_000 }) {
  // If the instance that runs the job crashes, another one takes over after `ttlMs`.
  const coordinator = new Coordinator(node, { ttlMs: 5_000 });
  const { kv, locks } = coordinator;
  const stopping = new AbortController();
  /** This instance's copy of the configuration, or null until it is loaded. It can lag behind the cluster. */
  let config = null;

  async function followConfig() {
    // The first item lists all keys, and each later one has the changes of one write. A new watch starts from an
    // empty map, because keys may have been deleted since the previous watch failed.
    const values = new Map();
    for await (const { changes } of kv.watch({ prefix: CONFIG_PREFIX, initial: true }).revisions()) {
      for (const { type, key, value } of changes) {
        const name = key.slice(CONFIG_PREFIX.length);
        if (type === 'put') values.set(name, value);
        else values.delete(name);
      }
      config = Object.fromEntries(values);
      log(`has the configuration ${JSON.stringify(config)}`);
    }
  }

  /** Runs while this instance holds the lock. Replace the body of the loop with your own work. */
  async function writeReports(lock) {
    const { signal, token } = lock;
    log(`runs the job with token ${token}`);
    for (;;) {
      // The signal aborts before the lock can pass to another instance, so pass it to everything that waits.
      await sleep(intervalMs, undefined, { signal });
      if (config === null) continue;
      const previous = await kv.get('report', { signal });
      const report = {
        run: (previous?.value.run ?? 0) + 1,
        by: node.id,
        greeting: config.greeting ?? 'Hello',
      };
      // A paused process notices the signal too late. `ifLock` refuses its write once the lock has passed on. To
      // protect another database in the same way, send `token` with each write, and have it refuse lower tokens.
      await kv.put('report', report, { ifLock: lock, signal });
    }
  }

  /** Starts a task again whenever it fails, for example because this instance was cut off from the others. */
  async function keepRunning(name, task) {
    const { signal } = stopping;
    while (!signal.aborted) {
      try {
        await task();
      } catch (error) {
        if (signal.aborted || error instanceof Closed) return;
        const cause = error.name === 'AbortError' ? (error.cause ?? error) : error;
        log(`restarts ${name}: ${cause instanceof KontikiError ? cause.message : cause.stack}`);
        await sleep(1_000, undefined, { signal }).catch(() => {});
      }
    }
  }

  const tasks = [
    keepRunning('the configuration watch', followConfig),
    keepRunning('the job', () => locks.request('report-job', writeReports)),
  ];

  return {
    kv,
    get config() {
      return config;
    },
    /** Stops the job and releases its lock, so that another instance takes over at once. */
    async stop() {
      stopping.abort();
      await Promise.all([coordinator.close(), ...tasks]);
    },
  };
}
