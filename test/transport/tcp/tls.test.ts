import { readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { connect as connectEncrypted } from 'node:tls';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { TransportFailed } from '../../../src/transport/errors.ts';
import { encodeHello } from '../../../src/transport/handshake.ts';
import type { TlsOptions } from '../../../src/transport/tcp/tls/tls-options.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { certificateOf } from '../certificates.ts';
import { identityOf, TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();

describe('TLS connections between replicas', () => {
  it('carry messages both ways, with no plaintext on the wire', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const n2 = await world.open('n2', { tls: certificateOf('n2') });
    const captured: Buffer[] = [];
    const tap = createServer((from) => {
      const to = connect(Number(n2.address.split(':')[1]), '127.0.0.1');
      from
        .on('data', (bytes) => captured.push(bytes as Buffer))
        .pipe(to)
        .on('error', () => {});
      to.pipe(from).on('error', () => {});
    });
    await new Promise<void>((resolve) => tap.listen(0, '127.0.0.1', resolve));
    const port = (tap.address() as { port: number }).port;
    n1.setPeers({ id: 'n2', incarnation: null, address: `127.0.0.1:${port}` });
    n2.setPeers(n1);
    await n1.reach(n2);
    await n2.reach(n1);
    expect(Buffer.concat(captured).length).toBeGreaterThan(500);
    expect(Buffer.concat(captured).includes('kontiki')).toBe(false);
    tap.close();
  });

  it('are refused for a certificate from another authority, and no message is delivered', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const stranger = await world.open('n2', { tls: certificateOf('stranger') });
    n1.setPeers(stranger);
    stranger.setPeers(n1);
    expect((await n1.waitForEvent('disconnected')).reason).toMatch(/^cannot connect to .*certificate/i);
    expect((await stranger.waitForEvent('disconnected')).reason).toMatch(/^cannot connect to .*certificate/i);
    expect([n1.received, stranger.received]).toEqual([[], []]);
  });

  it('verify a dialled peer even if the environment turns verification off', async () => {
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    onTestFinished(() => void vi.unstubAllEnvs());
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const { ca } = certificateOf('n1');
    const { key, cert } = certificateOf('stranger');
    n1.setPeers(await world.open('n2', { tls: { key, cert, ca } }));
    expect((await n1.waitForEvent('disconnected')).reason).toMatch(/^cannot connect to .*certificate/i);
  });

  it('are refused for a member that claims the id of another', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const liar = await world.open('n3', { tls: certificateOf('n2') });
    n1.setPeers(liar);
    liar.setPeers(n1);
    const refused = await n1.waitForEvent('refused');
    expect(refused).toMatchObject({ peer: 'n3', reason: 'not-trusted' });
    expect(refused.message).toBe('the presented certificate does not belong to n3: it has DNS:n2');
    const liarSawRefusal = () => liar.events.some((event) => event.kind === 'refused' && event.peer === 'n1');
    await until(liarSawRefusal, 'the impostor to receive the refusal');
    expect((await n1.waitForEvent('disconnected')).reason).toMatch(
      /the presented certificate does not belong to n3/,
    );
  });

  it.each([
    [
      'is from another authority',
      'stranger',
      /trusted: it is not signed by a trusted certificate authority \(UNABLE_/,
    ],
    ['has expired', 'expired', /trusted: it has expired \(CERT_HAS_EXPIRED\)/],
  ] as const)(
    'are refused for a certificate that %s, and both sides report why',
    async (_, name, expected) => {
      const { ca, ...own } = certificateOf('n1');
      const expired = certificateOf('expired').cert as Buffer;
      const n1 = await world.open('n1', { tls: { ...own, ca: [ca as Buffer, expired] } });
      const untrusted = await world.open('n2', { tls: { ...certificateOf(name), ca } });
      untrusted.setPeers(n1);
      expect(await n1.waitForEvent('refused')).toMatchObject({
        reason: 'not-trusted',
        message: expect.stringMatching(expected),
      });
      expect(await untrusted.waitForEvent('refused')).toMatchObject({
        peer: 'n1',
        message: expect.stringMatching(expected),
      });
      expect(n1.received).toEqual([]);
    },
  );

  it.each([
    ['throws', () => JSON.parse('{'), /belong to n2: tls\.isOf threw SyntaxError/],
    ['rejects', () => Promise.reject(new Error('no')), /belong to n2: tls\.isOf returned a promise/],
    [
      'returns a promise from another realm',
      runInNewContext('async () => false'),
      /belong to n2: tls\.isOf returned a promise/,
    ],
    [
      'returns an Error, as `checkServerIdentity` does',
      () => new Error('no'),
      /belong to n2: tls\.isOf returned Error: no/,
    ],
    ['returns a promise', async () => true, /belong to n2: tls\.isOf returned a promise/],
  ])('are refused, without a crash, if `isOf` %s', async (_, isOf, expected) => {
    const n1 = await world.open('n1', { tls: { ...certificateOf('n1'), isOf: isOf as () => boolean } });
    const n2 = await world.open('n2', { tls: certificateOf('n2') });
    n2.setPeers(n1);
    expect((await n1.waitForEvent('refused')).message).toMatch(expected);
    expect((await n2.waitForEvent('refused')).message).toMatch(expected);
  });

  it('are refused for a peer without a certificate', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const { ca } = certificateOf('n1');
    const port = Number(n1.address.split(':')[1]);
    const socket = connectEncrypted({ host: '127.0.0.1', port, ca, checkServerIdentity: () => undefined });
    socket.on('error', () => {});
    expect((await n1.waitForEvent('refused')).message).toBe('no certificate was presented');
    socket.destroy();
  });

  it('refuse a plaintext peer, and both sides report why', async () => {
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const plain = await world.open('n2');
    plain.setPeers(n1);
    expect(await plain.waitForEvent('refused')).toMatchObject({ peer: 'n1', reason: 'not-trusted' });
    expect((await n1.waitForEvent('refused')).message).toMatch(/^only TLS connections are accepted/);
    const raw = await world.dial(n1);
    raw.frame(encodeHello({ sender: identityOf('n2'), receiver: 'n1', lane: 'data' }));
    await until(() => raw.closed, 'the plaintext connection to close');
    expect(n1.received).toEqual([]);
  });

  it('use new certificates without a restart', async () => {
    let current: TlsOptions = certificateOf('stranger');
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    const n2 = await world.open('n2', { tls: () => current });
    n1.setPeers(n2);
    n2.setPeers(n1);
    await n2.waitForEvent('disconnected');
    current = certificateOf('n2-renewed');
    await n1.reach(n2);
    await n2.reach(n1);
  });

  it.each([
    ['are partly written', (): TlsOptions => ({ ...certificateOf('n2-renewed'), key: 'half a key' })],
    ['do not match their key', (): TlsOptions => ({ ...certificateOf('n2'), key: certificateOf('n1').key })],
    ['cannot be read', (): TlsOptions => JSON.parse('{')],
  ])('keep the previous certificates while the new ones %s, and report why', async (_, unusable) => {
    let read = (): TlsOptions => certificateOf('n2');
    const n2 = await world.open('n2', { tls: () => read() });
    read = unusable;
    const n1 = await world.open('n1', { tls: certificateOf('n1') });
    n1.setPeers(n2);
    n2.setPeers(n1);
    await n1.reach(n2);
    await n2.reach(n1);
    expect((await n2.waitForEvent('refused')).message).toMatch(
      /^keeping the previous certificates, because the new ones are invalid: tls/,
    );
  });

  it.each([
    ['none', 'dialled'],
    ['dialled', 'accepted'],
    ['accepted', 'refused'],
  ] as const)(
    'can be rolled out in steps: nodes at consecutive steps of the `plain` (plaintext) option connect to each other (%s and %s)',
    async (before, after) => {
      const at = (plain: 'none' | TlsOptions['plain'], name: 'n1' | 'n2') =>
        plain === 'none' ? {} : { tls: { ...certificateOf(name), plain } };
      const n1 = await world.open('n1', at(before, 'n1'));
      const n2 = await world.open('n2', at(after, 'n2'));
      n1.setPeers(n2);
      n2.setPeers(n1);
      await n1.reach(n2);
      await n2.reach(n1);
    },
  );

  it('have their options validated before the endpoint is opened', () => {
    const { ca, key, cert } = certificateOf('n1');
    const open = (tls: object) => () => tcpTransport({ listen: '127.0.0.1:0', tls: tls as TlsOptions });
    expect(open({ key, cert })).toThrow(/tls.ca: expected the certificate of the authority that signs/);
    for (const none of [null, []])
      expect(open({ ca: none, key, cert })).toThrow(/tls.ca: expected the certificate of/);
    expect(open({ ca, key, cert, plain: 'maybe' })).toThrow(
      /tls.plain: expected refused, accepted or dialled/,
    );
    expect(open({ ca, key: 'no key', cert })).toThrow(TransportFailed);
    expect(open({ ca, key, certs: cert })).toThrow(/tls.certs/);
    expect(open({ ca })).toThrow(/tls.key: expected .* found nothing.*tls.cert: expected .* found nothing/);
    expect(open({ ca: 'certs/ca.pem', key, cert })).toThrow(/tls.ca: expected .* found "certs\/ca.pem"/);
    expect(open({ ca, key, cert, isOf: 'n1' })).toThrow(/tls.isOf: expected a function, found "n1"/);
  });
});

