import type { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { certificateBlocks, isValidAt, parseCertificate } from './x509.ts';

/**
 * The certificate authorities in `tls.ca`. OpenSSL differs from "trust exactly these" in two ways, and this
 * class corrects both:
 *
 * - OpenSSL follows every chain up to a self-signed root, so an intermediate without its root would verify
 *   nothing. Such an intermediate is passed to OpenSSL as an explicit trust anchor.
 * - With `pfx`, Node also trusts every other certificate in that file, and an exported file usually holds the
 *   chain up to an organization's root. `verify` refuses what only those certificates have signed.
 */
export class Authorities {
  readonly certificates: readonly X509Certificate[];
  /**
   * The value for Node's `ca` option: a trust anchor for each intermediate whose issuer is not in `ca`, and then the
   * text of each certificate. OpenSSL silently stops reading a text at its first flaw, so with the user's text it could
   * trust fewer authorities than this class reports.
   */
  readonly trusted: readonly string[];
  /** Whether Node's verification is not enough. OpenSSL does not check the validity period of an anchor. */
  readonly #needsVerifying: boolean;
  /** Intermediates that `ca` has signed and that a peer presented out of order. */
  readonly #intermediates: X509Certificate[] = [];

  constructor(ca: unknown, { hasPfx }: { readonly hasPfx: boolean }) {
    const blocks = certificateBlocks(ca);
    const all = blocks.map(({ certificate }) => certificate);
    this.certificates = all;
    // A certificate that has trust settings of its own keeps them.
    const anchors = blocks
      .flatMap(({ text, certificate }) => (text.includes('BEGIN TRUSTED') ? [] : certificate))
      .filter((one) => one.ca && !all.some((issuer) => one.checkIssued(issuer)))
      .map(asTrustAnchor);
    this.trusted = [...anchors, ...blocks.map(({ text }) => text)];
    this.#needsVerifying = hasPfx || anchors.length > 0;
  }

  /**
   * Verifies that one of the authorities has signed a peer that Node has accepted, directly or through
   * intermediates. Returns null if so, and otherwise an error code like those of OpenSSL.
   *
   * Node may have verified a different path than the one to `ca`, so the signature and validity period of
   * every issuer are checked here. Name and path length constraints are checked only on Node's path.
   *
   * @param nowMs - The wall-clock time, in milliseconds since the epoch.
   */
  verify(socket: TLSSocket, nowMs: number): string | null {
    if (!this.#needsVerifying) return null;
    const chain = peerChain(socket);
    const [peer] = chain;
    if (peer === undefined) return NOT_SIGNED_BY_CA;
    const isValid = (issuer: X509Certificate): boolean => isValidAt(issuer, nowMs);
    const candidates = [...this.certificates, ...this.#intermediates, ...chain];
    if (this.#issuersOf(peer, candidates.filter(isValid)) !== null) return null;
    const unlisted = this.#unlistedCertificates(socket, chain);
    const issuers = this.#issuersOf(peer, [...candidates, ...unlisted].filter(isValid));
    if (issuers !== null) {
      this.#intermediates.push(...issuers.filter((issuer) => unlisted.includes(issuer)));
      return null;
    }
    const invalid = this.#issuersOf(peer, [...candidates, ...unlisted])?.find((issuer) => !isValid(issuer));
    if (invalid === undefined) return NOT_SIGNED_BY_CA;
    return nowMs < Date.parse(invalid.validFrom) ? 'CERT_NOT_YET_VALID' : 'CERT_HAS_EXPIRED';
  }

  /**
   * Returns the issuers from `subject` up to an authority, or null if `candidates` hold no such path. Each
   * candidate is followed at most once.
   */
  #issuersOf(subject: X509Certificate, candidates: Iterable<X509Certificate>): X509Certificate[] | null {
    const unused = new Set(candidates);
    const search = (from: X509Certificate): X509Certificate[] | null => {
      if (this.certificates.some((one) => one.raw.equals(from.raw))) return [];
      for (const issuer of unused) {
        const maySign = issuer.ca || this.certificates.includes(issuer);
        if (!maySign || !from.checkIssued(issuer) || !from.verify(issuer.publicKey)) continue;
        unused.delete(issuer);
        const above = search(issuer);
        if (above !== null) return [issuer, ...above];
      }
      return null;
    };
    return search(subject);
  }

  /**
   * Returns every issuer that the peer presented, if `chain` may be incomplete. `getPeerCertificate` stops
   * early when the intermediates are out of order. `getPeerX509Certificate` returns them all.
   */
  #unlistedCertificates(socket: TLSSocket, chain: readonly X509Certificate[]): X509Certificate[] {
    const last = chain.at(-1);
    if (last === undefined || last.subject === last.issuer) return [];
    const issuers: X509Certificate[] = [];
    let issuer = socket.getPeerX509Certificate()?.issuerCertificate;
    for (; issuer !== undefined && issuers.length < CHAIN_LENGTH_MAX; issuer = issuer.issuerCertificate)
      issuers.push(issuer);
    return issuers;
  }
}

/** The code for a certificate that Node accepted only because of an authority in the `pfx` file. */
const NOT_SIGNED_BY_CA = 'NOT_SIGNED_BY_CA';
const CHAIN_LENGTH_MAX = 16;

/** Returns the certificate of the other side, followed by its issuers. Empty if it presented none. */
export function peerChain(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let link: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  while (link?.raw !== undefined && chain.length < CHAIN_LENGTH_MAX) {
    const certificate = parseCertificate(link.raw);
    if (certificate === null) break;
    chain.push(certificate);
    // A self-signed certificate is its own issuer.
    link = link.issuerCertificate === link ? undefined : link.issuerCertificate;
  }
  return chain;
}

/**
 * Returns what `openssl x509 -addtrust anyExtendedKeyUsage` would write. Node's `allowPartialTrustChain` is
 * no substitute: it would make an anchor of every intermediate in `ca` and in `pfx`, and so lift the
 * constraints of the authorities above them.
 */
function asTrustAnchor({ raw }: X509Certificate): string {
  const trustForAnyUsage = Buffer.from('300830060604551d2500', 'hex');
  const lines = Buffer.concat([raw, trustForAnyUsage])
    .toString('base64')
    .replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}
