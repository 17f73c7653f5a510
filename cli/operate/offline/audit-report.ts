import { createHash, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { packageVersion } from '../../../src/tooling/package.ts';
import { FileRefused } from '../../environment.ts';

/**
 * An audit report is JSON whose second line holds the signature:
 *
 *     {
 *       "signature": "<Ed25519, in base64>",
 *       "audit": { ... },
 *       "directories": [ ... ]
 *     }
 *
 * The signature covers the bytes of all other lines, which are valid JSON themselves. No canonical form of JSON
 * is involved, so `sed` and `openssl` can check it. The text is ASCII, which survives any code page.
 */
const SIGNATURE_LINE = /^\{\n {2}"signature": "([A-Za-z0-9+/]{85}[AQgw]==)",\n/;
export const AUDIT_FORMAT = 'kontiki-audit-1';

/** @throws FileRefused unless the key is an Ed25519 key. */
export function requireEd25519(key: KeyObject, path: string): KeyObject {
  if (key.asymmetricKeyType === 'ed25519') return key;
  throw new FileRefused(
    `${path}: found a key of type ${key.asymmetricKeyType}, expected ed25519. ` +
      'Create one with `openssl genpkey -algorithm ed25519 -out audit.key`.',
  );
}

/** Returns the text of an audit report for the results of `kontiki verify`. */
export function signReport(results: object, privateKey: KeyObject): string {
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  const audit = {
    format: AUDIT_FORMAT,
    time: new Date().toISOString(),
    version: packageVersion(),
    publicKeySha256: createHash('sha256').update(publicKey).digest('hex'),
  };
  const signed = `${JSON.stringify({ audit, ...results }, null, 2)}\n`.replace(
    /[^\n -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  const signature = sign(null, Buffer.from(signed), privateKey).toString('base64');
  return `{\n  "signature": "${signature}",\n${signed.slice('{\n'.length)}`;
}

/** Checks the signature of an audit report. Returns the signed text, or why the report is invalid. */
export function checkSignature(
  report: string,
  publicKey: KeyObject,
): { readonly signed: string } | { readonly problem: string } {
  // Windows tools change line ends. That cannot change the meaning, because JSON strings have no line breaks.
  const text = report.replaceAll('\r\n', '\n');
  const [head, signature] = SIGNATURE_LINE.exec(text) ?? [];
  if (head === undefined || signature === undefined) {
    return { problem: 'its second line is not a signature. It was never signed, or has been reformatted' };
  }
  const signed = `{\n${text.slice(head.length)}`;
  if (verify(null, Buffer.from(signed), publicKey, Buffer.from(signature, 'base64'))) return { signed };
  return { problem: 'the signature does not match. The report was changed, or signed with another key' };
}
