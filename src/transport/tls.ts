import { connect as connectPlain, type Socket } from 'node:net';
import { connect, createServer, type PeerCertificate, TLSSocket } from 'node:tls';
import { types } from 'node:util';
import type { Clock } from '../doors/clock.ts';
import { isPromiseLike } from '../doors/promise-like.ts';
import type { NodeId } from '../raft/identity.ts';
import type { Address } from './address.ts';
import { errorReason } from './error-reason.ts';
import { type Certificates, contextOf, type TlsOptions } from './tls-options.ts';

/** Whoever took a connection hears of it once. */
export interface Acceptor {
  onReady(socket: Socket): void;
  /** Whoever is at `socket` may be told why; null: they are gone. */
  onRefused(message: string, socket: Socket | null): void;
}

/** The first byte of a connection that is encrypted. One of ours begins with the length of a handshake, which is less. */
const TLS_BEGINS = 0x16;
/** Connections taken whose encryption is not agreed on. */
const SECURING_MAX = 64;

/** Makes and takes encrypted connections, at both ends of which a certificate is shown. */
export class TlsLinks {
  readonly certificates: Certificates;
  readonly #clock: Clock;
  readonly #handshakeTimeoutMs: number;
  readonly #securing = new Set<Socket>();

  /** @param certificates - asked for each connection, so that new ones need no restart. */
  constructor(
    certificates: Certificates,
    { clock, handshakeTimeoutMs }: { clock: Clock; handshakeTimeoutMs: number },
  ) {
    this.certificates = certificates;
    this.#clock = clock;
    this.#handshakeTimeoutMs = handshakeTimeoutMs;
  }

  dial(address: Address, receiver: NodeId): Socket {
    const options = this.certificates.current();
    if (options.plain === 'dialled') return connectPlain({ ...address, noDelay: true, keepAlive: true });
    const socket = connect({
      ...contextOf(options),
      ...address,
      // A member is known by its id, wherever it is.
      servername: '',
      checkServerIdentity: (_host, certificate) => {
        const doubt = doubtOf(options, receiver, certificate);
        return doubt === null ? undefined : new Error(doubt);
      },
    });
    return socket.setNoDelay(true).setKeepAlive(true);
  }

  accept(socket: Socket, acceptor: Acceptor): void {
    this.#securing.add(socket);
    // The oldest goes: a member needs a few round trips, so who is still here has had more time than that.
    const [oldest] = this.#securing.size > SECURING_MAX ? this.#securing : [];
    oldest?.destroy();
    const timer = this.#clock.setTimer(this.#handshakeTimeoutMs, () => socket.destroy());
    socket
      .once('close', () => {
        this.#clock.clearTimer(timer);
        this.#securing.delete(socket);
      })
      .on('error', () => {})
      .once('readable', () => {
        const first = socket.read(1) as Buffer | null;
        if (first === null) return;
        socket.unshift(first);
        const isPlain = first[0] !== TLS_BEGINS;
        if (isPlain && !this.#takesPlain) {
          this.#refusePlain(socket, acceptor);
          return;
        }
        this.#clock.clearTimer(timer);
        if (isPlain) this.#letIn(socket, socket, acceptor);
        else this.#secure(socket, acceptor);
      });
  }

  /** Why whoever is connected there is not this member; null: it is, or plain connections are taken. */
  doubt(socket: Socket, id: NodeId): string | null {
    return socket instanceof TLSSocket
      ? doubtOf(this.certificates.current(), id, socket.getPeerCertificate())
      : null;
  }

  /** Why whoever is connected there may not act as a client; null: it may, or plain connections are taken. */
  doubtOfClient(socket: Socket): string | null {
    if (!(socket instanceof TLSSocket)) return null;
    const { isClient = namesNobody } = this.certificates.current();
    const certificate = socket.getPeerCertificate();
    const answer = judged('isClient', () => isClient(certificate));
    if (answer === true) return null;
    return `the certificate there is not that of a client: ${answer || namesOf(certificate)}`;
  }

