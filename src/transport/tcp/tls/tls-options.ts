import type { PeerCertificate, SecureContextOptions } from 'node:tls';
import { isDeepStrictEqual, types } from 'node:util';
import { isPromiseLike } from '../../../platform/promise-like.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import type { NodeId } from '../../../raft/identity.ts';
import {
  aFunction,
  type Check,
  expecting,
  isOptions,
  type OptionTable,
  required,
  unchecked,
  validateOptions,
} from '../../../raft/option-validation.ts';
import { Credentials } from './tls-credentials.ts';
import { parseCertificates } from './x509.ts';

/**
 * The certificates with which members authenticate each other, as PEM strings or Buffers in the format of
 * `node:tls`.
 */
export interface TlsOptions
  extends Pick<SecureContextOptions, 'key' | 'cert' | 'pfx' | 'passphrase' | 'minVersion'> {
  /**
   * The certificate authorities that sign the members' certificates. Certificates from any other authority
   * are refused, even if that authority is in `pfx`. An intermediate authority does not need its root here.
   */
  readonly ca: string | Buffer | (string | Buffer)[];
  /**
   * Returns whether `certificate` belongs to the member `id`. By default, one of its DNS subject alternative
   * names must equal the id. Case is ignored, unless another known member's id differs only in case.
   */
  readonly isOf?: ((id: NodeId, certificate: PeerCertificate) => boolean) | undefined;
  /**
   * Returns whether `certificate` belongs to a client, which may propose and read but is never accepted as a
   * member. By default, a certificate is a client's if it has no DNS subject alternative name, and so names
   * no member.
   */
  readonly isClient?: ((certificate: PeerCertificate) => boolean) | undefined;
  /**
   * Returns whether a client's certificate also has the admin right (see docs/reference/admin.md). It is called for every admin
   * call. By default, a certificate has that right if its subject includes `OU=kontiki-admin`.
   */
  readonly isAdmin?: ((certificate: PeerCertificate) => boolean) | undefined;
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
  /** Called after every reload, with the reason if the new certificates cannot be used. */
  onReloaded: (problem: string | null) => void = () => {};
  /** Whether the certificates are derived from a secret. The user then knows of no certificate, and none expires. */
  readonly areDerived: boolean;
  readonly #read: () => TlsOptions;
  #usable: LoadedTls;
  /** The latest material and the outcome of parsing it, so that neither outcome is computed twice. */
  #parsed: { readonly material: SecureContextOptions; readonly outcome: Credentials | string } | null = null;

  /** @throws Error if the first result of `read` is invalid. */
  constructor(read: () => TlsOptions, areDerived = false) {
    this.areDerived = areDerived;
    this.#read = read;
    const first = this.#load();
    if (typeof first === 'string') throw new Error(first);
    this.#usable = first;
  }

  get policy(): TlsPolicy {
    return this.#usable.policy;
  }

  /** The same object is returned for as long as the certificates do not change. */
  get credentials(): Credentials {
    return this.#usable.credentials;
  }

  /** Reads the option again, and returns its latest valid value. */
  reload(): LoadedTls {
    const loaded = this.#load();
    if (typeof loaded === 'string') {
      this.onReloaded(`keeping the previous certificates, because the new ones are invalid: ${loaded}`);
    } else {
      this.#usable = loaded;
      this.onReloaded(null);
    }
    return this.#usable;
  }

  /** Reads the options, and returns an error message if they are invalid. */
  #load(): LoadedTls | string {
    try {
      const given = this.#read();
      const problems = validateTlsOptions(given);
      if (problems.length > 0) return problems.join('; ');
      // The options are copied, because a program may renew its certificates by changing them in place.
      const { isOf, isClient, isAdmin, plain } = given;
      const material = materialOf(given);
      if (this.#parsed === null || !isDeepStrictEqual(material, this.#parsed.material))
        this.#parsed = { material, outcome: parse(material, this.areDerived) };
      const { outcome } = this.#parsed;
      return typeof outcome === 'string'
        ? outcome
        : { policy: { isOf, isClient, isAdmin, plain }, credentials: outcome };
    } catch (error) {
      return `tls: ${messageOf(error)}`;
    }
  }
}

/** The options that decide which connections are allowed, apart from the certificates. */
export type TlsPolicy = Pick<TlsOptions, 'isOf' | 'isClient' | 'isAdmin' | 'plain'>;

