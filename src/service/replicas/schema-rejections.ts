import { AsyncLocalStorage } from 'node:async_hooks';
import { log, type PlainLogger } from '../../common/plain-logger.ts';
import type { InputChecks } from '../../definition/replica/handlers/input-checks.ts';
import { asError } from '../../platform/thrown-value.ts';

/**
 * Keeps a rejection that a schema leaves unhandled from ending the member's worker, and logs it instead. zod before 4.7.4 first
 * tries an asynchronous check synchronously, and drops that promise. The caller repeats its call on the next leader, so one call
 * would end the majority. Call this only on a thread of Kontiki's own.
 *
 * A listener would take over all rejections of the thread. This replaces `emit`, so that Node treats every other one as before.
 *
 * @returns The `surround` for the schemas of the member's definition.
 */
export function containSchemaRejections(logger: PlainLogger): InputChecks['surround'] {
  const running = new AsyncLocalStorage<string>();
  const emit = process.emit.bind(process) as (event: string, ...values: unknown[]) => boolean;
  Reflect.set(process, 'emit', (event: string, ...values: unknown[]): boolean => {
    // Node emits this event in the async context in which the promise was rejected.
    const schema = event === 'unhandledRejection' ? running.getStore() : undefined;
    if (schema === undefined) return emit(event, ...values);
    const text = `the schema of ${schema} left a rejection unhandled. Await every promise in it, and use zod 4.7.4 or later`;
    log(logger, 'error', { schema, err: asError(values[0]) }, text);
    return true;
  });
  return (name, _input, validate) => running.run(name, validate);
}
