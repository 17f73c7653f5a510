import { createSecureContext, type PeerCertificate, type SecureContextOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../raft/identity.ts';
import { formatValue, isOptions, unknownOptions } from '../../raft/option-validation.ts';
import { errorReason } from '../errors.ts';

/**
 * The certificates with which members authenticate each other, as PEM strings or Buffers in the format of
 * `node:tls`.
 */
export interface TlsOptions
  extends Pick<SecureContextOptions, 'key' | 'cert' | 'pfx' | 'passphrase' | 'minVersion'> {
  /**
   * The certificate authorities that sign the members' certificates. Certificates from any other authority
   * are refused, even if that authority is in `pfx`.
   */
  readonly ca: string | Buffer | (string | Buffer)[];
  /**
   * Returns whether `certificate` belongs to the member `id`. By default, one of its subject alternative
   * names must equal the id.
   */
  readonly isOf?: ((id: NodeId, certificate: PeerCertificate) => boolean) | undefined;
  /**
   * Returns whether `certificate` belongs to a client, which may propose and read but is never accepted as a
   * member. By default, a certificate is a client's if it has no DNS subject alternative name, and so names
   * no member.
   */
  readonly isClient?: ((certificate: PeerCertificate) => boolean) | undefined;
  /**
   * Migrates a running cluster from plaintext to TLS. First set `dialled` on each member in turn (it accepts
   * both kinds of connection and dials plaintext). Then set `accepted` on each (it accepts both and dials
   * TLS). Finally remove the option. Default: `refused`, which allows only TLS.
   */
  readonly plain?: 'refused' | 'accepted' | 'dialled' | undefined;
}

/**
 * Provides the current value of the `tls` option. Certificates are often reloaded from files, which may be
 * only partly written, so the previous certificates stay in use until the new ones are valid.
 */
export class Certificates {
  /** Called with the reason when new certificates cannot be used. */
  onUnusable: (message: string) => void = () => {};
  readonly #read: () => TlsOptions;
  #usable: TlsOptions;

  /** @param first - The first result of `read`, already validated. */
  constructor(read: () => TlsOptions, first: TlsOptions) {
    this.#read = read;
    this.#usable = first;
  }

  current(): TlsOptions {
    const read = readUsable(this.#read, this.#usable);
    if (typeof read === 'string')
      this.onUnusable(`keeping the previous certificates, because the new ones are invalid: ${read}`);
    else this.#usable = read;
    return this.#usable;
  }
}

/**
 * Validates the `tls` option and appends any error to `problems`. Returns null if the option is absent or
 * invalid.
 */
export function certificatesOf(given: unknown, problems: string[]): Certificates | null {
  if (given === undefined) return null;
  const read = typeof given === 'function' ? (given as () => TlsOptions) : () => given as TlsOptions;
  const first = readUsable(read, null);
  if (typeof first !== 'string') return new Certificates(read, first);
  problems.push(first);
  return null;
}

/** Calls `read` and returns the options if they are valid, or else an error message. */
function readUsable(read: () => TlsOptions, previous: TlsOptions | null): TlsOptions | string {
  try {
    const options = read();
    if (previous !== null && isDeepStrictEqual(contextOf(options), contextOf(previous))) return options;
    const problems = validateTlsOptions(options);
    return problems.length === 0 ? options : problems.map((problem) => `tls${problem}`).join('; ');
  } catch (error) {
    return `tls: ${error instanceof Error ? errorReason(error) : String(error)}`;
  }
}

const KNOWN_OPTIONS: Readonly<Record<keyof TlsOptions, true>> = {
  key: true,
  cert: true,
  pfx: true,
  passphrase: true,
  minVersion: true,
  ca: true,
  isOf: true,
  isClient: true,
  plain: true,
};

/**
 * Returns the problems in the TLS options. Each starts with the path of the field, relative to `tls`.
 *
 * @throws Error if a certificate or key cannot be parsed.
 */
function validateTlsOptions(options: TlsOptions): string[] {
  if (!isOptions(options)) return [`: expected an object of options, found ${formatValue(options)}`];
  const { ca, plain, pfx } = options;
  const problems = unknownOptions(options, Object.keys(KNOWN_OPTIONS), '.');
  // Without `ca`, Node would trust the public authorities.
  const authorities = [ca ?? []].flat();
  if (authorities.length === 0)
    problems.push(".ca: expected the certificate of the authority that signs the members' certificates");
  for (const one of authorities) {
    if (!isCertificate(one)) problems.push(`.ca: expected the text of a PEM file, found ${formatValue(one)}`);
  }
  for (const name of ['key', 'cert'] as const) {
    if (pfx === undefined && options[name] === undefined)
      problems.push(
        `.${name}: expected the text of a PEM file, found nothing: both sides must present a certificate`,
      );
  }
  for (const name of ['isOf', 'isClient'] as const) {
    const callback: unknown = options[name];
    if (callback !== undefined && typeof callback !== 'function')
      problems.push(`.${name}: expected a function, found ${formatValue(callback)}`);
  }
  if (plain !== undefined && !['refused', 'accepted', 'dialled'].includes(plain)) {
    problems.push(`.plain: expected refused, accepted or dialled, found ${formatValue(plain)}`);
  }
  createSecureContext(contextOf(options));
  return problems;
}

/**
 * Whether `pem` contains a certificate. Node silently ignores a `ca` value that does not, and then trusts no
 * peer.
 */
const isCertificate = (pem: string | Buffer): boolean =>
  /-----BEGIN (X509 |TRUSTED )?CERTIFICATE-----/.test(pem.toString());

export function contextOf({ key, cert, ca, pfx, passphrase, minVersion }: TlsOptions): SecureContextOptions {
  const all = Object.entries({ key, cert, ca, pfx, passphrase, minVersion });
  return Object.fromEntries(all.filter(([, value]) => value !== undefined));
}
