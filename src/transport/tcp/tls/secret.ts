// A cluster's shared secret determines the key of a certificate authority, with which each process signs a certificate for a new
// key of its own. So a peer is verified as with the option `tls`, and the secret itself never travels.
//
// The derivation is a protocol between releases. Version 1 stretches the secret with scrypt, takes the result as the seed of an
// Ed25519 key, and names the authority after the public key. Another version needs another salt, and must trust this one too.
//
// A second authority, whose seed is an HMAC of the first seed, signs the credentials of named callers. Only the holders of the
// secret trust it, so a caller never takes another caller's certificate for a member's.
import {
  createHmac,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  scrypt,
} from 'node:crypto';
import type { NamedCaller } from '../../../platform/grants.ts';
import type { CertificateRequest, Issuer } from './certificate-writer.ts';
import { decodeCredential, encodeCredential, isCredential, uriOf } from './credential.ts';
import { Certificates, type TlsOptions } from './tls-options.ts';
import { hasAdminUnit } from './tls-verification.ts';

/** One secret, or several in a list or separated by commas. The first one signs, and all are trusted. */
export type Secret = string | readonly string[];

/** Any peer that can connect sees a signature of the authority, and can then try secrets offline. */
const LENGTH_MIN = 32;
const SECRETS_MAX = 8;
/** `${NAME}`, `$(NAME)`, `{{NAME}}`, `$NAME` or `%NAME%`. Every member would get the same text, so the cluster would form. */
const PLACEHOLDER = /^(\$\{.*\}|\$\(.*\)|\{\{.*\}\}|\$[A-Z\d_]+|%\w+%)$/;
const SALT = 'kontiki authority 1';
const CALLERS_LABEL = 'kontiki callers 1';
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

/** Checks the option `secret` of a client, which may be a credential. No message shows any part of it. */
export function aSecret(name: string, secret: unknown): string[] {
  const remedy = 'Create one with `npx kontiki secret`';
  if (![secret].flat().every((text) => typeof text === 'string'))
    return [`${name}: expected a string or a list of strings. ${remedy}`];
  const secrets = secretsIn(secret as Secret);
  if (secrets.length === 0) return [`${name}: it is empty. ${remedy}`];
  if (secrets.some(isCredential)) {
    const isWhole = secrets.length === 1 && decodeCredential(secrets[0] as string) !== null;
    return isWhole ? [] : [`${name}: expected one whole credential, as \`kontiki credential\` prints it`];
  }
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

/** Checks an option for which a credential is not enough. */
export function aClusterSecret(name: string, secret: unknown): string[] {
  const problems = aSecret(name, secret);
  if (problems.length > 0 || !holdsCredential(secret as Secret)) return problems;
  return [`${name}: expected the cluster's secret, found a caller's credential, which only a client can use`];
}

export const holdsCredential = (secret: Secret): boolean => secretsIn(secret).some(isCredential);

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
  return new Certificates(() => ({ ...material, isOf, plain }), true);
}

/** A holder of the secret may be any member. The certificate of a credential lacks the admin's unit, and is no member's. */
const isOf: TlsOptions['isOf'] = (_id, certificate) => hasAdminUnit(certificate);

/** The certificate never expires, because the members check the expiry themselves, and can then say why they refuse. */
export async function credentialFor(secret: Secret, caller: NamedCaller): Promise<string> {
  const { members, callers, issue } = await authoritiesOf(secretsIn(secret));
  const own = issue({ role: 'client', name: caller.name, uri: uriOf(caller), issuer: callers[0] as Issuer });
  return encodeCredential(
    caller.name,
    own.key,
    [own, ...members].map(({ certificate }) => certificate),
  );
}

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
  if (secrets.some(isCredential)) return decodeCredential(secrets[0] as string) as TlsOptions;
  const { members, callers, issue } = await authoritiesOf(secrets);
  const { key, certificate } = issue({ role: 'holder', name: 'secret', issuer: members[0] as Issuer });
  return {
    ca: [...members, ...callers].map((authority) => authority.certificate.toString()),
    cert: certificate.toString(),
    key: key.export({ type: 'pkcs8', format: 'pem' }),
  };
}

/** The authorities of each secret, in order. */
interface Authorities {
  readonly members: readonly Issuer[];
  readonly callers: readonly Issuer[];
  /** Returns a new key with its certificate. */
  issue(request: Pick<CertificateRequest, 'role' | 'name' | 'uri' | 'issuer'>): Issuer;
}

async function authoritiesOf(secrets: readonly string[]): Promise<Authorities> {
  const [seeds, { issueCertificate }] = await Promise.all([
    Promise.all(secrets.map(stretch)),
    import('./certificate-writer.ts'),
  ]);
  const authorityOf = (seed: Buffer): Issuer => {
    const key = createPrivateKey({ key: Buffer.concat([KEY_HEAD, seed]), format: 'der', type: 'pkcs8' });
    // OpenSSL would try only the first of two authorities with one name.
    const name = `Kontiki secret ${createPublicKey(key).export({ format: 'jwk' }).x}`;
    return { key, certificate: issueCertificate({ role: 'authority', name, key, issuer: null, ...FOREVER }) };
  };
  return {
    members: seeds.map(authorityOf),
    callers: seeds.map((seed) => authorityOf(createHmac('sha256', seed).update(CALLERS_LABEL).digest())),
    issue(request) {
      const { privateKey: key } = generateKeyPairSync('ed25519');
      return { key, certificate: issueCertificate({ ...request, key, ...FOREVER }) };
    },
  };
}

function stretch(secret: string): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    scrypt(secret, SALT, 32, STRETCH, (error, seed) => (error === null ? resolve(seed) : reject(error))),
  );
}