  /** Whoever is not through yet. */
  close(): void {
    for (const socket of [...this.#securing]) socket.destroy();
  }

  /** A server for one connection, which listens nowhere: so whatever comes of it is known to be of this one. */
  #secure(socket: Socket, acceptor: Acceptor): void {
    createServer({
      ...contextOf(this.certificates.current()),
      requestCert: true,
      // Refused below: whoever Node refuses is told nothing, and neither is this side.
      rejectUnauthorized: false,
      handshakeTimeout: this.#handshakeTimeoutMs,
    })
      .once('secureConnection', (secured) => {
        if (secured.authorized) this.#letIn(socket, secured, acceptor);
        else this.#turnAway(socket, secured, acceptor);
      })
      .once('tlsClientError', (error) => acceptor.onRefused(errorReason(error), null))
      .emit('connection', socket);
  }

  /** It is told why over the link that nobody else reads, and nothing that it says is looked at. */
  #turnAway(taken: Socket, secured: TLSSocket, acceptor: Acceptor): void {
    const timer = this.#clock.setTimer(this.#handshakeTimeoutMs, () => taken.destroy());
    taken.once('close', () => this.#clock.clearTimer(timer));
    const code = String(secured.authorizationError);
    const why = UNTRUSTED[code] ?? 'no authority that this side trusts has signed it';
    const isShown = Object.keys(secured.getPeerCertificate()).length > 0;
    secured.on('error', () => {}).resume();
    acceptor.onRefused(
      isShown ? `the certificate there is not trusted: ${why} (${code})` : 'no certificate was shown',
      secured,
    );
  }

  #letIn(taken: Socket, ready: Socket, acceptor: Acceptor): void {
    this.#securing.delete(taken);
    acceptor.onReady(ready);
  }

  get #takesPlain(): boolean {
    return (this.certificates.current().plain ?? 'refused') !== 'refused';
  }

  #refusePlain(socket: Socket, acceptor: Acceptor): void {
    acceptor.onRefused('only encrypted connections are taken: both sides need `tls`', socket);
    // What still comes is read and ignored, or the other side's end would never be seen.
    socket.resume();
  }
}

function doubtOf(
  { isOf = isNamed, isClient }: TlsOptions,
  id: NodeId,
  certificate: PeerCertificate,
): string | null {
  const ofClient = isClient === undefined ? false : judged('isClient', () => isClient(certificate));
  if (ofClient === true) return `the certificate there is that of a client, and not of ${id}`;
  const answer = ofClient || judged('isOf', () => isOf(id, certificate));
  if (answer === true) return null;
  return `the certificate there is not that of ${id}: ${answer || namesOf(certificate)}`;
}

/** What a function of the user's says of a certificate. One that throws has not vouched for it: the text says so. */
function judged(name: 'isOf' | 'isClient', judge: () => unknown): boolean | string {
  try {
    const answer = judge();
    // So `checkServerIdentity` of Node, which takes the same arguments, says no.
    if (answer instanceof Error || types.isNativeError(answer)) return `tls.${name} gave ${String(answer)}`;
    if (!isPromiseLike(answer)) return Boolean(answer);
    // Whatever it comes to: it would let in everybody.
    Promise.resolve(answer).catch(() => {});
    return `tls.${name} gave a promise`;
  } catch (error) {
    return `tls.${name} threw ${String(error)}`;
  }
}

const namesOf = ({ subjectaltname = 'no alternative name' }: PeerCertificate): string =>
  `it has ${subjectaltname}`;

/** By what OpenSSL calls them; of an unknown signature it knows many kinds. */
const UNTRUSTED: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet',
};

function isNamed(id: NodeId, { subjectaltname = '' }: PeerCertificate): boolean {
  return subjectaltname.split(', ').includes(`DNS:${id}`);
}

function namesNobody({ subjectaltname = '' }: PeerCertificate): boolean {
  return !subjectaltname.split(', ').some((name) => name.startsWith('DNS:'));
}
