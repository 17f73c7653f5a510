import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, Server, TLSSocket } from 'node:tls';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { TlsOptions } from '../../../src/transport/tcp/tls/tls-options.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { type CertificateRequest, DAY_MS, type Issued, issue, pfxOf } from '../pki.ts';
import { type TcpReplica, TcpWorld, until } from './world.ts';

afterEach(() => vi.restoreAllMocks());
const world = TcpWorld.perTest();

const root = issue('root', { isAuthority: true });
const authority = (name: string, by: Issued, request: CertificateRequest = {}) =>
  issue(name, { by, isAuthority: true, ...request });
const member = (id: string, by: Issued = root, request: CertificateRequest = {}) =>
  issue(id, { by, dnsNames: [id], ...request });
const pem = (ca: Issued, own: Issued, ...chain: Issued[]): TlsOptions => ({
  ca: ca.cert,
  key: own.key,
  cert: [own, ...chain].map(({ cert }) => cert).join(''),
});
const pfx = (ca: Issued, own: Issued, ...chain: Issued[]): TlsOptions => ({
  ca: ca.cert,
  pfx: pfxOf(own, ...chain),
});
const past = { fromMs: Date.UTC(2001, 0), toMs: Date.UTC(2002, 0) };
const n1Tls = pem(root, member('n1'));

/** Lets `from` dial `to`, and returns `connected` or the reason for the failure that `from` reports. */
async function outcomeOf(from: TcpReplica, to: TcpReplica): Promise<string> {
  from.events.length = 0;
  from.setPeers(to);
  const found = () => from.events.find(({ peer }) => peer === to.id);
  await until(() => found() !== undefined, `${from.id} to connect or fail`);
  const event = found();
  from.setPeers();
  if (event === undefined || event.kind === 'connected') return 'connected';
  return event.kind === 'refused' ? event.message : event.reason;
}

/** Returns the outcomes when n2 dials n1, and when n1 dials n2. */
async function meet(first: TlsOptions | undefined, second: TlsOptions | undefined): Promise<string[]> {
  const n1 = await world.open('n1', { tls: first });
  const n2 = await world.open('n2', { tls: second });
  return [await outcomeOf(n2, n1), await outcomeOf(n1, n2)];
}

const CONNECTED = ['connected', 'connected'];
const both = (text: string) => [expect.stringContaining(text), expect.stringContaining(text)];
const portOf = ({ address }: TcpReplica) => Number(address.split(':')[1]);

