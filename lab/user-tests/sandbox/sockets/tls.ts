// A simulated TLS connection is a plain one. It has no handshake, so no certificate is sent or checked.
import net from 'node:net';
import tls from 'node:tls';
import { refuse } from '../application/refusal.ts';
import type { Patches } from '../patches.ts';
import { normalizeArguments } from './private-members.ts';
import type { Owner } from './route.ts';

const withoutHandshake = new WeakSet<net.Server>();

export function simulateTls(patches: Patches<Owner>): void {
  patches.substitute(tls, 'connect', ({ thread }, { given }) => {
    const [first, onSecure] = normalizeArguments(given);
    const options = Object.assign({}, first, ...given.slice(1).filter((one) => typeof one === 'object'));
    if (options.socket)
      throw refuse(thread, 'TLS on an existing socket', 'Give tls.connect() a host and a port');
    const socket = asTls(new net.Socket({ allowHalfOpen: options.allowHalfOpen, signal: options.signal }));
    if (options.timeout) socket.setTimeout(options.timeout);
    if (onSecure !== null) socket.once('secureConnect', onSecure);
    return socket.connect(options, () => process.nextTick(() => socket.emit('secureConnect')));
  });
}

/** Makes a TLS server treat each connection as secure at once. Does nothing to any other server. */
export function skipHandshake(server: net.Server): void {
  if (!(server instanceof tls.Server) || withoutHandshake.has(server)) return;
  withoutHandshake.add(server);
  // The constructor has added the first listener, which would begin the handshake.
  const [handshake] = server.listeners('connection');
  server.off('connection', handshake as () => void);
  server.on('connection', (socket) =>
    server.emit('secureConnection', asTls(socket as net.Socket) as tls.TLSSocket),
  );
}

function asTls(socket: net.Socket): net.Socket {
  return Object.assign(socket, {
    encrypted: true,
    authorized: true,
    alpnProtocol: false,
    getPeerCertificate: () => ({}),
    getCipher: () => ({}),
    getProtocol: () => 'TLSv1.3',
    isSessionReused: () => false,
  });
}
