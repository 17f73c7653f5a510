// Sends an event stream as a standard `Response`, or to a response of Node.js.
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import type { EventWriter } from './event-writer.ts';

export type NodeResponse = ServerResponse | Http2ServerResponse;

const HEADERS = {
  'content-type': 'text/event-stream',
  // Compression would hold events back, and so would the buffer of nginx.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
};
/** A server that stops would wait for the idle connection of a stream that has ended. HTTP/2 forbids this header. */
const HTTP1_HEADERS = { ...HEADERS, connection: 'close' };

/** @param writer - Null for the answer to HEAD. */
export function responseOf(writer: EventWriter | null): Response {
  return new Response(writer && bodyOf(writer), { headers: HTTP1_HEADERS });
}

function bodyOf(writer: EventWriter): ReadableStream<Uint8Array> {
  let isCancelled = false;
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        const chunk = await writer.read();
        if (isCancelled) return;
        if (chunk === null) controller.close();
        else controller.enqueue(chunk);
      },
      cancel() {
        isCancelled = true;
        writer.end();
      },
    },
    { highWaterMark: 0 },
  );
}

export function assertNodeResponse(response: NodeResponse): void {
  if (typeof response?.writeHead !== 'function')
    throw new TypeError(
      'expected a response of `node:http` first. In Fastify, return the result of `liveEndpoint` or `eventStream`',
    );
}

/**
 * Resolves when the stream has ended.
 *
 * @param open - Opens the writer. If it throws, nothing has been written.
 */
export async function send(given: NodeResponse, writer: EventWriter, open: () => unknown): Promise<void> {
  // The compiler cannot call the overloads of a union, and the methods used here are the same.
  const response = given as ServerResponse;
  const end = (): void => writer.end();
  let isStalled = false;
  response.on('close', end);
  try {
    // The browser may have left while the route was waiting, for example to check a login. In `node:http2`, only the stream shows that.
    if (response.destroyed || Object(response).stream?.destroyed) end();
    await open();
    response.writeHead(200, response.req.httpVersionMajor < 2 ? HTTP1_HEADERS : HEADERS);
    if (response.req.method !== 'HEAD') isStalled = await copy(writer, response);
  } finally {
    end();
    response.off('close', end);
  }
  response.end();
  // `end` would wait for a browser that does not read, and the server could not stop.
  if (isStalled) response.destroy();
}

/** Returns true if the stream has ended while the response was waiting for the browser. */
async function copy(writer: EventWriter, response: ServerResponse): Promise<boolean> {
  for (let chunk = await writer.read(); chunk !== null; chunk = await writer.read()) {
    // Writing to a response that the application has ended would emit an uncaught error.
    if (response.writableEnded) break;
    if (response.write(chunk)) continue;
    if ((await once(response, 'drain', { signal: writer.ended }).catch(() => null)) === null) return true;
  }
  return false;
}
