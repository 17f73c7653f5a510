import { constants, type X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import {
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  TLSSocket,
} from 'node:tls';
import { codeOf, messageOf } from '../../../platform/thrown-value.ts';
import type { CertificateStatus } from '../../contract.ts';
import { Authorities } from './authorities.ts';
import { parseCertificates, separateBlocks, statusOf } from './x509.ts';

/**
 * One version of the key, certificate and authorities, parsed once and shared by all connections. Parsing
 * them costs more than a handshake does.
 */
export class Credentials {
  readonly authorities: Authorities;
  /** The context for outbound connections. */
  readonly context: SecureContext;
  readonly material: SecureContextOptions;
  /** The material as OpenSSL gets it. */
  readonly #options: SecureContextOptions;
  readonly #own: X509Certificate;
  #statuses: readonly CertificateStatus[];

  /**
   * @param own - The certificate in `material`, if it is known to belong to the key.
   * @throws Error if no connection could ever be made with `material`.
   */
  constructor(material: SecureContextOptions, own?: X509Certificate) {
    const { ca = [], cert, key, pfx } = material;
    this.authorities = new Authorities(ca, { hasPfx: Boolean(pfx) });
    this.material = material;
    this.#options = {
      ...material,
      ca: [...this.authorities.trusted],
      cert: withSeparateBlocks(cert),
      key: withSeparateBlocks(key),
    };
    this.context = contextOf(this.#options);
    this.#own = own ?? ownCertificate(this.context);
    this.#statuses = this.#statusesWith(parseCertificates(cert));
  }

  /** This endpoint's certificate, its chain and the authorities, each listed once. */
  get statuses(): readonly CertificateStatus[] {
    return this.#statuses;
  }

  /** Completes `statuses` with the chain seen in a handshake. Node has no other way to read it from `pfx`. */
  noteChain(chain: readonly X509Certificate[]): void {
    this.#statuses = this.#statusesWith([...parseCertificates(this.material.cert), ...chain]);
  }

  /** Creates a server that does not listen. It runs the handshake on each socket of a `connection` event. */
  createServer(): Server {
    return createServer({
      ...this.#options,
      requestCert: true,
      // The caller refuses untrusted certificates. If Node refused them, neither side would learn the reason.
      rejectUnauthorized: false,
      // A resumed session skips verification, so it would outlive the certificate that it began with.
      // In TLS 1.2, a renegotiation could replace the certificate between its verification and the check of
      // its names.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
      // The caller limits the time, on the platform's clock.
      handshakeTimeout: 2 ** 31 - 1,
    });
  }

  #statusesWith(chain: readonly X509Certificate[]): readonly CertificateStatus[] {
    const statuses = new Map<string, CertificateStatus>();
    const add = (role: CertificateStatus['role'], one: X509Certificate): void => {
      if (!statuses.has(one.fingerprint256)) statuses.set(one.fingerprint256, statusOf(role, one));
    };
    add('own', this.#own);
    for (const one of this.authorities.certificates) add('authority', one);
    for (const one of chain) add('chain', one);
    return Object.freeze([...statuses.values()]);
  }
}

/** A chain, or a key with its certificate, is often joined from several files too. */
function withSeparateBlocks<Pem>(pem: Pem): Pem {
  if (Array.isArray(pem)) return pem.map(withSeparateBlocks) as Pem;
  return typeof pem === 'string' || Buffer.isBuffer(pem) ? (separateBlocks(String(pem)) as Pem) : pem;
}

const KEY_MISMATCH = 'the key does not belong to the first certificate in `cert`';

function contextOf(material: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(material);
  } catch (cause) {
    const advice = CONTEXT_ERRORS[codeOf(cause) ?? messageOf(cause)];
    throw advice === undefined ? cause : new Error(`${advice} (${messageOf(cause)})`, { cause });
  }
}

/** Explanations by Node's error code, or by its message if the error has no code. */
const CONTEXT_ERRORS: Readonly<Record<string, string>> = {
  ERR_OSSL_X509_KEY_VALUES_MISMATCH: KEY_MISMATCH,
  ERR_OSSL_BAD_DECRYPT: '`passphrase` is missing or does not decrypt `key`',
  ERR_OSSL_PEM_NO_START_LINE: '`cert` is not the text of a PEM file',
  ERR_OSSL_UNSUPPORTED: '`key` is not the text of a PEM file with a private key',
  'mac verify failure': '`passphrase` is missing or does not decrypt `pfx`',
};

function ownCertificate(secureContext: SecureContext): X509Certificate {
  // A socket that never connects is the only public way to read the certificate of a context.
  const socket = new TLSSocket(null as unknown as Socket, { secureContext });
  const certificate = socket.getX509Certificate();
  socket.destroy();
  if (certificate !== undefined) return certificate;
  // OpenSSL accepts a key of another algorithm than the certificate's, and then presents no certificate.
  if (process.versions.bun === undefined) throw new Error(KEY_MISMATCH);
  throw new Error(
    'Bun cannot read the certificate of a TLS context; use a secret instead, or run on Node.js',
  );
}
