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
