import { createPrivateKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto';

export const DAY_MS = 24 * 60 * 60_000;

/** A certificate and its private key, as PEM text. */
export interface Issued {
  readonly name: string;
  readonly key: string;
  readonly cert: string;
}

export interface CertificateRequest {
  /** The issuer. Without one, the certificate is self-signed. */
  readonly by?: Issued;
  readonly isAuthority?: boolean;
  /** The organisational units of the subject. Not for authorities. */
  readonly units?: readonly string[];
  readonly dnsNames?: readonly string[];
  /** The only extended key usage. Without one, every usage is allowed. */
  readonly usage?: 'serverAuth' | 'clientAuth';
  /** A name constraint: the only DNS name for which this authority may sign. */
  readonly permits?: string;
  /** The length of an RSA key, in place of an Ed25519 key. */
  readonly rsaBits?: number;
  /** Default: a day ago. */
  readonly fromMs?: number;
  /** Default: in a year. */
  readonly toMs?: number;
}

/** Issues a certificate in memory, so that tests can choose dates and need no `openssl`. */
export function issue(name: string, request: CertificateRequest = {}): Issued {
  const { by, isAuthority, dnsNames, usage, permits } = request;
  const { fromMs = Date.now() - DAY_MS, toMs = Date.now() + 365 * DAY_MS } = request;
  const { publicKey, privateKey } = request.rsaBits
    ? generateKeyPairSync('rsa', { modulusLength: request.rsaBits })
    : generateKeyPairSync('ed25519');
  const signer = by ? createPrivateKey(by.key) : privateKey;
  const isRsa = signer.asymmetricKeyType === 'rsa';
  const algorithm = isRsa ? sequence(oid('2a864886f70d01010b'), der(0x05)) : sequence(oid('2b6570'));
  const attribute = (id: string, value: string): Buffer => der(0x31, sequence(oid(id), der(0x0c, value)));
  const nameOf = (commonName: string, units: readonly string[] = []): Buffer =>
    sequence(...units.map((unit) => attribute('55040b', unit)), attribute('550403', commonName));
  const time = (ms: number): Buffer =>
    der(0x18, `${new Date(ms).toISOString().replace(/\D/g, '').slice(0, 14)}Z`);
  const extension = (id: string, ...values: Buffer[]): Buffer =>
    sequence(oid(id), der(0x04, sequence(...values)));
  const extensions = [
    isAuthority ? extension('551d13', der(0x01, hex('ff'))) : extension('551d13'),
    dnsNames ? extension('551d11', ...dnsNames.map((one) => der(0x82, one))) : [],
    usage ? extension('551d25', oid(usage === 'serverAuth' ? '2b06010505070301' : '2b06010505070302')) : [],
    permits ? extension('551d1e', der(0xa0, sequence(der(0x82, permits)))) : [],
  ].flat();
  const signed = sequence(
    der(0xa0, integer(2)),
    integer(1),
    algorithm,
    nameOf(by?.name ?? name),
    sequence(time(fromMs), time(toMs)),
    nameOf(name, request.units),
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions)),
  );
  const signature = der(0x03, hex('00'), sign(isRsa ? 'sha256' : null, signed, signer));
  const cert = new X509Certificate(sequence(signed, algorithm, signature)).toString();
  return { name, cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/** Returns an unencrypted PKCS #12 file with the key and certificate of `own`, followed by `chain`. */
export function pfxOf(own: Issued, ...chain: Issued[]): Buffer {
  const pkcs = '2a864886f70d01';
  const tagged = (id: string, value: Buffer): Buffer => sequence(oid(pkcs + id), der(0xa0, value));
  const data = (...items: Buffer[]): Buffer => tagged('0701', der(0x04, sequence(...items)));
  const key = tagged('0c0a0101', createPrivateKey(own.key).export({ type: 'pkcs8', format: 'der' }));
  const certificates = [own, ...chain].map(({ cert }) =>
    tagged('0c0a0103', tagged('091601', der(0x04, new X509Certificate(cert).raw))),
  );
  return sequence(integer(3), data(data(key, ...certificates)));
}

function der(tag: number, ...contents: (Buffer | string)[]): Buffer {
  const body = Buffer.concat(contents.map((part) => Buffer.from(part)));
  const { length } = body;
  const lengthBytes =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...lengthBytes]), body]);
}

const hex = (digits: string): Buffer => Buffer.from(digits, 'hex');
const sequence = (...items: Buffer[]): Buffer => der(0x30, ...items);
const oid = (digits: string): Buffer => der(0x06, hex(digits));
const integer = (value: number): Buffer => der(0x02, Buffer.from([value]));
