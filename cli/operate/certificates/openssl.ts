import { execFile } from 'node:child_process';
import { type KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf } from '../../../src/platform/thrown-value.ts';

export interface Authority {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

export interface CertificateRequest {
  /** The subject in OpenSSL's notation, such as `/CN=n1`. It is not escaped. */
  readonly subject: string;
  /** Lines in the syntax of OpenSSL's `x509v3_config`. They are not escaped. */
  readonly extensions: readonly string[];
  readonly days: number;
  /** The private key of the subject. */
  readonly key: KeyObject;
  /** The signing authority, or null for a self-signed certificate. */
  readonly issuer: Authority | null;
}

/** Replaces the system's configuration, which may be missing or may add fields of its own. */
const CONFIGURATION = '[req]\ndistinguished_name = name\n[name]\n';

/**
 * Issues a certificate with the system's `openssl`, because Node.js can create keys but no certificates.
 *
 * @param scratch - A private folder for the input files, which include keys. The caller must remove it.
 * @throws Error if `openssl` is missing or fails, or if the signal is aborted.
 */
export async function issueCertificate(
  { subject, extensions, days, key, issuer }: CertificateRequest,
  scratch: string,
  signal: AbortSignal,
): Promise<X509Certificate> {
  // The file names are fixed and relative, so that openssl cannot take a path for an option or a URI.
  const input = (name: string, text: string): string => {
    writeFileSync(join(scratch, name), text, { mode: 0o600 });
    return name;
  };
  const keyFile = input('subject.key', pemOf(key));
  const config = input('openssl.cnf', CONFIGURATION);
  const request = ['-new', '-sha256', '-config', config, '-key', keyFile, '-subj', subject];
  await openssl(['req', ...request, '-out', 'subject.csr'], scratch, signal);
  const signer =
    issuer === null
      ? ['-signkey', keyFile]
      : ['-CA', input('ca.pem', issuer.certificate.toString()), '-CAkey', input('ca.key', pemOf(issuer.key))];
  const fields = [
    ['-days', String(days)],
    ['-set_serial', `0x${randomBytes(16).toString('hex')}`],
    ['-extfile', input('subject.ext', `${extensions.join('\n')}\n`)],
  ].flat();
  const files = ['-in', 'subject.csr', '-out', 'subject.pem'];
  await openssl(['x509', '-req', '-sha256', ...signer, ...fields, ...files], scratch, signal);
  return new X509Certificate(readFileSync(join(scratch, 'subject.pem')));
}

export function pemOf(privateKey: KeyObject): string {
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Runs `openssl` to its end even after an abort, so that it no longer uses the folder when that is removed. */
async function openssl(args: readonly string[], cwd: string, signal: AbortSignal): Promise<void> {
  const failure = await new Promise<string | null>((resolve) => {
    execFile('openssl', args, { cwd, windowsHide: true }, (error, _, stderr) => {
      if (error === null) resolve(null);
      else if (codeOf(error) === 'ENOENT') resolve(NOT_INSTALLED);
      else resolve(`openssl ${args[0]} failed: ${stderr.trim() || error.message}`);
    });
  });
  signal.throwIfAborted();
  if (failure !== null) throw new Error(failure);
}

const NOT_INSTALLED =
  'The openssl program was not found on the PATH. Install it, for example with `apt-get install openssl`, ' +
  '`apk add openssl` or `brew install openssl`. On Windows, run this command in Git Bash, which includes it.';
