import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate } from 'node:tls';
import type { TlsOptions } from './tls-options.ts';

/**
 * Returns whether a certificate that Node has accepted was signed by one of the authorities in `ca`, directly
 * or through intermediates.
 *
 * Without `pfx`, Node trusts only `ca`, so its own verification is enough. With `pfx`, Node also trusts every
 * other certificate in that file, and an exported file usually holds the chain up to an organization's root.
 * Anything signed by that root would then be accepted as a member.
 *
 * Node may have verified a different path than the one to `ca`, so the signature and validity period of every
 * issuer are checked here. Name and path length constraints are checked only on Node's path.
 *
 * @param nowMs - The wall-clock time, in milliseconds since the epoch.
 */
export function isSignedByCa({ ca, pfx }: TlsOptions, peer: DetailedPeerCertificate, nowMs: number): boolean {
  if (pfx === undefined) return true;
  const authorities = ([ca].flat().join('\n').match(PEM_CERTIFICATE) ?? []).flatMap(
    (pem) => parse(pem) ?? [],
  );
  const hasSigned = (issuer: X509Certificate, subject: X509Certificate): boolean =>
    Date.parse(issuer.validFrom) <= nowMs &&
    nowMs <= Date.parse(issuer.validTo) &&
    subject.checkIssued(issuer) &&
    subject.verify(issuer.publicKey);
  let subject: X509Certificate | null = null;
  for (let link: DetailedPeerCertificate | undefined = peer; link !== undefined; ) {
    const certificate = parse(link.raw);
    if (certificate === null) return false;
    if (subject !== null && !(certificate.ca && hasSigned(certificate, subject))) return false;
    if (authorities.some((one) => one.raw.equals(certificate.raw) || hasSigned(one, certificate)))
      return true;
    subject = certificate;
    // A self-signed certificate is its own issuer.
    link = link.issuerCertificate === link ? undefined : link.issuerCertificate;
  }
  return false;
}

const PEM_CERTIFICATE = /^\uFEFF?-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----[^-]+-----END [^-]+-----/gm;

/** Returns null for a malformed certificate. Node also ignores those in `ca`. */
function parse(encoded: string | Buffer): X509Certificate | null {
  try {
    return new X509Certificate(encoded);
  } catch {
    return null;
  }
}
