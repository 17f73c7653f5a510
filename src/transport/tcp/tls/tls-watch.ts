import { Duplex } from 'node:stream';
import { connect, type TLSSocket } from 'node:tls';
import { isError } from '../../../platform/thrown-value.ts';
import { Timer } from '../../../platform/timer.ts';
import type { CertificateProblem } from '../../contract.ts';
import type { TcpContext } from '../context.ts';
import { peerChain } from './authorities.ts';
import { handshakeFailure, type TlsLinks } from './tls.ts';
import type { Credentials } from './tls-credentials.ts';
import { validityProblem } from './tls-expiry.ts';
import { trustProblem } from './tls-verification.ts';

/**
 * Reports problems with an endpoint's own certificates. Certificates are verified only in handshakes, and
 * members stay connected for months, so a bad certificate would otherwise go unnoticed until a restart.
 *
 * Open connections are left alone. The certificates of a cluster usually expire together, so closing the
 * connections would turn a missed renewal into an outage.
 */
export class CertificateWatch {
  readonly #tls: TlsLinks;
  readonly #context: TcpContext;
  readonly #address: string;
  /** Runs until the watch is closed. */
  readonly #timer: Timer;
  #tested: Credentials | null = null;

  /** @param address - The address of the endpoint, for its events. */
  constructor(tls: TlsLinks, context: TcpContext, address: string) {
    this.#tls = tls;
    this.#context = context;
    this.#timer = new Timer(context.settings.clock);
    this.#address = address;
  }

  start(): void {
    this.#schedule();
    this.#tls.certificates.onReloaded = (problem) => this.#onReloaded(problem);
    this.#onReloaded(null);
  }

  close(): void {
    this.#timer.stop();
  }

  #schedule(): void {
    this.#timer.start(CHECK_INTERVAL_MS, () => {
      this.#schedule();
      this.#tls.certificates.reload();
      this.#checkValidity();
    });
  }

  #onReloaded(problem: string | null): void {
    if (problem !== null) {
      const address = this.#address;
      this.#context.emit({ kind: 'refused', peer: null, address, reason: 'not-trusted', message: problem });
    }
    const { credentials } = this.#tls.certificates;
    if (credentials === this.#tested) return;
    this.#tested = credentials;
    this.#checkValidity();
    connectToSelf(credentials, (outcome) => {
      if (!this.#timer.isRunning || credentials !== this.#tested) return;
      const refusal = isError(outcome)
        ? handshakeFailure(outcome, credentials)
        : this.#judge(credentials, outcome);
      const isValid = this.#checkValidity();
      // A certificate that is not valid now has just been reported, and would fail for that reason.
      if (refusal !== null && isValid)
        this.#report(
          'untrusted',
          `a member with the same \`tls\` options would refuse this replica: ${refusal}`,
        );
    });
  }

  /** Applies the checks of both ends of a connection between members to this endpoint's certificate. */
  #judge(credentials: Credentials, { dialled, accepted }: SelfConnection): string | null {
    const nowMs = this.#context.settings.clock.wall();
    credentials.noteChain(peerChain(dialled));
    return (
      trustProblem(dialled, credentials.authorities, 'serverAuth', nowMs) ??
      trustProblem(accepted, credentials.authorities, 'clientAuth', nowMs) ??
      this.#tls.verifyMember(accepted, this.#context.identity.id)
    );
  }

  /** Reports the certificates that are invalid or expire soon, and returns whether all are valid now. */
  #checkValidity(): boolean {
    const nowMs = this.#context.settings.clock.wall();
    const problems = this.#tls.certificates.credentials.statuses.flatMap(
      (one) => validityProblem(one, nowMs) ?? [],
    );
    for (const { reason, message } of problems) this.#report(reason, message);
    return problems.every(({ reason }) => reason === 'expiring');
  }

  #report(reason: CertificateProblem, message: string): void {
    this.#context.emit({ kind: 'certificate', peer: null, address: this.#address, reason, message });
  }
}

const CHECK_INTERVAL_MS = 60_000;

interface SelfConnection {
  readonly dialled: TLSSocket;
  readonly accepted: TLSSocket;
}

/**
 * Runs a TLS handshake in memory, with `credentials` on both ends. `onDone` is called once, and the sockets
 * are destroyed when it returns.
 */
function connectToSelf(credentials: Credentials, onDone: (outcome: SelfConnection | Error) => void): void {
  const endOf = (other: () => Duplex): Duplex =>
    new Duplex({
      read: () => {},
      write: (chunk, _encoding, written) => {
        other().push(chunk);
        written();
      },
    });
  const near: Duplex = endOf(() => far);
  const far: Duplex = endOf(() => near);
  const finish = (outcome: SelfConnection | Error): void => {
    if (near.destroyed) return;
    onDone(outcome);
    near.destroy();
    far.destroy();
  };
  const dialled = connect({
    socket: near,
    secureContext: credentials.context,
    checkServerIdentity: () => undefined,
    rejectUnauthorized: false,
  }).on('error', finish);
  // The dialling end finishes first in TLS 1.3, and last in TLS 1.2.
  const dialledIsSecure = new Promise((resolve) => dialled.once('secureConnect', resolve));
  credentials
    .createServer()
    .on('secureConnection', (accepted) => {
      accepted.on('error', finish);
      dialledIsSecure.then(() => finish({ dialled, accepted }));
    })
    .on('tlsClientError', finish)
    .emit('connection', far);
}
