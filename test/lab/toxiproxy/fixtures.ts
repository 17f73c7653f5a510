import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { Toxiproxy } from '../../../lab/worlds/toxiproxy/server.ts';

/** The response to a raw HTTP request. */
export interface HttpResult {
  readonly status: number;
  readonly type: string | null;
  readonly text: string;
  readonly headers: Headers;
}

/** Starts a Toxiproxy server, and returns it with a function that sends raw HTTP requests to its API. */
export async function startToxiproxy(random?: () => number) {
  const toxiproxy = await Toxiproxy.start({ port: 0, ...(random === undefined ? {} : { random }) });
  onTestFinished(() => toxiproxy.close());
  const request = async (
    method: string,
    path: string,
    body?: unknown,
    agent = 'test',
  ): Promise<HttpResult> => {
    const response = await fetch(toxiproxy.url + path, {
      method,
      redirect: 'manual',
      headers: { 'user-agent': agent },
      ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    });
    const { status, headers } = response;
    return { status, type: headers.get('content-type'), text: await response.text(), headers };
  };
  return { toxiproxy, ask: request };
}

/** Starts a loopback server that passes each connection to `onSocket`. */
export async function upstream(
  onSocket: (socket: Socket) => void,
): Promise<{ address: string; server: Server }> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => {});
    onSocket(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}

export const echo = (socket: Socket): void => {
  socket.on('data', (data) => socket.write(data));
};

/** A TCP client that records the data that it receives and how its connection ends. */
export class TestClient {
  readonly socket: Socket;
  readonly chunks: { readonly size: number; readonly atMs: number }[] = [];
  text = '';
  /** Resolves when the connection closes. `how` is `end` for a normal close, or else the error code. */
  readonly ended: Promise<{ readonly how: string; readonly atMs: number }>;
  #wake: () => void = () => {};

  constructor(address: string) {
    const [host, port] = [address.slice(0, address.lastIndexOf(':')), Number(address.split(':').at(-1))];
    this.socket = connect({ host, port });
    onTestFinished(() => {
      this.socket.destroy();
    });
    this.socket.on('data', (data) => {
      this.chunks.push({ size: data.length, atMs: performance.now() });
      this.text += data.toString('latin1');
      this.#wake();
    });
    let error: string | null = null;
    this.socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      error = code ?? 'unknown';
    });
    this.ended = new Promise((resolve) => {
      this.socket.on('close', () => resolve({ how: error ?? 'end', atMs: performance.now() }));
    });
  }

  /**
   * Sends `text` and waits until `untilBytes` bytes have been received in total. Returns the time of sending.
   */
  async exchange(text: string, untilBytes = this.text.length + text.length): Promise<number> {
    const atMs = performance.now();
    this.socket.write(text);
    await this.received(untilBytes);
    return atMs;
  }

  async received(bytes: number): Promise<void> {
    while (this.text.length < bytes) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

/** Starts an upstream server and a proxy named `p` in front of it. Returns the proxy's address. */
export async function createProxy(
  request: Awaited<ReturnType<typeof startToxiproxy>>['ask'],
  onSocket: (socket: Socket) => void = echo,
  fields: object = {},
): Promise<string> {
  const { address } = await upstream(onSocket);
  const created = await request('POST', '/proxies', {
    name: 'p',
    listen: '127.0.0.1:0',
    upstream: address,
    ...fields,
  });
  return JSON.parse(created.text).listen;
}
