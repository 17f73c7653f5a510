// Runs one server. Without settings it is a cluster of one member, for development. In production, the variables
// KONTIKI_ENDPOINTS, KONTIKI_ID, KONTIKI_DIRECTORY and KONTIKI_SECRET place it in a cluster.
import { createServer, type IncomingMessage, STATUS_CODES } from 'node:http';
import { extname } from 'node:path';
import { text } from 'node:stream/consumers';
import { CommandFailed, CommandRefused, KontikiError, type Task } from 'kontiki';
import { type Health, start } from 'kontiki/service';
import { sendLiveEndpoint } from 'kontiki/web';
import { type Email, hotel } from './hotel.ts';
import { liveValueScript, page } from './page.ts';
import { closeOnSignals } from './shutdown.ts';

const { HOST = '127.0.0.1', PORT = '8001' } = process.env;
const BODY_BYTES_MAX = 10_000;

// The replica runs in a worker thread, which loads hotel.ts under `npm run dev`, and otherwise the compiled hotel.js. This waits
// until the cluster can serve calls.
const cluster = await start({ module: new URL(`hotel${extname(import.meta.url)}`, import.meta.url) });
// This server has no logins. Once it has, also bind for each request, with `hotel.bind(cluster.machine(), { user })`. Handlers
// must take the user from `meta.user`, and never from their input, which comes from the request.
const desk = hotel.bind(cluster.machine());
const stopping = new AbortController();

// Every server works on the queue. An email is retried if this throws or the server dies, so it is sent at least once.
async function sendEmail({ id, payload }: Task<Email>): Promise<void> {
  // Call your provider here, with the task's `id` as an idempotency key. Pass its `signal` too, because a shutdown waits for this function.
  console.log(`email ${id}: ${JSON.stringify(payload)}`);
}
desk.mail
  .work(sendEmail, { concurrency: 4, signal: stopping.signal })
  .catch((error) => console.error(`the worker has stopped: ${error}`));

/** Returns the result of a request, or undefined if it has no route. */
async function answer(request: IncomingMessage, path: string): Promise<object | undefined> {
  const [, id] = /^\/bookings\/(\d+)/.exec(path) ?? [];
  // A client that repeats a request with the same key, on any server, gets the first outcome. Keys belong to the bound user, so
  // without one all clients share them, and must choose random ones.
  const options = { idempotencyKey: request.headersDistinct['idempotency-key']?.[0] };
  switch (`${request.method} ${path.replace(/\d+/, ':id')}`) {
    case 'POST /bookings':
      return desk.hold(await bodyOf(request), options);
    case 'POST /bookings/:id/confirm':
      return desk.confirm(Number(id), options);
    case 'DELETE /bookings/:id':
      return desk.cancel(Number(id), options);
    case 'GET /bookings/:id':
      return desk.booking(Number(id));
    case 'GET /totals':
      return desk.totals();
    default:
      return undefined;
  }
}

/** The result is unchecked, and the command's schema checks it. */
async function bodyOf(request: IncomingMessage) {
  const isSmall = Number(request.headers['content-length']) <= BODY_BYTES_MAX;
  const invalid = (message: string) => new CommandRefused(message, { reason: 'invalid-input' });
  if (!isSmall) throw invalid(`expected a content-length of at most ${BODY_BYTES_MAX}`);
  try {
    return JSON.parse(await text(request));
  } catch {
    throw invalid('expected JSON');
  }
}

function statusOf(error: unknown): number {
  if (error instanceof CommandRefused) {
    const { reason } = Object(error.details);
    if (reason === 'invalid-input' || reason === 'invalid-value') return 400;
    return reason === 'not-found' ? 404 : 409;
  }
  // The handler has a bug, and was undone. After the fix, the same request can succeed.
  if (error instanceof CommandFailed && error.reason === 'handler-failed') return 500;
  // The command may have been applied. The client should repeat the request with the same idempotency key.
  return error instanceof KontikiError ? 503 : 500;
}

const server = createServer(async (request, response) => {
  const send = (status: number, body: object): void => {
    response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
  };
  // Only a refusal is written for the caller. Any other text can have paths, addresses or data, so it goes to the log.
  const fail = (status: number, cause: unknown): void => {
    console.error(`a request has failed: ${cause}`);
    send(status, { error: STATUS_CODES[status] });
  };
  const sendHealth = ({ ok, status, reason }: Health): void => (ok ? send(status, {}) : fail(status, reason));
  const [path = ''] = (request.url ?? '').split('?');
  try {
    if (path === '/ready') return sendHealth(await cluster.readiness());
    if (path === '/live') return sendHealth(await cluster.liveness());
    if (path === '/') return void response.writeHead(200, { 'content-type': 'text/html' }).end(page);
    if (path === '/live-value.js')
      return void response.writeHead(200, { 'content-type': 'text/javascript' }).end(liveValueScript);
    // The page can watch only these values, and all browsers share one run of each query. An open stream would keep the server
    // from closing, so the signal ends it.
    if (path === '/values')
      return await sendLiveEndpoint(response, { latest: () => [desk.latest] }, { signal: stopping.signal });
    const result = await answer(request, path);
    send(result === undefined ? 404 : 200, result ?? { error: 'no such route' });
  } catch (error) {
    if (error instanceof CommandRefused) send(statusOf(error), { error: error.message });
    else fail(statusOf(error), error);
  }
});
server.listen(Number(PORT), HOST, () => console.log(`http://${HOST}:${PORT}`));

// To shut down, the requests and the emails in progress get a few seconds at the same time, so the server stops within Docker's ten.
// `close` then transfers leadership.
closeOnSignals(server, () => stopping.abort());
server.on('close', () => cluster.close());
