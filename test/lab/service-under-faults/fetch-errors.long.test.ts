import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it, onTestFinished } from 'vitest';
import { ROUND } from './small-runs.ts';

const PART_OF_RESPONSE = 'HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\nabc';

/** Returns what a program can tell about the end of a request. The system's own messages name an address. */
async function outcomeOf(request: Promise<Response>, onHeaders = () => {}): Promise<string> {
  let status = 'no status';
  try {
    const response = await request;
    status = `status ${response.status}`;
    onHeaders();
    await response.text();
    return 'ok';
  } catch (error) {
    const { name, message, cause } = Object(error);
    const text = cause.code.startsWith('UND_') ? cause.message.replace(/ \(.*/, '') : '';
    return `${status}, ${name}: ${message}, ${cause.name} ${cause.code} ${text}`;
  }
}

async function onRealSocket(
  serve: ((socket: Socket) => void) | null,
  { scheme = 'http', resets = false } = {},
) {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}).once('data', () => serve?.(socket)));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  if (serve === null) server.close();
  // Node.js exposes undici's `Agent` only as the class of its default dispatcher, which the first `fetch` creates.
  await fetch('data:,');
  const Agent = Object(globalThis)[Symbol.for('undici.globalDispatcher.2')].constructor;
  const dispatcher = new Agent({ headersTimeout: 2000, bodyTimeout: 2000, connect: { timeout: 2000 } });
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return outcomeOf(
    fetch(`${scheme}://127.0.0.1:${port}`, { dispatcher }),
    () => resets && sockets[0]?.resetAndDestroy(),
  );
}

it('the simulated fetch fails in the same ways as one on a real socket', async () => {
  const real = await Promise.all([
    onRealSocket(null),
    onRealSocket(() => {}, { scheme: 'https' }),
    onRealSocket(() => {}),
    onRealSocket((socket) => socket.end()),
    onRealSocket((socket) => socket.resetAndDestroy()),
    onRealSocket((socket) => socket.write(PART_OF_RESPONSE)),
    onRealSocket((socket) => socket.end(PART_OF_RESPONSE)),
    onRealSocket((socket) => socket.write(PART_OF_RESPONSE), { resets: true }),
  ]);
  const simulated = new Set<string>();
  await serviceUnderFaults({
    ...ROUND,
    rounds: 8,
    faults: ['outage', 'lost-answer'],
    fetch: () => new Response('0123456789'),
    app: async () => void simulated.add(await outcomeOf(fetch('https://pay.test'))),
  });
  expect(new Set(real).size).toBe(8);
  expect([...simulated].sort()).toEqual(['ok', ...real].sort());
});

const chargesAgain = (isRetried: (code: string) => boolean) => ({
  ...ROUND,
  faults: ['lost-answer', 'error-response', 'outage'] as const,
  world: () => ({ payments: 0 }),
  fetch: (_request: Request, world: { payments: number }) => Response.json(++world.payments),
  app: () =>
    fetch('https://pay.test')
      .then((response) => response.text())
      .catch((error) =>
        isRetried(`${error.message} ${error.cause.code}`) ? fetch('https://pay.test') : Promise.reject(error),
      ),
  check: (_cluster: unknown, { payments }: { payments: number }) => payments <= 1,
});

it('a charge that is repeated only when its body was lost is found', async () => {
  await expect(serviceUnderFaults(chargesAgain((error) => error.startsWith('terminated')))).rejects.toThrow(
    'n1 lost the body of the response',
  );
});

it('an application that lets every error of fetch through is restarted, and is not blamed', async () => {
  const { coverage } = await serviceUnderFaults({ ...chargesAgain(() => false), check() {} });
  expect(coverage).toBe(1);
});
