import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { formatValue } from '../../raft/option-validation.ts';
import { separateBlocks } from '../../transport/tcp/tls/x509.ts';
import type { Found } from './reader.ts';

export type CertificateFile = 'ca' | 'cert' | 'key';

/**
 * Finds a file in the directory of `KONTIKI_CERTS`, under the name that `kontiki certs` gives it or that of a
 * Kubernetes secret. If there is neither, it appends a message to `problems` and returns null.
 *
 * @param holder - The id of a member, `client` or `admin`.
 */
export function findCertificateFile(
  { value, source }: Found,
  file: CertificateFile,
  holder: string,
  problems: string[],
): string | null {
  const names = {
    ca: ['ca.pem', 'ca.crt'],
    cert: [`${holder}.pem`, 'tls.crt'],
    key: [`${holder}.key`, 'tls.key'],
  }[file];
  const path = names.map((name) => join(value, name)).find(existsSync) ?? null;
  if (path === null)
    problems.push(`${source}: found neither ${names.join(' nor ')} in ${formatValue(value)}`);
  return path;
}

/**
 * Returns what to do if the key at `path` needs a passphrase, which no variable or flag can give, and
 * otherwise null.
 */
export function encryptedKeyProblem(path: string, pem: string): string | null {
  // OpenSSL uses the first key of a file.
  const header = /-----BEGIN [A-Z ]*PRIVATE KEY-----(\s*Proc-Type: *4,ENCRYPTED)?/.exec(pem)?.[0];
  if (!header?.includes('ENCRYPTED') || isReadable(pem)) return null;
  return `the key in ${path} is encrypted: decrypt it with \`openssl pkey -in FILE -out NEW_FILE\`, and use the new file in its place`;
}

/** Asks OpenSSL as the transport will, because it reads an encrypted key whose passphrase is empty. */
function isReadable(pem: string): boolean {
  try {
    createSecureContext({ key: separateBlocks(pem) });
    return true;
  } catch {
    return false;
  }
}
