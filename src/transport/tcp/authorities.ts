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
 */
export function isSignedByCa({ ca, pfx }: TlsOptions, peer: DetailedPeerCertificate): boolean {
  if (pfx === undefined) return true;
  const pems = [ca].flat().join('\n').match(PEM_CERTIFICATE) ?? [];
  const authorities = pems.map((pem) => new X509Certificate(pem));
  // Node links the presented certificates by name only, so verify the signature of every link.
  for (let link = peer; link.raw !== undefined; link = link.issuerCertificate) {
    const certificate = new X509Certificate(link.raw);
    if (authorities.some((one) => one.raw.equals(link.raw) || hasSigned(one, certificate))) return true;
    const { issuerCertificate: issuer } = link;
    if (issuer === undefined || issuer === link) return false;
    const intermediate = new X509Certificate(issuer.raw);
    if (!intermediate.ca || !hasSigned(intermediate, certificate)) return false;
  }
  return false;
}

const PEM_CERTIFICATE = /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----[^-]+-----END [^-]+-----/g;

const hasSigned = (issuer: X509Certificate, certificate: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
