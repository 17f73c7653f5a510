/**
 * The direct connection between a child process and a thread that has not started it. Node cannot pass a pipe between
 * threads, so the child listens on a local socket that has no file: an abstract one on Linux, and a named pipe on Windows.
 * Other users of the machine can find its name. Each end therefore first sends a secret, which is a part of the address,
 * and the child stops listening once its thread has connected.
 */
import { connect, createServer, type Socket } from 'node:net';
import { encodeMessage, MessageReader } from '../message-stream.ts';
import type { DialChild, Parent } from '../processes.ts';

const PREFIXES: Partial<Record<NodeJS.Platform, string>> = { linux: '\0', win32: '\\\\.\\pipe\\' };
const CONNECTIONS_MAX = 8;

let closeEarlier = (): void => {};

export const acceptDirect: Parent['acceptDirect'] = async (reply) => {
  closeEarlier();
  if (PREFIXES[process.platform] === undefined) return null;
  const [name, threadSecret, childSecret] = [crypto.randomUUID(), crypto.randomUUID(), crypto.randomUUID()];
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on('close', () => sockets.delete(socket)));
    afterSecret(socket, threadSecret, () => {
      server.close();
      socket.write(childSecret);
      return new MessageReader((message) => socket.write(encodeMessage(reply(message))));
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  closeEarlier = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return new Promise((resolve) => {
    server.on('error', () => resolve(null));
    server.listen({ path: pathOf(name), exclusive: true }, () =>
      resolve([name, threadSecret, childSecret].join(' ')),
    );
  });
};

export const dialChild: DialChild = (address, owner) => {
  const [name = '', threadSecret = '', childSecret = ''] = address.split(' ');
  const socket = connect(pathOf(name)).on('close', owner.onClosed);
  let held: Buffer[] | null = [];
  socket.write(threadSecret);
  afterSecret(socket, childSecret, () => {
    for (const bytes of held ?? []) socket.write(bytes);
    held = null;
    return new MessageReader(owner.onMessage);
  });
  return {
    send(message) {
      if (held === null) socket.write(encodeMessage(message));
      else held.push(encodeMessage(message));
    },
    close: () => void socket.destroy(),
  };
};

/** Closes the socket unless it receives exactly the secret first. Its later bytes go to the reader that `accept` returns. */
function afterSecret(socket: Socket, secret: string, accept: () => MessageReader): void {
  let [received, difference] = [0, 0];
  const onData = (chunk: Buffer): void => {
    // The comparison takes the same time wherever a guess is wrong.
    for (const byte of chunk) difference |= byte ^ secret.charCodeAt(received++);
    if (received < secret.length) return;
    socket.off('data', onData);
    if (difference === 0 && received === secret.length) socket.on('data', accept().push);
    else socket.destroy();
  };
  socket.on('error', () => {}).on('data', onData);
}

function pathOf(name: string): string {
  return `${PREFIXES[process.platform]}kontiki-query-${name}`;
}