/** One valid value of the `tls` option. It does not change when the program changes the option. */
export interface LoadedTls {
  readonly policy: TlsPolicy;
  readonly credentials: Credentials;
}

/**
 * Validates the `tls` option and appends any error to `problems`. Returns null if the option is absent or
 * invalid.
 */
export function certificatesOf(given: unknown, problems: string[]): Certificates | null {
  if (given === undefined) return null;
  try {
    return new Certificates(
      typeof given === 'function' ? (given as () => TlsOptions) : () => given as TlsOptions,
    );
  } catch (error) {
    problems.push(messageOf(error));
    return null;
  }
}

/** A program that calls `connect` once per group passes the same certificates many times in a row. */
let lastParsed: WeakRef<Credentials> | null = null;

/** Returns an error message if no connection could ever be made with `material`. */
function parse(material: SecureContextOptions, isDerived: boolean): Credentials | string {
  try {
    const last = lastParsed?.deref();
    // Bun cannot read the certificate of a context.
    const own = isDerived ? parseCertificates(material.cert)[0] : undefined;
    const credentials =
      last && isDeepStrictEqual(material, last.material) ? last : new Credentials(material, own);
    lastParsed = new WeakRef(credentials);
    const { certificates } = credentials.authorities;
    if (certificates.length === 0) return 'tls.ca: every certificate in it is incomplete or malformed';
    // Node can trust a certificate that is not an authority only through `pfx` or through trust settings.
    const mayBeTrusted =
      material.pfx ||
      certificates.some(({ ca, subject, issuer }) => ca || subject === issuer) ||
      String(material.ca).includes('BEGIN TRUSTED');
    return mayBeTrusted
      ? credentials
      : 'tls.ca: expected the certificate of an authority, found only certificates that may not sign others';
  } catch (error) {
    return `tls: ${messageOf(error)}`;
  }
}

export const aRound: Check = expecting('refused, accepted or dialled', (mode) =>
  ['refused', 'accepted', 'dialled'].includes(mode as string),
);
const aCertificate = expecting('the text of a PEM file', (pem) => isCertificate(pem));
const pemUnlessPfx: Check<TlsOptions> = (name, pem, { pfx }) =>
  pem || pfx
    ? []
    : [`${name}: expected the text of a PEM file, found nothing: both sides must present a certificate`];

const tlsOptions: OptionTable<TlsOptions> = {
  ca: required(validateAuthorities),
  key: required(pemUnlessPfx),
  cert: required(pemUnlessPfx),
  pfx: unchecked,
  passphrase: unchecked,
  minVersion: unchecked,
  isOf: aFunction,
  isClient: aFunction,
  isAdmin: aFunction,
  plain: aRound,
};

function validateTlsOptions(options: unknown): string[] {
  // The string may be a secret or a key, so the message does not show it.
  if (typeof options === 'string')
    return ['tls: expected an object of options, found a string; a secret belongs in the option `secret`'];
  if (!isOptions(options) || !isPromiseLike(options)) return validateOptions(options, tlsOptions, 'tls');
  Promise.resolve(options).catch(() => {});
  return ['tls: expected an object of options, found a promise: read the files synchronously'];
}

function validateAuthorities(name: string, ca: unknown, options: TlsOptions): string[] {
  const authorities = [ca ?? []].flat();
  // Without `ca`, Node would trust the public authorities.
  if (authorities.length === 0)
    return [`${name}: expected the certificate of the authority that signs the members' certificates`];
  return authorities.flatMap((pem) => aCertificate(name, pem, options));
}

/**
 * Whether `pem` contains a certificate. Node silently ignores a `ca` value that does not, and then trusts no
 * peer.
 */
const isCertificate = (pem: unknown): boolean =>
  /-----BEGIN (X509 |TRUSTED )?CERTIFICATE-----/.test(String(pem));

function materialOf({ key, cert, ca, pfx, passphrase, minVersion }: TlsOptions): SecureContextOptions {
  const all = Object.entries({ key, cert, ca, pfx, passphrase, minVersion });
  return copyOf(Object.fromEntries(all.filter(([, value]) => value !== undefined))) as SecureContextOptions;
}

function copyOf(value: unknown): unknown {
  if (types.isUint8Array(value)) return Buffer.from(value);
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isOptions(value) || ArrayBuffer.isView(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, copyOf(field)]));
}
