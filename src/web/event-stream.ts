import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { type EventStreamOptions, QueryEvents, type WatchableQuery } from './query-events.ts';

type InputOf<Query extends WatchableQuery> = Parameters<Query['watch']>[0];

type StreamArguments<Input> = undefined extends Input
  ? [input?: Input, options?: EventStreamOptions]
  : [input: Input, options?: EventStreamOptions];

const HEADERS = {
  'content-type': 'text/event-stream',
  // Compression would hold events back, and so would the buffer of nginx.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
};
/** A server that stops would wait for the idle connection of a stream that has ended. HTTP/2 forbids this header. */
const HTTP1_HEADERS = { ...HEADERS, connection: 'close' };

/**
 * Resolves with a response that has a server-sent event for each result of a query, as JSON. `liveValue` of `kontiki/browser`
 * reads it. The watch ends when the browser leaves. See docs/reference/web.md#streams.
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
  const events = new QueryEvents(query, input, options);
  await events.open();
  let isCancelled = false;
  const body = new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const chunk = await events.read();
        if (isCancelled) return;
        if (chunk === null) controller.close();
        else controller.enqueue(chunk);
      },
      cancel() {
        isCancelled = true;
        events.end();
      },
    },
    { highWaterMark: 0 },
  );
  return new Response(body, { headers: HTTP1_HEADERS });
}

/**
 * Like `eventStream`, for a response of `node:http` or Express, or Fastify's `reply.raw`. It resolves when the stream has ended,
 * and rejects only before it has written anything.
 */
export async function sendEventStream<Query extends WatchableQuery>(
  response: ServerResponse,
  query: Query,
  ...[input, options]: StreamArguments<InputOf<Query>>
): Promise<void> {
  if (typeof response?.writeHead !== 'function')
    throw new TypeError('expected a response of `node:http` first. In Fastify, that is `reply.raw`');
  const events = new QueryEvents(query, input, options);
  const end = (): void => events.end();
  response.on('close', end);
  try {
    // The browser may have left while the route was waiting, for example to check a login. In `node:http2`, only the stream shows that.
    if (response.destroyed || Object(response).stream?.destroyed) end();
    await events.open();
    response.writeHead(200, response.req.httpVersionMajor < 2 ? HTTP1_HEADERS : HEADERS);
    if (response.req.method !== 'HEAD') await copy(events, response);
  } finally {
    end();
    response.off('close', end);
  }
  // `end` would wait for a browser that does not read, and the server could not stop.
  const isStalled = response.writableNeedDrain;
  response.end();
  if (isStalled) response.destroy();
}

async function copy(events: QueryEvents, response: ServerResponse): Promise<void> {
  for (let chunk = await events.read(); chunk !== null; chunk = await events.read()) {
    // Writing to a response that the application has ended would emit an uncaught error.
    if (response.writableEnded) return;
    if (!response.write(chunk)) await once(response, 'drain', { signal: events.ended }).catch(() => {});
  }
}