describe('with a pfx file that also holds an authority above `ca`', () => {
  const read = (name: string) => readFileSync(new URL(`../chain/${name}`, import.meta.url));
  const tlsOf = (name: string): TlsOptions => ({
    pfx: read(`${name}.pfx`),
    passphrase: 'test',
    ca: read('cluster.pem'),
  });

  it.each([
    ['directly', 'n2'],
    ['through an intermediate', 'n3'],
  ])('a member that `ca` signed %s is accepted in both directions', async (_, id) => {
    const n1 = await world.open('n1', { tls: tlsOf('n1') });
    const member = await world.open(id, { tls: tlsOf(id) });
    n1.setPeers(member);
    member.setPeers(n1);
    await n1.reach(member);
    await member.reach(n1);
    expect([n1.events, member.events].flat().filter(({ kind }) => kind === 'refused')).toEqual([]);
  });

  it('a commented-out or truncated certificate in `ca` is ignored', async () => {
    const pem = read('cluster.pem').toString();
    const ca = [pem, pem.replace(/^/gm, '# '), pem.replace(/\n.*\n/, '\n')].join('\n');
    const n1 = await world.open('n1', { tls: { ...tlsOf('n1'), ca } });
    const n2 = await world.open('n2', { tls: { ...tlsOf('n2'), ca } });
    n1.setPeers(n2);
    n2.setPeers(n1);
    await n1.reach(n2);
    expect(n2.received).not.toEqual([]);
  });

  it('a member is refused once the certificate of `ca` has expired', async () => {
    const clock = nodeClock();
    vi.spyOn(clock, 'wall').mockReturnValue(Date.UTC(2500, 0));
    const n1 = await world.open('n1', { tls: tlsOf('n1'), platform: { clock } });
    n1.setPeers(await world.open('n2', { tls: tlsOf('n2') }));
    expect((await n1.waitForEvent('disconnected')).reason).toContain('CERT_HAS_EXPIRED');
  });

  it('an incoming connection is refused if only the higher authority signed its certificate', async () => {
    const n1 = await world.open('n1', { tls: tlsOf('n1') });
    const outsider = await world.open('n2', { tls: tlsOf('outsider') });
    outsider.setPeers(n1);
    expect(await n1.waitForEvent('refused')).toMatchObject({
      reason: 'not-trusted',
      message: expect.stringContaining('NOT_SIGNED_BY_CA'),
    });
    expect(outsider.events.map(({ kind }) => kind)).not.toContain('connected');
  });

  it('an outgoing connection is refused if only the higher authority signed the certificate', async () => {
    const n1 = await world.open('n1', { tls: tlsOf('n1') });
    n1.setPeers(await world.open('n2', { tls: tlsOf('outsider') }));
    expect((await n1.waitForEvent('disconnected')).reason).toContain('NOT_SIGNED_BY_CA');
    expect(n1.events.map(({ kind }) => kind)).not.toContain('connected');
  });
});
