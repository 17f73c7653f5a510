import { isUtf8 } from 'node:buffer';
import type { IncomingMessage, ServerResponse } from 'node:http';

/**
 * An invalid HTTP request. The message describes what was expected, and `status` is the HTTP status to send.
 */
export class BadRequest extends Error {
  readonly status: number;
  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Reads the request body as UTF-8.
 *
 * @throws BadRequest with status 413 if the body is longer than `bytesMax`, or 400 if it is not UTF-8.
 */
export async function readBody(request: IncomingMessage, bytesMax: number): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > bytesMax)
      throw new BadRequest(413, `the request body exceeds the limit of ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  const body = Buffer.concat(chunks);
  if (!isUtf8(body)) throw new BadRequest(400, 'the request body is not UTF-8 text');
  return body.toString('utf8');
}

/**
 * Decodes one percent-encoded segment of a URL path.
 *
 * @throws BadRequest if the encoding is invalid.
 */
export function decodePathSegment(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new BadRequest(400, `${JSON.stringify(text)} is not percent-encoded UTF-8`);
  }
}

export function sendJson(response: ServerResponse, status: number, value: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(value)}\n`);
}

export function sendMethodNotAllowed(
  response: ServerResponse,
  method: string | undefined,
  allowed: string,
): void {
  response.setHeader('allow', allowed);
  sendJson(response, 405, { error: `method ${method} is not allowed; use ${allowed}` });
}
