// Users' code gets Node's own `net.Socket` and `net.Server`, and therefore its HTTP code too. Only their native handles are replaced.
import { AsyncLocalStorage } from 'node:async_hooks';
import dns from 'node:dns';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import os from 'node:os';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { refuse } from '../application/refusal.ts';
import { currentThread, noteSimulatedWait } from '../application/threads.ts';
import { currentEnvironment } from '../environment.ts';
import type { Call, Patches } from '../patches.ts';
import { describeAddress, Handle, setIdleTimeout } from './handle.ts';
import { originOf, simulateHttp } from './http.ts';
import {
  acceptOn,
  beginConnecting,
  beginListening,
  handleOf,
  interceptWrites,
  isOfAgent,
  normalizeArguments,
  type ServerHandle,
} from './private-members.ts';
import { RequestTimeouts } from './request-timeouts.ts';
import { type Connection, type HttpUse, machineNamed, type Owner, socketRoutes } from './route.ts';
import { systemError } from './system-error.ts';
import { simulateTls, skipHandshake } from './tls.ts';
import { refuseUndici } from './undici.ts';

const USE_A_PORT = 'Use a TCP port';
const ONLY_WORKERS =
  'Only workers, such as w1.test, take TCP connections, and the option `fetch` answers HTTP. Start the server as a worker, or model it with outside()';

/** Install it above the refusals, which then apply to the threads without sockets. */
export function simulateSockets(threadPatches: Patches<SimulatedThread>): void {
  const patches = threadPatches.for((): Owner | undefined => {
    const thread = currentThread();
    const route = thread && socketRoutes.get(thread);
    return thread && route && { thread, route };
  });
  const { prototype } = net.Socket;
  patches.substitute(prototype, 'connect', connect);
  patches.substitute(net.Server.prototype, 'listen', listen);
  interceptWrites(patches, (handle) => (handle instanceof Handle ? handle : undefined));
  patches.substitute<[number, (() => void)?]>(
    prototype,
    'setTimeout',
    (owner, { self, given: [ms, listener] }) => {
      const socket = self as net.Socket;
      if (socket.destroyed) return socket;
      setIdleTimeout(owner, socket, ms);
      return listener === undefined ? socket : socket[ms > 0 ? 'once' : 'off']('timeout', listener);
    },
  );
  patches.substitute(prototype, 'resetAndDestroy', (_owner, { self, real }) => {
    const handle = handleOf(self as net.Socket);
    if (!(handle instanceof Handle)) return real();
    handle.reset();
    return (self as net.Socket).destroy();
  });
  simulateTls(patches);
  simulateHttp(patches);
  simulateNames(patches);
  // A script has no machine, and would ask the real resolver for a worker's name.
  const ofScripts = threadPatches.for(() =>
    currentThread() === undefined ? currentEnvironment() : undefined,
  );
  ofScripts.substitute(prototype, 'connect', (_environment, { given, real }) => {
    const [{ host }] = normalizeArguments(given);
    if (machineNamed(String(host)) === null) return real();
    throw new Error(
      `the script cannot connect to ${host}: make the call in a worker, and keep its result in \`world\``,
    );
  });
}

function connect(owner: Owner, { self, given }: Call<unknown[]>): net.Socket {
  const { thread, route } = owner;
  const socket = self as net.Socket;
  const [options, onConnect] = normalizeArguments(given);
  if (options.path) throw refuse(thread, 'a Unix socket', USE_A_PORT);
  if (options.onread) throw refuse(thread, 'the option `onread` of a socket', 'Listen for `data`');
  if (handleOf(socket) !== null)
    throw refuse(thread, 'connect() on a socket that has a handle', 'Call net.connect() or tls.connect()');
  const to = { host: String(options.host || 'localhost'), port: checkedPort(options.port) };
  const use: HttpUse | null = isOfAgent(options)
    ? { scheme: 'encrypted' in socket ? 'https' : 'http', originOf: () => originOf(socket) }
    : null;
  if (use === null) refuseUndici(thread);
  const connection = route.connect(to, use);
  if (connection === null) throw refuse(thread, `a connection to ${to.host}:${to.port}`, ONLY_WORKERS);
  noteSimulatedWait(thread);
  beginConnecting(socket, new Handle(owner, connection, socket));
  return onConnect === null ? socket : socket.once('connect', onConnect);
}

function listen(owner: Owner, { self, given }: Call<unknown[]>): net.Server {
  const { thread, route } = owner;
  const server = self as net.Server;
  const [options, onListening] = normalizeArguments(given);
  if (options.path) throw refuse(thread, 'a Unix socket', USE_A_PORT);
  if (options.fd !== undefined || options.handle || options instanceof net.Server)
    throw refuse(thread, 'a server on a real handle', USE_A_PORT);
  if (server.listening)
    throw Object.assign(new Error('Listen method has been called more than once without closing.'), {
      code: 'ERR_SERVER_ALREADY_LISTEN',
    });
  const port = checkedPort(options.port ?? 0);
  if (onListening !== null) server.once('listening', onListening);
  const isHttp = server instanceof http.Server || server instanceof https.Server;
  const timeouts = isHttp ? new RequestTimeouts(thread, server) : null;
  const accept = (connection: Connection): void => {
    const accepted = new Handle(owner, connection);
    const adopt = (socket: net.Socket): void => void Object.assign(accepted, { socket });
    server.prependListener('connection', adopt);
    acceptOn(handle, accepted);
    server.off('connection', adopt);
    if (accepted.socket !== undefined) accepted.beforeData = timeouts?.watch(accepted.socket);
  };
  const listener = route.listen(port, AsyncLocalStorage.bind(accept));
  if (listener === null) {
    const error = systemError('EADDRINUSE', 'listen', { host: options.host ?? '0.0.0.0', port });
    process.nextTick(() => server.emit('error', error));
    return server;
  }
  const handle: ServerHandle = {
    listen: () => 0,
    close: listener.close,
    getsockname: (out) =>
      describeAddress(out, { host: route.addressOf(options.host ?? '0.0.0.0'), port: listener.port }),
    ref() {},
    unref() {},
  };
  noteSimulatedWait(thread);
  skipHandshake(server);
  beginListening(server, handle, listener.port);
  options.signal?.addEventListener('abort', () => server.close());
  return server;
}

function checkedPort(given: unknown): number {
  const port = Number(given);
  if (Number.isInteger(port) && port >= 0 && port < 2 ** 16) return port;
  const message = `Port should be >= 0 and < 65536. Received ${String(given)}.`;
  throw Object.assign(new RangeError(message), { code: 'ERR_SOCKET_BAD_PORT' });
}

function simulateNames(patches: Patches<Owner>): void {
  const find = ({ route }: Owner, host: string) => ({ address: route.addressOf(host), family: 4 });
  patches.substitute<[string, unknown]>(dns.promises, 'lookup', async (owner, { given: [host, options] }) =>
    Object(options).all ? [find(owner, host)] : find(owner, host),
  );
  patches.substitute<[string, unknown]>(dns, 'lookup', (owner, { given }) => {
    const found = find(owner, given[0]);
    const values = Object(given[1]).all ? [[found]] : [found.address, found.family];
    process.nextTick(given.at(-1) as () => void, null, ...values);
  });
  patches.substitute(os, 'hostname', ({ route }, { real }) => route.hostname ?? real());
}
