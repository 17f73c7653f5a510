// The locks of `navigator.locks` exclude only the threads of one process. All simulated processes run in the test's own, so with
// the real locks an application would pass that relies on them across its servers.
import { AsyncResource } from 'node:async_hooks';
import workerThreads from 'node:worker_threads';
import { onAbort } from '../../../../src/platform/on-abort.ts';
import { type Environment, reportUse } from '../environment.ts';
import type { Patches } from '../patches.ts';

type Mode = 'shared' | 'exclusive';
type Work = (lock: { readonly name: string; readonly mode: Mode } | null) => unknown;

interface LockOptions {
  readonly mode?: Mode;
  readonly ifAvailable?: boolean;
  readonly steal?: boolean;
  readonly signal?: AbortSignal;
}

interface LockRequest {
  readonly name: string;
  readonly mode: Mode;
  readonly grant: () => void;
  readonly reject: (reason: unknown) => void;
}

const locksOfProcess = new WeakMap<object, ProcessLocks>();

/** Gives each simulated process locks of its own, which end with it. */
export function simulateLocks(patches: Patches<Environment>): void {
  function simulate(name: string, answer: (locks: ProcessLocks, given: unknown[]) => unknown): void {
    patches.substitute(
      Object.getPrototypeOf(workerThreads.locks),
      name,
      (environment, { given, real, callee }) => {
        reportUse(environment, `navigator.locks.${name}()`, 'the host', callee);
        if (environment.process === undefined) return real();
        return (
          answer(
            locksOfProcess.getOrInsertComputed(environment.process, () => new ProcessLocks()),
            given,
          ) ?? real()
        );
      },
    );
  }

  simulate('query', (locks) => locks.query());
  simulate('request', (locks, [name, ...rest]) => {
    const [options, work] = (rest[1] === undefined ? [{}, rest[0]] : [rest[0] ?? {}, rest[1]]) as [
      LockOptions,
      Work,
    ];
    return isValid(String(name), options, work) ? locks.request(String(name), options, work) : null;
  });
}

/** The real function rejects an invalid request before it looks at any lock. */
function isValid(
  name: string,
  { mode = 'exclusive', ifAvailable, steal, signal }: LockOptions,
  work: unknown,
): boolean {
  if (typeof work !== 'function' || name.startsWith('-') || !['shared', 'exclusive'].includes(mode))
    return false;
  if (steal && (ifAvailable || mode === 'shared')) return false;
  return signal === undefined || (signal.aborted === false && !steal && !ifAvailable);
}

/** The lock manager of the Web Locks API. The requests for one name are granted in their order. */
class ProcessLocks {
  readonly #held = new Set<LockRequest>();
  readonly #pending = new Set<LockRequest>();

  request(
    name: string,
    { mode = 'exclusive', ifAvailable, steal, signal }: LockOptions,
    work: Work,
  ): Promise<unknown> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    // The release of another request grants this one, but its work belongs to the async context of its own caller.
    const grant = AsyncResource.bind(() => {
      const run = (): unknown => {
        stopListening();
        return signal?.aborted ? undefined : work({ name, mode });
      };
      Promise.resolve()
        .then(run)
        .finally(() => this.#remove(request))
        .then(resolve, reject);
    }, 'KontikiLock');
    const request = { name, mode, grant, reject };
    if (ifAvailable && !this.#isGrantable(request)) return Promise.resolve(null).then(work);
    const stopListening = onAbort(signal, () => {
      reject(signal?.reason);
      this.#remove(request);
    });
    if (steal) this.#steal(request);
    else {
      this.#pending.add(request);
      this.#grantPending();
    }
    return promise;
  }

  async query(): Promise<object> {
    const describe = (requests: Set<LockRequest>): object[] =>
      Array.from(requests, ({ name, mode }) => ({ name, mode, clientId: 'node-simulated' }));
    return { held: describe(this.#held), pending: describe(this.#pending) };
  }

  #steal(request: LockRequest): void {
    for (const holder of this.#held) {
      if (holder.name !== request.name) continue;
      this.#held.delete(holder);
      holder.reject(new DOMException('The operation was aborted', 'AbortError'));
    }
    this.#held.add(request);
    request.grant();
  }

  #remove(request: LockRequest): void {
    this.#held.delete(request);
    this.#pending.delete(request);
    this.#grantPending();
  }

  #grantPending(): void {
    for (const request of this.#pending) {
      if (!this.#isGrantable(request)) continue;
      this.#pending.delete(request);
      this.#held.add(request);
      request.grant();
    }
  }

  #isGrantable(request: LockRequest): boolean {
    const { name, mode } = request;
    const first = this.#pending.values().find((other) => other.name === name) ?? request;
    const excludes = (holder: LockRequest): boolean =>
      holder.name === name && (mode === 'exclusive' || holder.mode === 'exclusive');
    return first === request && !this.#held.values().some(excludes);
  }
}
