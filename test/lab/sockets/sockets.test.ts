import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import { constants } from 'node:os';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { between, nothing } from './support.ts';

const errorOf = async (socket: net.Socket): Promise<object> => {
  const [error] = await once(socket, 'error');
  return { ...error, message: error.message };
};

describe('TCP between workers', () => {
  it('one side can write after the other has ended', async () => {
    const serve = (socket: net.Socket) =>
      socket.resume().on('end', () => socket.end(`got ${socket.bytesRead}`));
    const server = () => net.createServer({ allowHalfOpen: true }, serve).listen(7000);
    expect(await between(server, () => text(net.connect(7000, 'w1').end('abc')))).toBe('got 3');
  });

  it('a large write waits until the peer reads', async () => {
    const server = () =>
      net.createServer((socket) => sleep(5000).then(() => socket.pipe(socket))).listen(7000);
    const result = await between(server, async () => {
      const [socket, fromMs] = [net.connect(7000, 'w1.test'), Date.now()];
      const sent = new Promise((resolve) =>
        socket.end(Buffer.alloc(2e6), () => resolve(Date.now() - fromMs >= 5000)),
      );
      return [(await buffer(socket)).length, await sent];
    });
    expect(result).toEqual([2e6, true]);
  });

  it("errors have Node's fields", async () => {
    let inUse: unknown;
    const server = () => {
      net.createServer((socket) => socket.once('data', () => socket.resetAndDestroy())).listen(7000);
      net
        .createServer()
        .listen(7000)
        .on('error', (error) => (inUse = error));
    };
    const result = await between(server, async () => [
      await errorOf(net.connect(7001, 'w1')),
      await errorOf(net.connect(7000, 'w1').end('a')),
    ]);
    const { ECONNREFUSED, ECONNRESET } = constants.errno;
    const at = { address: '198.18.0.2', port: 7001, message: 'connect ECONNREFUSED 198.18.0.2:7001' };
    expect(result).toEqual([
      { code: 'ECONNREFUSED', errno: -ECONNREFUSED, syscall: 'connect', ...at },
      { code: 'ECONNRESET', errno: -ECONNRESET, syscall: 'read', message: 'read ECONNRESET' },
    ]);
    expect(inUse).toMatchObject({ code: 'EADDRINUSE', syscall: 'listen', port: 7000 });
  });

  it('a server can connect to the address from which a connection came', async () => {
    const callBack = (socket: net.Socket) => net.connect(7001, socket.remoteAddress).end('back');
    const result = await between(
      () => net.createServer(callBack).listen(7000),
      async () => {
        net.connect(7000, 'w1');
        const [socket] = await once(net.createServer().listen(7001), 'connection');
        return text(socket);
      },
    );
    expect(result).toBe('back');
  });
});

describe('HTTP between workers', () => {
  it('fetch gets a large body, and the simulated date', async () => {
    const server = () =>
      http
        .createServer(async (request, response) => response.end((await text(request)).repeat(1e6)))
        .listen(80);
    const result = await between(server, async () => {
      const response = await fetch('http://w1.test/', { method: 'POST', body: 'a' });
      return [response.headers.get('date'), (await response.text()).length];
    });
    expect(result).toEqual(['Thu, 01 Jan 2026 00:00:00 GMT', 1e6]);
  });

  it('fetch fails as the real one does', async () => {
    const cutShort: http.RequestListener = ({ url, socket }, response) =>
      url === '/cut' && response.write('a', () => socket.destroy());
    const describeError = ({ name, message, cause }: Error) => [name, message, Object(cause).code];
    const result = await between(
      () => http.createServer(cutShort).listen(80),
      async () => [
        await fetch('http://w1.test:81').catch(describeError),
        await (await fetch('http://w1.test/cut')).text().catch(describeError),
        await fetch('http://w1.test', { signal: AbortSignal.timeout(1000) }).catch(({ name }) => name),
      ],
    );
    expect(result).toEqual([
      ['TypeError', 'fetch failed', 'ECONNREFUSED'],
      ['TypeError', 'terminated', 'ECONNRESET'],
      'TimeoutError',
    ]);
  });

  it('HTTPS reaches a server without a certificate, and any other host is the option `fetch`', async () => {
    const get = async (url: string) => text((await once(https.get(url), 'response'))[0]);
    const server = () => https.createServer((request, response) => response.end(request.url)).listen(443);
    const result = await between(server, async () => [
      await get('https://w1.test/a'),
      await get('https://pay.test/b'),
    ]);
    expect(result).toEqual(['/a', '{"url":"https://pay.test/b","body":""}']);
  });

  it.each([
    ['unfinished headers', 'GET / HTTP/1.1\r\n', 408, 3],
    ['an unfinished body', 'POST / HTTP/1.1\r\nHost: w1\r\nContent-Length: 9\r\n\r\na', 408, 6],
    ['a slow answer', 'GET / HTTP/1.1\r\nHost: w1\r\nConnection: close\r\n\r\n', 200, 20],
  ])("a server's timeouts judge %s in simulated time", async (_name, request, status, seconds) => {
    const limits = { headersTimeout: 2500, requestTimeout: 5500, connectionsCheckingInterval: 1000 };
    const server = () =>
      http.createServer(limits, (_request, response) => sleep(20_000).then(() => response.end())).listen(80);
    const result = await between(server, async () => {
      const [socket, fromMs] = [net.connect(80, 'w1'), Date.now()];
      socket.write(request);
      return [(await text(socket)).slice(9, 12), Math.round((Date.now() - fromMs) / 1000)];
    });
    expect(result).toEqual([String(status), seconds]);
  });

  it('an agent keeps a connection alive until its idle timer fires, and keeps nothing after the run', async () => {
    const agent = new http.Agent({ keepAlive: true });
    const portOf = async () => text((await once(http.get('http://w1.test', { agent }), 'response'))[0]);
    const server = () =>
      http.createServer(({ socket }, response) => response.end(`${socket.remotePort}`)).listen(80);
    const ports = await between(server, async () => [
      await portOf(),
      await sleep(10).then(portOf),
      await sleep(9000).then(portOf),
    ]);
    const [first, second, third] = ports as string[];
    expect([second === first, third === first]).toEqual([true, false]);
    await between(server, () => sleep(99_000).then(portOf));
    expect([{ ...agent.freeSockets }, Reflect.get(agent, 'totalSocketCount')]).toEqual([{}, 0]);
  });

  it('a worker reaches its own port as localhost', async () => {
    const result = await between(nothing, async () => {
      const server = http.createServer((_request, response) => response.end('own')).listen(0);
      return (await fetch(`http://localhost:${Object(server.address()).port}`)).text();
    });
    expect(result).toBe('own');
  });
});
