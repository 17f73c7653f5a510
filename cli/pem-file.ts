import { createPrivateKey, createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { separateBlocks } from '../src/transport/tcp/tls/x509.ts';
import { type CliEnvironment, FileRefused } from './environment.ts';

/** @throws FileRefused */
export function readPrivateKey(env: CliEnvironment, path: string): KeyObject {
  return readPem(env, path, 'a private key in PEM format, without a passphrase', (key) =>
    createPrivateKey({ key, passphrase: '' }),
  );
}

/** @throws FileRefused */
export function readPublicKey(env: CliEnvironment, path: string): KeyObject {
  return readPem(env, path, 'a public key in PEM format', createPublicKey);
}

/** @throws FileRefused */
export function readCertificate(env: CliEnvironment, path: string): X509Certificate {
  return readPem(env, path, 'a certificate in PEM format', (text) => new X509Certificate(text));
}

function readPem<T>(env: CliEnvironment, path: string, expected: string, parse: (text: string) => T): T {
  const text = env.readText(path, 'text');
  try {
    return parse(separateBlocks(text));
  } catch (cause) {
    throw new FileRefused(`${path}: expected ${expected}`, { cause });
  }
}
