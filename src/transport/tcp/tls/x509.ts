import { X509Certificate } from 'node:crypto';
import type { CertificateStatus } from '../../contract.ts';

/** Returns the certificates in a PEM text or a list of them. Malformed ones are ignored, as Node does. */
export function parseCertificates(pem: unknown, { withTrustSettings = true } = {}): X509Certificate[] {
  return ([pem].flat().join('\n').match(PEM_CERTIFICATE) ?? [])
    .filter((block) => withTrustSettings || !block.includes('BEGIN TRUSTED'))
    .flatMap((block) => parseCertificate(block) ?? []);
}

const PEM_CERTIFICATE = /^\uFEFF?-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----[^-]+-----END [^-]+-----/gm;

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
