// Each test shows that this version of Node.js has a private member on which simulated sockets rely, with the meaning that they assume.
import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import { Patches } from '../../../lab/user-tests/sandbox/patches.ts';
import * as privates from '../../../lab/user-tests/sandbox/sockets/private-members.ts';
import { between, failureOf, nothing } from './support.ts';

const newHandle = () => ({
  reading: false,
  bytesRead: 3,
  bytesWritten: 0,
  readStart: vi.fn(() => 0),
  readStop: () => 0,
  shutdown: vi.fn(() => 1),
  close: vi.fn((done = nothing) => process.nextTick(done)),
  getpeername: (out: object) => Object.assign(out, { port: 7 }) && 0,
  getsockname: (out: object) => Object.assign(out, { port: 8 }) && 0,
  getAsyncId: () => 0,
});
const newServerHandle = () => ({
  listen: () => 0,
  close: nothing,
  getsockname: () => 0,
  ref: nothing,
  unref: nothing,
});

function connected(): [net.Socket, ReturnType<typeof newHandle>] {
  const [socket, handle] = [new net.Socket(), newHandle()];
  privates.beginConnecting(socket, handle);
  return [Object.assign(socket, { connecting: false }), handle];
}

/** Returns the stacks at which `work` has made async resources of a type, with those resources. */
function resourcesOf(wanted: string, work: () => void): [stack: string, resource: object][] {
  const found: [string, object][] = [];
  const init = (_id: number, type: string, _trigger: number, resource: object) =>
    void (type === wanted && found.push([String(new Error().stack), resource]));
  const hook = createHook({ init }).enable();
  work();
  hook.disable();
  return found;
}

const silentStream = (): Duplex => new Duplex({ read: nothing, write: (_chunk, _encoding, done) => done() });

it('_normalizeArgs', () => {
  expect(privates.normalizeArguments([80, 'w1', nothing]).slice()).toEqual([
    { port: 80, host: 'w1' },
    nothing,
  ]);
});

it("a socket's _handle", async () => {
  const [socket, handle] = connected();
  expect([privates.handleOf(socket), socket.remotePort, socket.localPort, socket.bytesRead]).toEqual([
    handle,
    7,
    8,
    3,
  ]);
  await once(socket.resume().end(), 'finish');
  await once(socket.destroy(), 'close');
  for (const method of [handle.readStart, handle.shutdown, handle.close])
    expect(method).toHaveBeenCalledOnce();
});

it('_undestroy', async () => {
  const socket = new net.Socket().destroy();
  await once(socket, 'close');
  privates.beginConnecting(socket, newHandle());
  expect([socket.destroyed, socket.writable]).toEqual([false, true]);
});

it('_writeGeneric', () => {
  const [patches, written, [socket]] = [new Patches(() => true), [] as string[], connected()];
  const write = (bytes: Buffer, done: () => void) => void (written.push(String(bytes)) && done());
  privates.interceptWrites(patches, (handle) =>
    handle === privates.handleOf(socket) ? { write } : undefined,
  );
  socket.write('61', 'hex');
  socket.cork();
  socket.write('b');
  socket.write(Buffer.from('c'));
  socket.uncork();
  patches.restore();
  expect(written).toEqual(['a', 'bc']);
});

it("_listen2, and a server's _handle with onconnection", async () => {
  const [server, handle, accepted] = [net.createServer(), newServerHandle(), newHandle()];
  privates.beginListening(server, handle, 80);
  await once(server, 'listening');
  const connection = once(server, 'connection');
  privates.acceptOn(handle, accepted);
  expect(privates.handleOf((await connection)[0])).toBe(accepted);
});

it('_agentKey and totalSocketCount', () => {
  const createConnection = vi.fn((_options: object) => silentStream());
  const agent = Object.assign(new http.Agent(), { createConnection });
  http.get({ host: 'w1.test', agent });
  expect(privates.isOfAgent(createConnection.mock.calls[0]?.[0] as object)).toBe(true);
  privates.uncountSockets(agent, 1);
  expect(Reflect.get(agent, 'totalSocketCount')).toBe(0);
});

it('parser.onIncoming', async () => {
  const [server, socket, listener] = [http.createServer(), silentStream(), vi.fn()];
  server.emit('connection', socket);
  privates.onRequestHeaders(socket as net.Socket, listener);
  socket.push('GET / HTTP/1.1\r\nHost: w1\r\n\r\n');
  const [request] = await once(server, 'request');
  expect(listener).toHaveBeenCalledExactlyOnceWith(request);
});

it('_header', async () => {
  const edit = (_request: unknown, response: http.ServerResponse) => {
    privates.editHead(response.writeHead(200), (head) => head.replace('200', '201'));
    response.end();
  };
  const answer = await between(
    () => http.createServer(edit).listen(80),
    () => text(net.connect(80, 'w1').end('GET / HTTP/1.0\r\n\r\n')),
  );
  expect(answer).toMatch(/^HTTP\/1.1 201/);
});

it('setupConnectionsTracking', () => {
  const server = http.createServer();
  const timers = resourcesOf('Timeout', () => server.emit('listening'));
  server.close();
  expect(timers.map(([stack]) => privates.isTimeoutCheck(stack))).toEqual([true]);
});

it('freeParser', () => {
  const [server, sockets] = [http.createServer(), [silentStream(), silentStream()]];
  http.setMaxIdleHTTPParsers(1);
  for (const socket of sockets) server.emit('connection', socket);
  const immediates = resourcesOf('Immediate', () => sockets.map((socket) => socket.emit('close')));
  http.setMaxIdleHTTPParsers(1000);
  expect(immediates.some(([stack]) => privates.isParserCleanup(stack))).toBe(true);
});

it('a missing member stops the test, and is named', async () => {
  const original = Reflect.get(net.Server.prototype, '_listen2');
  Reflect.deleteProperty(net.Server.prototype, '_listen2');
  const error = await failureOf(between(() => net.createServer().listen(80), nothing)).finally(() =>
    Reflect.set(net.Server.prototype, '_listen2', original),
  );
  expect(error.message).toContain(`Node.js ${process.version} lacks the private member \`_listen2\``);
});
