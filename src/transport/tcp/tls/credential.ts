// A caller's credential is `kontiki-caller.NAME.KEY.CERTIFICATE.AUTHORITY`, with one authority for each secret of a rotation. All but
// the name is in base64url. It has only the certificate of the members' authority, so its holder can verify a member, but cannot pose
// as one. Its own certificate carries the `NamedCaller` as a URI among its alternative names, and the name in the string is only a label.
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type { NamedCaller } from '../../../platform/grants.ts';
import type { TlsOptions } from './tls-options.ts';

const PREFIX = 'kontiki-caller.';
/**
 * A release that adds a restriction needs another number, so that earlier members refuse the credential. Number 2 is for the grant
 * `admin:read`, whose holder a member of 0.13.0 would let use the sessions that it has found in a backup.
 */
const schemeOf = ({ grants }: NamedCaller): string =>
  `kontiki-caller-${grants.includes('admin:read') ? 2 : 1}:`;
const KNOWN_SCHEME = /^URI:kontiki-caller-[12]:/;

export const isCredential = (text: string): boolean => text.startsWith(PREFIX);

export function uriOf(caller: NamedCaller): string {
  return schemeOf(caller) + Buffer.from(JSON.stringify(caller)).toString('base64url');
}

/** A member must have verified the certificate first. Returns null if it has another scheme. */
export function callerIn({
  subjectaltname = '',
}: {
  readonly subjectaltname?: string | undefined;
}): NamedCaller | null {
  if (!KNOWN_SCHEME.test(subjectaltname)) return null;
  return JSON.parse(Buffer.from(subjectaltname.replace(KNOWN_SCHEME, ''), 'base64url').toString());
}

/** Returns what a credential says about its holder, without verifying it. Returns null for any other text. */
export function callerOfCredential(text: string): NamedCaller | null {
  if (!isCredential(text)) return null;
  try {
    const certificate = new X509Certificate(Buffer.from(text.split('.')[3] ?? '', 'base64url'));
    return callerIn({ subjectaltname: certificate.subjectAltName });
  } catch {
    return null;
  }
}

export function encodeCredential(
  name: string,
  key: KeyObject,
  certificates: readonly X509Certificate[],
): string {
  const parts = [key.export({ type: 'pkcs8', format: 'der' }), ...certificates.map(({ raw }) => raw)];
  return PREFIX + [name, ...parts.map((part) => part.toString('base64url'))].join('.');
}

/** Returns null if the credential is damaged. */
export function decodeCredential(text: string): TlsOptions | null {
  const [, , der, ...rest] = text.split('.').map((part) => Buffer.from(part, 'base64url'));
  try {
    const key = createPrivateKey({ key: der as Buffer, format: 'der', type: 'pkcs8' });
    const [own, ...authorities] = rest.map((raw) => new X509Certificate(raw));
    if (authorities.length === 0 || !own?.checkPrivateKey(key)) return null;
    return {
      ca: authorities.map(String),
      cert: String(own),
      key: key.export({ type: 'pkcs8', format: 'pem' }),
    };
  } catch {
    return null;
  }
}
