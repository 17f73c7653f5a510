import { type EventStreamOptions, EventWriter } from './event-writer.ts';
import { logEnd, loggedResultError, QueryResults, type WatchableQuery } from './query-results.ts';
import { assertNodeResponse, type NodeResponse, responseOf, send } from './responses.ts';

type InputOf<Query extends WatchableQuery> = Parameters<Query['watch']>[0];

type StreamArguments<Input> = undefined extends Input
  ? [input?: Input, options?: EventStreamOptions]
  : [input: Input, options?: EventStreamOptions];

/**
 * Resolves with a response that has a server-sent event for each result of one query, as JSON. `liveValue` of `kontiki/browser`
 * reads it. The watch ends when the browser leaves. See docs/reference/web.md#one-value.
 *
 * ```ts
 * export const GET = async () => eventStream((await getCounter()).total);
 * ```
 *
 * @throws What the watch throws before its first value, such as CommandRefused, so that the route can choose the status.
 * @throws TypeError if JSON would lose or refuse a part of the first value.
 */
export async function eventStream<Query extends WatchableQuery>(
  query: Query,
  ...[input, options]: StreamArguments<InputOf<Query>>
): Promise<Response> {
  const writer = new EventWriter(options);
  await open(writer, query, input);
  return responseOf(writer);
}

/**
 * Like `eventStream`, for a response of `node:http`, `node:http2` or Express. It resolves when the stream has ended, and rejects
 * only before it has written anything.
 */
export async function sendEventStream<Query extends WatchableQuery>(
  response: NodeResponse,
  query: Query,
  ...[input, options]: StreamArguments<InputOf<Query>>
): Promise<void> {
  assertNodeResponse(response);
  const writer = new EventWriter(options);
  await send(response, writer, () => open(writer, query, input));
}

/** Resolves once the first event is ready, or the stream has ended. */
async function open(writer: EventWriter, query: WatchableQuery, input: unknown): Promise<void> {
  try {
    const results = new QueryResults(writer, query, input);
    const first = await results.next();
    if (first === null || writer.ended.aborted) return writer.end();
    const data = results.serialize(first);
    if (data instanceof Error) throw data;
    writer.open({ data });
    void follow(writer, results);
  } catch (error) {
    writer.end();
    throw loggedResultError(writer, error) ?? error;
  }
}

/** The loop does not wait for the reader, so that a failure of the watch ends the stream at once. */
async function follow(writer: EventWriter, results: QueryResults): Promise<void> {
  try {
    for (;;) {
      const next = await results.next();
      if (next === null || writer.ended.aborted) break;
      writer.put(0, () => {
        const data = results.serialize(next);
        return data instanceof Error ? null : { data };
      });
    }
  } catch (error) {
    logEnd(writer, 'an event stream', error);
  }
  writer.end();
}
