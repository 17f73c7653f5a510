import { connect as connectPlain, type Socket } from 'node:net';
import { connect, createServer, type PeerCertificate, TLSSocket } from 'node:tls';
import { types } from 'node:util';
import type { Clock } from '../../platform/clock.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { Address } from '../address.ts';
import { errorReason } from '../errors.ts';
import { isSignedByCa } from './authorities.ts';
import { type Certificates, contextOf, type TlsOptions } from './tls-options.ts';

/** Receives the outcome of `TlsLinks.accept`. At most one callback is called per connection. */
export interface Acceptor {
  onReady(socket: Socket): void;
  /**
   * Called when the connection is refused. The reason can be sent over `socket`, which is null if the
   * connection is already closed.
   */
  onRefused(message: string, socket: Socket | null): void;
}

/**
 * The first byte of a TLS connection. A plaintext connection starts with the high byte of the handshake's
 * length, which is smaller.
 */
const TLS_FIRST_BYTE = 0x16;
/** The limit on accepted connections that have not finished the TLS handshake. */
const SECURING_MAX = 64;

/** Dials and accepts mutual TLS connections, on which both sides present a certificate. */
export class TlsLinks {
  readonly certificates: Certificates;
  readonly #clock: Clock;
  readonly #handshakeTimeoutMs: number;
  readonly #securing = new Set<Socket>();

  /**
   * @param certificates - Read for each connection, so that certificates can be rotated without a restart.
   */
  constructor(
    certificates: Certificates,
    { clock, handshakeTimeoutMs }: { clock: Clock; handshakeTimeoutMs: number },
  ) {
    this.certificates = certificates;
    this.#clock = clock;
    this.#handshakeTimeoutMs = handshakeTimeoutMs;
  }

  dial(address: Address, receiver: NodeId, options: TlsOptions = this.certificates.current()): Socket {
    if (options.plain === 'dialled') return connectPlain({ ...address, noDelay: true, keepAlive: true });
    const socket: TLSSocket = connect({
      ...contextOf(options),
      ...address,
      // Send no server name (SNI), because a member is identified by its id and not by its host name.
      servername: '',
      // Verify the peer even if NODE_TLS_REJECT_UNAUTHORIZED=0 is set for other connections of the process.
      rejectUnauthorized: true,
      checkServerIdentity: (_host, certificate) => {
        const problem = isSignedByCa(options, socket.getPeerCertificate(true), this.#clock.wall())
          ? verifyMemberCertificate(options, receiver, certificate)
          : `the presented certificate is not trusted: ${UNKNOWN_SIGNER} (${NOT_SIGNED_BY_CA})`;
        return problem === null ? undefined : new Error(problem);
      },
    });
    return socket.setNoDelay(true).setKeepAlive(true);
  }

  accept(socket: Socket, acceptor: Acceptor): void {
    this.#securing.add(socket);
    // If too many TLS handshakes are in progress, close the oldest. A real member finishes in a few round
    // trips, so the oldest has already had enough time.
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
        const isPlain = first[0] !== TLS_FIRST_BYTE;
        if (isPlain && !this.#acceptsPlain) {
          this.#refusePlain(socket, acceptor);
          return;
        }
        this.#clock.clearTimer(timer);
        if (isPlain) this.#admit(socket, socket, acceptor);
        else this.#secure(socket, acceptor);
      });
  }

  /**
   * Checks that the certificate on `socket` belongs to the member `id`, and returns a refusal message if not.
   * Returns null on success, or for a plaintext connection that the options allow.
   */
  verifyMember(socket: Socket, id: NodeId): string | null {
    return socket instanceof TLSSocket
      ? verifyMemberCertificate(this.certificates.current(), id, socket.getPeerCertificate())
      : null;
  }

  /**
   * Checks that the certificate on `socket` belongs to a client, and returns a refusal message if not.
   * Returns null on success, or for a plaintext connection that the options allow.
   */
  verifyClient(socket: Socket): string | null {
    if (!(socket instanceof TLSSocket)) return null;
    const { isClient = hasNoDnsName } = this.certificates.current();
    const certificate = socket.getPeerCertificate();
    const answer = runCertificateCallback('isClient', () => isClient(certificate));
    if (answer === true) return null;
    return `the presented certificate is not a client certificate: ${answer || namesOf(certificate)}`;
  }

  /** Destroys the connections that have not finished the TLS handshake. */
  close(): void {
    for (const socket of [...this.#securing]) socket.destroy();
  }

  /**
   * Runs the TLS handshake on an accepted socket. Each socket gets its own non-listening TLS server, so every
   * event of that server belongs to this connection.
   */
  #secure(socket: Socket, acceptor: Acceptor): void {
    const options = this.certificates.current();
    createServer({
      ...contextOf(options),
      requestCert: true,
      // Untrusted certificates are refused below. If Node refused them, neither side would learn the reason.
      rejectUnauthorized: false,
      handshakeTimeout: this.#handshakeTimeoutMs,
    })
      .once('secureConnection', (secured) => {
        const isTrusted =
          secured.authorized && isSignedByCa(options, secured.getPeerCertificate(true), this.#clock.wall());
        if (isTrusted) this.#admit(socket, secured, acceptor);
        else this.#refuseUntrusted(socket, secured, acceptor);
      })
      .once('tlsClientError', (error) => acceptor.onRefused(errorReason(error), null))
      .emit('connection', socket);
  }

  /**
   * Refuses an untrusted certificate. The reason is sent over the encrypted connection, and all incoming data
   * is discarded.
   */
  #refuseUntrusted(raw: Socket, secured: TLSSocket, acceptor: Acceptor): void {
    const timer = this.#clock.setTimer(this.#handshakeTimeoutMs, () => raw.destroy());
    raw.once('close', () => this.#clock.clearTimer(timer));
    const code = String(secured.authorizationError ?? NOT_SIGNED_BY_CA);
    const why = UNTRUSTED_REASONS[code] ?? UNKNOWN_SIGNER;
    const hasCertificate = Object.keys(secured.getPeerCertificate()).length > 0;
    secured.on('error', () => {}).resume();
    acceptor.onRefused(
      hasCertificate
        ? `the presented certificate is not trusted: ${why} (${code})`
        : 'no certificate was presented',
      secured,
    );
  }

  #admit(raw: Socket, ready: Socket, acceptor: Acceptor): void {
    this.#securing.delete(raw);
    acceptor.onReady(ready);
  }

  get #acceptsPlain(): boolean {
    return (this.certificates.current().plain ?? 'refused') !== 'refused';
  }

  #refusePlain(socket: Socket, acceptor: Acceptor): void {
    acceptor.onRefused('only TLS connections are accepted: set the `tls` option on both sides', socket);
    // Read and discard incoming data. Otherwise this side would never see the other side close.
    socket.resume();
  }
}

