// This is the only file that uses private members of Node's sockets, servers and HTTP objects. Node.js may change them in any
// release, so each use checks first, and test/lab/sockets/private-members.test.ts has a test for each member.
import type http from 'node:http';
import net from 'node:net';
import { refuse } from '../application/refusal.ts';
import { currentThread } from '../application/threads.ts';
import type { Patches } from '../patches.ts';

// biome-ignore lint/suspicious/noExplicitAny: Node.js declares no types for these members.
type Any = any;

/** The methods that Node.js calls on the native handle of a socket. */
export interface SocketHandle {
  /** Node.js sets this before it calls `readStart`, and does not call that again while it is set. */
  reading: boolean;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readStart(): number;
  readStop(): number;
  /** Returns 1 if the shutdown has finished at once. */
  shutdown(): number;
  close(onClosed?: () => void): void;
  getpeername(out: object): number;
  getsockname(out: object): number;
  getAsyncId(): number;
}

/** The methods that Node.js calls on the native handle of a server. */
export interface ServerHandle {
  listen(): number;
  close(): void;
  getsockname(out: object): number;
  ref(): void;
  unref(): void;
}

/** @throws NotSimulated, and ends the test, if this version of Node.js lacks the member. */
export function member(object: object, name: string): Any {
  if (name in object) return Reflect.get(object, name);
  const advice = `Node.js ${process.version} lacks the private member \`${name}\`, on which simulated sockets rely: update Kontiki, or use an earlier Node.js`;
  const thread = currentThread();
  throw thread === undefined ? new Error(advice) : refuse(thread, 'a socket', advice);
}

/** Returns the options and the callback of `connect` or `listen`. `net.connect` passes arguments that it has normalized. */
export function normalizeArguments(given: unknown[]): [options: Any, callback: (() => void) | null] {
  return Array.isArray(given[0]) ? (given[0] as Any) : member(net, '_normalizeArgs')(given);
}

export const handleOf = (socket: net.Socket): object | null => member(socket, '_handle');

/** Puts a new or a destroyed socket into the state in which it waits for its connection. */
export function beginConnecting(socket: net.Socket, handle: SocketHandle): void {
  member(socket, '_writeGeneric');
  if (socket.destroyed) member(socket, '_undestroy').call(socket);
  // Node.js replaces `write` when the peer has ended a connection.
  Object.assign(socket, { connecting: true, write: net.Socket.prototype.write, _handle: handle });
}

/**
 * Takes over the writes that Node.js would pass to a native handle.
 *
 * @param writerOf - Returns undefined for a handle that is not simulated.
 */
export function interceptWrites<Context>(
  patches: Patches<Context>,
  writerOf: (
    handle: object | null,
  ) => { write(bytes: Buffer, done: (error?: Error) => void): void } | undefined,
): void {
  patches.substitute<[boolean, Any, BufferEncoding, () => void]>(
    net.Socket.prototype,
    '_writeGeneric',
    (_context, { self, given: [isList, data, encoding, done], real }) => {
      const socket = self as net.Socket;
      const writer = writerOf(handleOf(socket));
      if (writer === undefined || socket.connecting) return real();
      const parts: Any[] = isList ? data : [{ chunk: data, encoding }];
      const chunks = parts.map((one) =>
        typeof one.chunk === 'string' ? Buffer.from(one.chunk, one.encoding) : one.chunk,
      );
      return writer.write(Buffer.concat(chunks), done);
    },
  );
}

/** Makes a server listen on a handle, and emit `listening`. */
export function beginListening(server: net.Server, handle: ServerHandle, port: number): void {
  const listen = member(server, '_listen2');
  Object.assign(server, { _handle: handle });
  listen.call(server, null, port, 4);
}

/** Lets the server that listens on `handle` make a socket for a new connection, and emit `connection`. */
export function acceptOn(handle: ServerHandle, accepted: SocketHandle): void {
  member(handle, 'onconnection').call(handle, 0, accepted);
}

/** Whether an agent of `node:http` has passed these options to `connect`. */
export const isOfAgent = (options: object): boolean => '_agentKey' in options;

/** Calls `listener` whenever a socket of an HTTP server has received the headers of a request. */
export function onRequestHeaders(
  socket: net.Socket,
  listener: (request: http.IncomingMessage) => void,
): void {
  const parser = member(socket, 'parser');
  // A listener of `connection` may have destroyed the socket.
  if (parser === null) return;
  const onIncoming = member(parser, 'onIncoming');
  parser.onIncoming = (request: http.IncomingMessage, ...rest: unknown[]): unknown => {
    listener(request);
    return onIncoming(request, ...rest);
  };
}

/** Changes the head of a response after `writeHead`, which has not sent it yet. */
export function editHead(response: http.ServerResponse, edit: (head: string) => string): void {
  Object.assign(response, { _header: edit(member(response, '_header')) });
}

/** Removes sockets from an agent's total, against which it checks `maxTotalSockets`. */
export function uncountSockets(agent: http.Agent, count: number): void {
  Object.assign(agent, { totalSocketCount: member(agent, 'totalSocketCount') - count });
}

/** Whether the stack is that of the real interval with which an HTTP server looks for requests that have timed out. */
export const isTimeoutCheck = (stack: string): boolean => stack.includes('setupConnectionsTracking (node:');

/** Whether the stack is that of the real immediate with which Node.js closes a surplus HTTP parser. */
export const isParserCleanup = (stack: string): boolean => stack.includes('freeParser (node:');

/** Makes a new native TCP handle fail to connect. Only a function that was saved before the test can have made one. */
export function disarm(handle: object): void {
  const notPermitted = (): number => -1;
  Object.assign(handle, { connect: notPermitted, connect6: notPermitted });
}
