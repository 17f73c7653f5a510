// A cluster's shared secret determines the key of a certificate authority, with which each process signs a certificate for a new
// key of its own. So a peer is verified as with the option `tls`, and the secret itself never travels.
//
// The derivation is a protocol between releases. Version 1 stretches the secret with scrypt, takes the result as the seed of an
// Ed25519 key, and names the authority after the public key. Another version needs another salt, and must trust this one too.
import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes, scrypt } from 'node:crypto';
import type { Issuer } from './certificate-writer.ts';
import { Certificates, type TlsOptions } from './tls-options.ts';

/** One secret, or several in a list or separated by commas. The first one signs, and all are trusted. */
export type Secret = string | readonly string[];

/** Any peer that can connect sees a signature of the authority, and can then try secrets offline. */
const LENGTH_MIN = 32;
const SECRETS_MAX = 8;
/** `${NAME}`, `$(NAME)`, `{{NAME}}`, `$NAME` or `%NAME%`. Every member would get the same text, so the cluster would form. */
const PLACEHOLDER = /^(\$\{.*\}|\$\(.*\)|\{\{.*\}\}|\$[A-Z\d_]+|%\w+%)$/;
const SALT = 'kontiki authority 1';
const STRETCH = { N: 2 ** 14, r: 8, p: 1 };
/** The PKCS #8 encoding of an Ed25519 key, up to its seed (RFC 8410, section 7). */
const KEY_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');
/** No clock can make a certificate invalid. Deno reads no earlier date, and RFC 5280 means "no end" by the later one. */
const FOREVER = { validFromMs: 0, validToMs: Date.UTC(9999, 11, 31, 23, 59, 59) };

export function newSecret(): string {
  return randomBytes(32).toString('hex');
}

export function secretsIn(secret: Secret): string[] {
  return [secret].flat().flatMap((text) => text.match(/[^\s,]+/g) ?? []);
}

/** Checks the option `secret`. No message shows any part of it. */
export function aSecret(name: string, secret: unknown): string[] {
  const remedy = 'Create one with `npx kontiki secret`';
  if (![secret].flat().every((text) => typeof text === 'string'))
    return [`${name}: expected a string or a list of strings. ${remedy}`];
  const secrets = secretsIn(secret as Secret);
  if (secrets.length === 0) return [`${name}: it is empty. ${remedy}`];
  if (secrets.length > SECRETS_MAX) return [`${name}: expected at most ${SECRETS_MAX} secrets`];
  if (secrets.some((one) => PLACEHOLDER.test(one)))
    return [`${name}: it is a placeholder that nothing has replaced; write its value`];
  // Some ways to set a variable remove quotes, and others do not.
  if (secrets.some((one) => /[^!-~]|["']/.test(one)))
    return [`${name}: expected only printable ASCII characters, and no quotes. ${remedy}`];
  if (secrets.every(({ length }) => length >= LENGTH_MIN)) return [];
  const split = secrets.length > 1 ? ' Commas and white space separate several secrets.' : '';
  return [`${name}: a secret of under ${LENGTH_MIN} characters could be guessed.${split} ${remedy}`];
}

export function aSecretWithoutTls(
  name: string,
  secret: unknown,
  { tls }: { readonly tls?: unknown },
): string[] {
  return tls === undefined ? aSecret(name, secret) : [`${name}: \`tls\` is set too; use one of them`];
}

/**
 * Resolves with the certificates of a holder of `secret`, which `aSecret` must have accepted. A holder could sign any
 * certificate, so one kind serves for members, clients and operators alike.
 */
export async function certificatesFor(secret: Secret, plain?: TlsOptions['plain']): Promise<Certificates> {
  const secrets = secretsIn(secret);
  const material = await remembered(materials, secrets.join(), () => materialOf(secrets));
  return new Certificates(() => ({ ...material, isOf: isOfEveryMember, plain }), true);
}

const isOfEveryMember = (): boolean => true;

/** Stretching is slow on purpose, and clients share their connections only if they present the same certificate. */
const materials = new Map<string, Promise<TlsOptions>>();
const REMEMBERED_MAX = 64;

function remembered<Value>(values: Map<string, Value>, key: string, compute: () => Value): Value {
  const value = values.get(key) ?? compute();
  if (values.size === REMEMBERED_MAX) values.clear();
  values.set(key, value);
  return value;
}

async function materialOf(secrets: readonly string[]): Promise<TlsOptions> {
  const [seeds, { issueCertificate }] = await Promise.all([
    Promise.all(secrets.map(stretch)),
    import('./certificate-writer.ts'),
  ]);
  const authorities: Issuer[] = [];
  for (const seed of seeds) {
    const key = createPrivateKey({ key: Buffer.concat([KEY_HEAD, seed]), format: 'der', type: 'pkcs8' });
    // OpenSSL would try only the first of two authorities with one name.
    const name = `Kontiki secret ${createPublicKey(key).export({ format: 'jwk' }).x}`;
    authorities.push({
      key,
      certificate: issueCertificate({ role: 'authority', name, key, issuer: null, ...FOREVER }),
    });
  }
  const { privateKey: key } = generateKeyPairSync('ed25519');
  const issuer = authorities[0] as Issuer;
  return {
    ca: authorities.map(({ certificate }) => certificate.toString()),
    cert: issueCertificate({ role: 'holder', name: 'secret', key, issuer, ...FOREVER }).toString(),
    key: key.export({ type: 'pkcs8', format: 'pem' }),
  };
}

function stretch(secret: string): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    scrypt(secret, SALT, 32, STRETCH, (error, seed) => (error === null ? resolve(seed) : reject(error))),
  );
}