describe('a refusal names its cause', () => {
  const lapsed = authority('lapsed', root, past);
  const notAuthority = issue('web', { by: root });
  const limited = authority('limited', root, { permits: 'other' });
  const namesake = issue('root', { isAuthority: true });
  it.each([
    [
      'an expired certificate',
      [member('n2', root, past)],
      'it has expired (CERT_HAS_EXPIRED): CN=n2 is valid from 2001-01-01T00:00:00Z to 2002',
    ],
    [
      'a certificate that is not valid yet',
      [member('n2', root, { fromMs: Date.now() + DAY_MS })],
      'it is not valid yet',
    ],
    [
      'an expired intermediate',
      [member('n2', lapsed), lapsed],
      'an authority in its chain has expired (CERT_HAS_EXPIRED): CN=lapsed',
    ],
    [
      'a missing intermediate',
      [member('n2', authority('team', root))],
      'not signed by a trusted certificate authority',
    ],
    ['a broken name constraint', [member('n2', limited), limited], 'it breaks a name constraint'],
    [
      'an authority that was recreated under its old name',
      [member('n2', namesake)],
      'signed with another key',
    ],
    [
      'an issuer that is not an authority',
      [member('n2', notAuthority), notAuthority],
      'is not a certificate authority',
    ],
  ] as const)('in both directions, for %s', async (_, [own, ...chain], cause) => {
    expect(await meet(n1Tls, pem(root, own, ...chain))).toEqual(both(cause));
  });

  describe('for an authority whose key is too short', () => {
    const old = issue('old', { isAuthority: true, rsaBits: 1024 });
    const cause = 'the key of CN=old is too short, with 1024 bits. Replace it with one of at least 2048 bits';

    it('on both ends, and at the start of a member', async () => {
      const n1 = await world.open('n1', { tls: pem(old, member('n1', old)) });
      const n2 = await world.open('n2', { tls: pem(old, member('n2', old)) });
      expect((await n1.waitForEvent('certificate')).message).toContain(cause);
      expect(await outcomeOf(n2, n1)).toContain(cause);
      expect((await n1.waitForEvent('refused')).message).toContain(cause);
    });

    it('if only the other side has a certificate from it', async () => {
      const n1 = await world.open('n1', { tls: { ...n1Tls, ca: [root.cert, old.cert] } });
      const n2 = await world.open('n2', { tls: pem(root, member('n2', old)) });
      expect(await outcomeOf(n1, n2)).toContain(cause);
    });

    it('but such an authority does no harm if neither side has a certificate from it', async () => {
      const tls = (id: string) => ({ ...pem(root, member(id)), ca: [old.cert, root.cert] });
      expect(await meet(tls('n1'), tls('n2'))).toEqual(CONNECTED);
    });
  });

  it('for a missing key usage, in the direction that needs it', async () => {
    const missing = (usage: string) => expect.stringContaining(`does not allow ${usage} (INVALID_PURPOSE)`);
    const only = (usage: 'serverAuth' | 'clientAuth') => pem(root, member('n2', root, { usage }));
    expect(await meet(n1Tls, only('serverAuth'))).toEqual([missing('clientAuth'), 'connected']);
    expect(await meet(n1Tls, only('clientAuth'))).toEqual(['connected', missing('serverAuth')]);
  });

  it('on both ends, when a replica with TLS dials one without', async () => {
    const [n1, n2] = [await world.open('n1', { tls: n1Tls }), await world.open('n2')];
    expect(await outcomeOf(n1, n2)).toContain('the other side does not use TLS');
    expect((await n2.waitForEvent('refused')).message).toContain('the other side may use TLS');
  });

  it('for a TLS version that is too old', async () => {
    const n1 = await world.open('n1', { tls: { ...n1Tls, minVersion: 'TLSv1.3' } });
    connect({ host: '127.0.0.1', port: portOf(n1), maxVersion: 'TLSv1.2' }).on('error', () => {});
    expect((await n1.waitForEvent('refused')).message).toBe('the TLS handshake failed: unsupported protocol');
  });

  it('for a TLS handshake that times out, which is also closed', async () => {
    const n1 = await world.open('n1', { tls: n1Tls, handshakeTimeoutMs: 20 });
    const raw = await world.dial(n1);
    raw.write(Uint8Array.of(0x16));
    await raw.waitForClose();
    expect(n1.transport.stats().refusals).toEqual({ timeout: 1 });
  });

  it('and a dialled replica that is refused receives no handshake', async () => {
    const n1 = await world.open('n1', { tls: n1Tls });
    const n2 = await world.open('n2', { tls: pem(root, member('n2', namesake)) });
    expect(await outcomeOf(n1, n2)).toContain('is not trusted');
    await n1.transport.close();
    expect(await n2.waitForEvent('refused')).toMatchObject({
      message: expect.stringContaining("not trust this replica's certificate"),
    });
    expect(n2.transport.stats().bytesReceived).toBe(0);
  });
});

describe('a DNS name', () => {
  const upperCase = pem(root, member('N2'));

  it('matches an id in another case', async () => {
    expect(await meet(n1Tls, upperCase)).toEqual(CONNECTED);
  });

  it('must match exactly if two members differ only in case', async () => {
    const n1 = await world.open('n1', { tls: n1Tls });
    const real = await world.open('N2', { tls: upperCase });
    n1.setPeers(real, { id: 'n2', incarnation: null, address: real.address });
    expect(await outcomeOf(real, n1)).toBe('connected');
    const impostor = await world.open('n2', { tls: upperCase });
    expect(await outcomeOf(impostor, n1)).toContain('the case must match because N2 is also a member');
  });
});

