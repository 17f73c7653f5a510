import { readFileSync } from 'node:fs';
import { InvalidOptions } from '../../common/errors.ts';
import type { TcpTransportOptions, TlsOptions } from '../../transport/index.ts';
import type { MemberModule } from '../options.ts';
import type { MemberSettings } from '../settings.ts';
import { encryptedKeyProblem } from './certificate-files.ts';

export type Credentials = Pick<TcpTransportOptions, 'secret' | 'plain' | 'tls'>;

/** Returns null if the instance has neither a secret nor certificates. */
export function credentialsOf(settings: MemberSettings, module: MemberModule): Credentials | null {
  const { certs, secret, plain } = settings;
  if (module.tls !== undefined && (certs !== null || secret !== undefined)) {
    const other = certs === null ? 'a secret' : 'KONTIKI_CERTS or `certs`';
    throw new InvalidOptions([`module: it exports \`tls\`, and ${other} is set too; use one of them`]);
  }
  if (secret !== undefined) return { secret, plain };
  const tls = certs === null ? module.tls : () => readCertificates(certs);
  if (tls !== undefined) return { tls: plain === undefined ? tls : () => ({ ...tls(), plain }) };
  if (plain === undefined) return null;
  throw new InvalidOptions([
    'KONTIKI_PLAIN: this instance has no credentials to adopt; set KONTIKI_SECRET too',
  ]);
}

function readCertificates(certs: NonNullable<MemberSettings['certs']>): TlsOptions {
  const key = readPem(certs.key);
  const problem = encryptedKeyProblem(certs.key, String(key));
  if (problem !== null)
    throw new Error(
      `${problem}. To keep it encrypted, export \`tls\` from \`module\` instead of setting KONTIKI_CERTS`,
    );
  return { ca: readPem(certs.ca), cert: readPem(certs.cert), key };
}

/** OpenSSL decodes the bytes and skips whatever surrounds the blocks, but its errors name no file. */
function readPem(path: string): Buffer {
  const bytes = readFileSync(path);
  if (bytes.includes('-----BEGIN ')) return bytes;
  throw new Error(`${path} has no line "-----BEGIN ...": save it in PEM format, as UTF-8`);
}
