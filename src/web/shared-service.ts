import type { Health, Service } from '../service/service.ts';
import { logRepeatedFailure } from './failure-log.ts';
import { processState } from './process-state.ts';
import { secondServiceError } from './second-service.ts';
import { ServiceHolder } from './service-holder.ts';
import type { SharedServiceOptions } from './service-run.ts';

/** The result of `sharedService`. */
export interface SharedService<Value = unknown, Module = unknown> {
  /**
   * Starts the service unless it runs, and resolves once it is ready. Call it for each request, because a hot reload replaces
   * the service. A failed start is logged, so a start-up hook may ignore the promise.
   */
  (): Promise<Service<Value, Module>>;
  /** Like the service's `readiness`, but answers 503 at once while the service starts, and after a signal. */
  readiness(): Promise<Health>;
  /** Like the service's `liveness`, but answers 200 at once while the service starts. */
  liveness(): Promise<Health>;
  /** Closes the service, or ends its start. Later calls reject with `Closed`. It is idempotent, and never rejects. */
  close(): Promise<void>;
}

/**
 * Returns a function that resolves with the one service of this process, which starts at its first use. All evaluations of the
 * calling module share that service. See docs/reference/web.md.
 *
 * ```ts
 * export const getCluster = sharedService({ module: { machine } });
 * ```
 *
 * @typeParam Value - As for `start`.
 * @typeParam Module - As for `start`.
 */
export function sharedService<Value = unknown, Module = unknown>(
  options: SharedServiceOptions<Value, Module> = {},
): SharedService<Value, Module> {
  processState.service?.reload(options);
  processState.service ??= new ServiceHolder(options as SharedServiceOptions);
  const holder = processState.service;
  /** A hot reload can replace the holder's options, so each use checks them. */
  const refusal = (): Error | null => secondServiceError(options, holder.options);
  function get(): Promise<Service<Value, Module>> {
    const error = refusal();
    if (error !== null) logRepeatedFailure(options.logger, 'error', error.message);
    const service = error === null ? holder.get() : Promise.reject(error);
    service.catch(() => {});
    return service as Promise<Service<Value, Module>>;
  }
  async function probe(name: 'readiness' | 'liveness'): Promise<Health> {
    const error = refusal();
    return error === null ? holder[name]() : { ok: false, status: 503, reason: error.message };
  }
  return Object.assign(get, {
    readiness: () => probe('readiness'),
    liveness: () => probe('liveness'),
    close: async () => (refusal() === null ? holder.close() : undefined),
  });
}