describe.each([
  ['`key` and `cert`', pem],
  ['`pfx`', pfx],
])('an intermediate alone as `ca`, with %s,', (_, optionsOf) => {
  const cluster = authority('cluster', root, { permits: 'n2' });
  const n1 = optionsOf(cluster, member('n1'));
  const trustingRoot = (own: Issued, ...chain: Issued[]) => pem(root, own, ...chain);

  it('verifies the certificates that it has signed', async () => {
    expect(await meet(n1, trustingRoot(member('n2', cluster)))).toEqual(CONNECTED);
  });

  it('does not verify what only its root has signed', async () => {
    expect(await meet(n1, trustingRoot(member('n2'), cluster, root))).toEqual(
      both('not signed by a trusted'),
    );
  });

  it('keeps its name constraints', async () => {
    const own = member('n2', cluster, { dnsNames: ['n2', 'n3'] });
    expect(await meet(n1, trustingRoot(own))).toEqual(both('it breaks a name constraint'));
  });

  it('verifies nothing once it has expired', async () => {
    const lapsed = authority('lapsed', root, past);
    const outcomes = await meet(optionsOf(lapsed, member('n1')), trustingRoot(member('n2', lapsed)));
    expect(outcomes).toEqual(both('an authority in its chain has expired'));
  });
});

describe('with `pfx`, intermediates that a peer presents out of order', () => {
  const cluster = authority('cluster', root);
  const n1 = pfx(cluster, member('n1', cluster), cluster, root);
  const below = (top: Issued): TlsOptions => {
    const upper = authority('upper', top);
    const lower = authority('lower', upper);
    return pem(root, member('n2', lower), upper, lower);
  };

  it('are accepted if they lead to `ca`, and are read only once', async () => {
    const read = vi.spyOn(TLSSocket.prototype, 'getPeerX509Certificate');
    const n2 = below(cluster);
    expect(await meet(n1, n2)).toEqual(CONNECTED);
    expect(read).toHaveBeenCalledTimes(1);
  });

  it('are accepted on an outbound connection too', async () => {
    const dialler = await world.open('n1', { tls: n1 });
    expect(await outcomeOf(dialler, await world.open('n2', { tls: below(cluster) }))).toBe('connected');
  });

  it('are refused if they lead only to another authority in the file', async () => {
    expect(await meet(n1, below(root))).toEqual(both('NOT_SIGNED_BY_CA'));
  });
});

describe('PEM files that are joined without a newline', () => {
  const next = issue('next', { isAuthority: true });
  const first = root.cert.trimEnd();
  const fromNext = { ...pem(root, member('n2', next)), ca: [root.cert, next.cert] };

  it.each([
    ['nothing', ''],
    ['a space', ' '],
    ['a byte order mark', '\uFEFF'],
    ['a line of description', 'subject=CN = next\n'],
    ['a malformed certificate', '\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'],
  ])('are both trusted as `ca`, with %s between them', async (_, between) => {
    const joined = { ...n1Tls, ca: Buffer.from(first + between + next.cert) };
    expect(await meet(joined, fromNext)).toEqual(CONNECTED);
    expect(await meet(joined, pem(root, member('n2')))).toEqual(CONNECTED);
  });

  it('do not make an authority trusted that is commented out', async () => {
    const joined = { ...n1Tls, ca: `${first}# ${next.cert}` };
    expect(await meet(joined, fromNext)).toEqual(both('not signed by a trusted certificate authority'));
  });

  it('work as a chain, and as one file with the key', async () => {
    const team = authority('team', root);
    const own = member('n2', team);
    const all = [own.key, own.cert, team.cert].map((text) => text.trimEnd()).join('');
    expect(await meet(n1Tls, { ca: root.cert, cert: all, key: Buffer.from(all) })).toEqual(CONNECTED);
  });
});

