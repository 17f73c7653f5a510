import { X509Certificate } from 'node:crypto';
import type { CertificateStatus } from '../../contract.ts';

/** Returns the certificates in a PEM text or a list of them. Malformed ones are ignored. */
export function parseCertificates(pem: unknown): X509Certificate[] {
  return certificateBlocks(pem).map(({ certificate }) => certificate);
}

/** A well-formed certificate, with the PEM text that it was read from. The text also has its trust settings. */
export interface CertificateBlock {
  readonly text: string;
  readonly certificate: X509Certificate;
}

export function certificateBlocks(pem: unknown): CertificateBlock[] {
  return (separateBlocks([pem].flat().join('\n')).match(PEM_CERTIFICATE) ?? []).flatMap((text) => {
    const certificate = parseCertificate(text);
    return certificate === null ? [] : { text, certificate };
  });
}

const PEM_CERTIFICATE = /^\uFEFF?-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----[^-]+-----END [^-]+-----/gm;

/**
 * Breaks the line after each PEM block. `cat` puts the next file on that line if the first lacks a final newline, and
 * OpenSSL then reads neither block.
 */
export function separateBlocks(pem: string): string {
  return pem.replace(/(-----END [A-Z\d ]+-----)[ \t]*(?=[^ \t\r\n])/g, '$1\n');
}

/** Returns null for a malformed certificate. */
export function parseCertificate(encoded: string | Buffer): X509Certificate | null {
  try {
    return new X509Certificate(encoded);
  } catch {
    return null;
  }
}

/** @param nowMs - The wall-clock time, in milliseconds since the epoch. */
export function isValidAt({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs < Date.parse(validTo);
}

export function statusOf(role: CertificateStatus['role'], certificate: X509Certificate): CertificateStatus {
  // The subject is empty if the certificate has only alternative names.
  const { subject, subjectAltName, validFrom, validTo } = certificate;
  return Object.freeze({
    role,
    subject: subject?.replaceAll('\n', ', ') || (subjectAltName ?? ''),
    validFromMs: Date.parse(validFrom),
    validToMs: Date.parse(validTo),
  });
}

/** The shortest RSA or DSA key that OpenSSL accepts at the security level that Node.js sets. */
const KEY_BITS_MIN = 2048;

/** Describes the first of the certificates whose key is too short for OpenSSL, or returns null. */
export function shortKeyIn(certificates: readonly X509Certificate[]): string | null {
  for (const certificate of certificates) {
    const bits = keyBitsOf(certificate);
    if (bits === undefined || bits >= KEY_BITS_MIN) continue;
    const { subject } = statusOf('chain', certificate);
    return `the key of ${subject} is too short, with ${bits} bits. Replace it with one of at least ${KEY_BITS_MIN} bits`;
  }
  return null;
}

/** Reading a key throws if OpenSSL does not know its algorithm, and a peer can present any certificate. */
function keyBitsOf(certificate: X509Certificate): number | undefined {
  try {
    return certificate.publicKey.asymmetricKeyDetails?.modulusLength;
  } catch {
    return undefined;
  }
}