function verifyMemberCertificate(
  { isOf = hasDnsName, isClient }: TlsOptions,
  id: NodeId,
  certificate: PeerCertificate,
): string | null {
  const clientResult =
    isClient === undefined ? false : runCertificateCallback('isClient', () => isClient(certificate));
  if (clientResult === true) return `the presented certificate belongs to a client, not to ${id}`;
  const answer = clientResult || runCertificateCallback('isOf', () => isOf(id, certificate));
  if (answer === true) return null;
  return `the presented certificate does not belong to ${id}: ${answer || namesOf(certificate)}`;
}

/**
 * Runs the user's `isOf` or `isClient` callback and returns its result as a boolean. If the callback throws,
 * or returns an Error or a promise, returns a message instead, and the certificate must be refused.
 */
function runCertificateCallback(name: 'isOf' | 'isClient', callback: () => unknown): boolean | string {
  try {
    const answer = callback();
    // Node's `checkServerIdentity` takes the same arguments and returns an Error to reject, so an Error must
    // not count as true.
    if (answer instanceof Error || types.isNativeError(answer))
      return `tls.${name} returned ${String(answer)}`;
    if (!isPromiseLike(answer)) return Boolean(answer);
    // A promise is always truthy and would accept every certificate, so refuse it whatever it resolves to.
    Promise.resolve(answer).catch(() => {});
    return `tls.${name} returned a promise`;
  } catch (error) {
    return `tls.${name} threw ${String(error)}`;
  }
}

const namesOf = ({ subjectaltname = 'no subject alternative name' }: PeerCertificate): string =>
  `it has ${subjectaltname}`;

const UNKNOWN_SIGNER = 'it is not signed by a trusted certificate authority';
/** The code for a certificate that Node accepted only because of an authority in the `pfx` file. */
const NOT_SIGNED_BY_CA = 'NOT_SIGNED_BY_CA';

/** Explanations by OpenSSL error code. The many codes for an unknown signer share a default message. */
const UNTRUSTED_REASONS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet',
};

function hasDnsName(id: NodeId, { subjectaltname = '' }: PeerCertificate): boolean {
  return subjectaltname.split(', ').includes(`DNS:${id}`);
}

function hasNoDnsName({ subjectaltname = '' }: PeerCertificate): boolean {
  return !subjectaltname.split(', ').some((name) => name.startsWith('DNS:'));
}
