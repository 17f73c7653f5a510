import type { Parent } from '../../../platform/processes.ts';
import { nodeClock } from '../../../platform/system/node-clock.ts';
import type { SqlitePlatform } from '../../adapter/state-machine.ts';
import type { Connect } from '../../base/driver.ts';
import { CONCURRENT, packError, type Reply, type Request } from './messages.ts';
import { Writer, type WriterSettings } from './writer.ts';

/** After an error in one of these, the database lacks an entry. A later commit would store a position beyond it. */
const ESSENTIAL = new Set<string>([
  'run',
  'stage',
  'commit',
  'abandon',
  'store',
  'activate',
  'onActivated',
  'migrateTo',
] satisfies (keyof Writer)[]);

/**
 * The program of a writer. It runs the calls in order, and sends each reply before it begins the next call. So if the
 * process dies, the replica knows which call it was running.
 */
export function serveWriter(
  parent: Parent,
  load: (driver: string) => Connect,
  platform: SqlitePlatform,
): void {
  let writer: Writer;
  let failure: { readonly error: unknown } | null = null;
  let lastRequest: Promise<unknown> = Promise.resolve();
  let latest: Request | undefined;
  const reply = (...message: Reply): Promise<void> => parent.send(message);
  const explain = async (error: unknown, method: string): Promise<unknown> => {
    const isFirstFailure = failure === null && ESSENTIAL.has(method);
    if (isFirstFailure) failure = { error };
    const cause = (await writer.quotaBehind(error)) ?? error;
    if (isFirstFailure) failure = { error: cause };
    return cause;
  };
  const serve = async (request: Request): Promise<void> => {
    const [id, method, parameters, repeatedIndex] = request;
    try {
      if (failure !== null && method !== 'close') throw failure.error;
      const isStored = repeatedIndex !== undefined && repeatedIndex <= writer.storedIndex();
      const isOver = method === 'serveDirect' && request !== latest;
      const result =
        isStored || isOver ? undefined : await Reflect.get(writer, method).apply(writer, parameters);
      if (id !== 0) await reply('result', id, result);
    } catch (error) {
      await reply('error', id, packError(await explain(error, method)));
    }
  };
  parent.listen((requests: readonly Request[]) => {
    for (const request of requests) {
      const [, method, [first]] = request;
      if (method === 'start') {
        const settings = first as WriterSettings;
        const stop = (error: unknown): void => void reply('error', 0, packError(error));
        writer = new Writer(settings, {
          ...platform,
          clock: platform.clock ?? nodeClock(),
          connect: load(settings.driver),
          limited: parent.limited,
          acceptDirect: parent.acceptDirect,
          stop,
          reportVacuum: (event) => reply('vacuum', 0, event),
        });
        continue;
      }
      // No call waits for direct steps, other than for one that is running.
      latest = request;
      writer.endDirect();
      lastRequest = lastRequest.then(() => (CONCURRENT.has(method) ? void serve(request) : serve(request)));
    }
  });
}