describe('options that can never work are refused when the transport is created:', () => {
  const own = member('n1');
  const encryptedKey = generateKeyPairSync('ed25519').privateKey.export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'right',
  });
  const otherAlgorithm = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
    type: 'pkcs8',
    format: 'pem',
  });
  it.each([
    ['the key of another certificate', { key: root.key }, /the key does not belong to the first certificate/],
    [
      'a key of another algorithm',
      { key: otherAlgorithm },
      /the key does not belong to the first certificate/,
    ],
    ['an encrypted key without its passphrase', { key: encryptedKey }, /`passphrase` is missing/],
    ['a null key', { key: null }, /tls.key: expected the text of a PEM file/],
    ['an empty certificate', { cert: '' }, /tls.cert: expected the text of a PEM file/],
    ['a file name as the certificate', { cert: 'n1.pem' }, /`cert` is not the text of a PEM file/],
    ['a file name as the key', { key: 'n1.key' }, /`key` is not the text of a PEM file/],
    ['a truncated `ca`', { ca: root.cert.slice(0, 100) }, /tls.ca: every certificate in it is incomplete/],
    ["a member's certificate as `ca`", { ca: own.cert }, /tls.ca: expected the certificate of an authority/],
  ])('%s', (_, change, expected) => {
    const tls = { ...pem(root, own), ...change } as TlsOptions;
    expect(() => tcpTransport({ listen: '127.0.0.1:0', tls })).toThrow(expected);
  });

  it('an asynchronous function', () => {
    const tls = (async () => n1Tls) as never;
    expect(() => tcpTransport({ listen: '127.0.0.1:0', tls })).toThrow(/found a promise/);
  });
});

describe('the TLS server', () => {
  async function dial(to: TcpReplica, options: object = {}): Promise<TLSSocket> {
    const socket = connect({
      host: '127.0.0.1',
      port: portOf(to),
      ...n1Tls,
      rejectUnauthorized: false,
      ...options,
    });
    onTestFinished(() => void socket.destroy());
    await once(socket, 'secureConnect');
    return socket.on('error', () => {}).resume();
  }

  it('is built once per version of the certificates, even if they are changed in place', async () => {
    const tls = { ...n1Tls };
    const n1 = await world.open('n1', { tls: () => tls });
    await dial(n1);
    const built = vi.spyOn(Server.prototype, 'setSecureContext');
    await dial(n1);
    expect(built).not.toHaveBeenCalled();
    const renewed = member('n1');
    Object.assign(tls, pem(root, renewed));
    expect((await dial(n1)).getPeerCertificate().raw).toEqual(new X509Certificate(renewed.cert).raw);
  });

  it('does not resume sessions, which would skip verification', async () => {
    const n1 = await world.open('n1', { tls: n1Tls });
    const [session] = await once(await dial(n1), 'session');
    expect((await dial(n1, { session })).isSessionReused()).toBe(false);
  });

  it('does not renegotiate, which could replace a certificate after it was verified', async () => {
    const socket = await dial(await world.open('n1', { tls: n1Tls }), { maxVersion: 'TLSv1.2' });
    const outcome = await new Promise((resolve) => socket.once('error', resolve).renegotiate({}, resolve));
    expect(outcome).toMatchObject({ code: 'ERR_SSL_NO_RENEGOTIATION' });
  });

  it('does not begin a handshake that the other side has abandoned', async () => {
    const tls = vi.fn(() => n1Tls);
    const n1 = await world.open('n1', { tls });
    tls.mockClear();
    const raw = await world.dial(n1);
    raw.socket.end(Uint8Array.of(0x16, 3, 1, 0, 1, 1));
    await raw.waitForClose();
    expect(tls).not.toHaveBeenCalled();
  });

  it('still refuses plaintext after a reload with a misspelt `plain`', async () => {
    let tls = n1Tls;
    const n1 = await world.open('n1', { tls: () => tls });
    tls = { ...n1Tls, plain: 'refuse' as never };
    expect(await outcomeOf(await world.open('n2'), n1)).toContain('only TLS connections are accepted');
  });
});
