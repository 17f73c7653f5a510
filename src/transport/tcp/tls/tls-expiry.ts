import type { CertificateProblem, CertificateStatus } from '../../contract.ts';

/** The period in which a certificate, or a caller's credential, is valid. */
export interface Validity extends Omit<CertificateStatus, 'role'> {
  readonly role: CertificateStatus['role'] | 'credential';
}

export interface ValidityProblem {
  readonly reason: Exclude<CertificateProblem, 'untrusted'>;
  readonly message: string;
}

/**
 * Returns a warning if a certificate or a credential is not valid at the wall-clock time `nowMs`, or expires soon. The message
 * does not depend on the time, so that repeats can be recognized.
 */
export function validityProblem(certificate: Validity, nowMs: number): ValidityProblem | null {
  const { role, subject, validFromMs, validToMs } = certificate;
  const name = `${ROLE_NAMES[role]} (${subject})`;
  const failure = role === 'credential' ? 'the members refuse it' : 'new connections that depend on it fail';
  if (nowMs >= validToMs)
    return { reason: 'expired', message: `${name} expired at ${dateOf(validToMs)}, so ${failure}: renew it` };
  // A member does not compare a credential's date of issue with its clock.
  if (nowMs < validFromMs && role !== 'credential') {
    const message = `${name} is not valid before ${dateOf(validFromMs)}, so ${failure}: check the clock`;
    return { reason: 'not-yet-valid', message };
  }
  // Short-lived certificates are renewed automatically, and must not cause a warning in normal operation.
  const noticeMs = Math.min(NOTICE_MAX_MS, (validToMs - validFromMs) / 10);
  if (validToMs - nowMs > noticeMs) return null;
  return { reason: 'expiring', message: `${name} expires at ${dateOf(validToMs)}: renew it before then` };
}

/** Formats a time like 2030-01-31T12:00:00Z. A malformed date in a certificate gives `null`. */
export const dateOf = (ms: number): string => String(new Date(ms).toJSON()).replace('.000', '');

const NOTICE_MAX_MS = 30 * 24 * 60 * 60_000;

const ROLE_NAMES: Readonly<Record<Validity['role'], string>> = {
  own: 'the TLS certificate',
  chain: 'a certificate in the chain of the TLS certificate',
  authority: 'a certificate in tls.ca',
  credential: "this client's credential",
};
