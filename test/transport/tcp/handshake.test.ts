import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { encodeFrame } from '../../../src/transport/frame.ts';
import { judgeAnswer } from '../../../src/transport/handshake.ts';
import { identityOf, TcpWorld, until } from './world.ts';

const one = '1111111111111111';
const two = '2222222222222222';
const packr = new Packr({ useRecords: false });

const world = TcpWorld.perTest();

describe('a handshake is refused, and the reason is reported,', () => {
  it('between two clusters', async () => {
    const a = await world.open('a', {}, one);
    const b = await world.open('b', {}, two);
    a.setPeers(b);
    const message = expect.stringMatching(/^a belongs to cluster 1{16}, but b belongs to 2{16}: check/);
    expect(await a.waitForEvent('refused')).toMatchObject({
      peer: 'b',
      address: b.address,
      reason: 'other-cluster',
      message,
    });
    expect(await b.waitForEvent('refused')).toMatchObject({ peer: 'a', reason: 'other-cluster', message });
    expect(a.transport.stats().refusedHandshakes).toBeGreaterThan(0);
    expect(b.transport.stats().refusedHandshakes).toBeGreaterThan(0);
    expect(a.events.some(({ kind }) => kind === 'connected')).toBe(false);
  });

  it('when a different replica listens at the address', async () => {
    const a = await world.open('a');
    const b = await world.open('b');
    a.setPeers({ id: 'c', incarnation: null, address: b.address });
    expect(await a.waitForEvent('refused')).toMatchObject({ peer: 'c', reason: 'other-receiver' });
    expect(await b.waitForEvent('refused')).toMatchObject({
      peer: 'a',
      reason: 'other-receiver',
      message: expect.stringContaining('a tried to connect to c, but reached b'),
    });
  });

  it('when both replicas have the same id and incarnation', async () => {
    const b = await world.open('b');
    const twin = await world.dialAs('b', b);
    expect(judgeAnswer(twin.bodies[0] ?? new Uint8Array(0), 'b', identityOf('b'))).toMatchObject({
      reason: 'other-receiver',
      message: expect.stringContaining('give each replica its own data directory'),
    });
    expect(await b.waitForEvent('refused')).toMatchObject({ peer: 'b', reason: 'other-receiver' });
  });

  it('when the accepting replica uses a later protocol version', async () => {
    const a = await world.open('a');
    const later = await world.serve('later', (raw) => {
      raw.onBody = () => raw.frame(packr.pack(['kontiki', 3, 'whatever', ['version', 3, 'says']]));
    });
    a.setPeers(later);
    expect(await a.waitForEvent('refused')).toMatchObject({ peer: 'later', reason: 'other-version' });
  });

  it('when the dialling replica uses a later protocol version', async () => {
    const a = await world.open('a');
    const later = await world.dial(a);
    later.frame(packr.pack(['kontiki', 3, { from: 'later' }]));
    expect(await a.waitForEvent('refused')).toMatchObject({
      peer: null,
      reason: 'other-version',
      message: expect.stringContaining('uses protocol version 3, but this replica uses 2'),
    });
    await until(() => later.bodies.length > 0, 'the refusal');
    expect(judgeAnswer(later.bodies[0] ?? new Uint8Array(0), 'a', identityOf('later'))?.reason).toBe(
      'other-version',
    );
    await later.waitForClose();
  });
});

describe('a member of another cluster that keeps reconnecting', () => {
  it('is reported only once by each side, although every attempt is refused', async () => {
    const a = await world.open('a', {}, one);
    const b = await world.open('b', {}, two);
    a.setPeers(b);
    await until(() => a.transport.stats().refusedHandshakes >= 5, 'the fifth refusal');
    expect([a.events.length, b.events.length]).toEqual([1, 1]);
    expect(b.transport.stats().refusedHandshakes).toBeGreaterThanOrEqual(5);
  });
});

describe('an unknown remote process that talks to the TCP transport', () => {
  it('that sends an HTTP request is refused as not-kontiki and disconnected immediately', async () => {
    const a = await world.open('a');
    const browser = await world.dial(a);
    browser.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    await browser.waitForClose();
    expect(await a.waitForEvent('refused')).toMatchObject({
      peer: null,
      address: expect.stringMatching(/^127\.0\.0\.1:[0-9]+$/),
      reason: 'not-kontiki',
    });
  });

  it('that responds to a hello with HTTP is refused as not-kontiki', async () => {
    const a = await world.open('a');
    const web = await world.serve('web', (raw) => raw.write('HTTP/1.1 400 Bad Request\r\n\r\n'));
    a.setPeers(web);
    expect(await a.waitForEvent('refused')).toMatchObject({
      peer: 'web',
      address: web.address,
      reason: 'not-kontiki',
    });
  });

  it('that sends a valid frame of another protocol is refused as not-kontiki', async () => {
    const a = await world.open('a');
    const other = await world.dial(a);
    other.frame(packr.pack(['postgres', 1]));
    await other.waitForClose();
    expect(await a.waitForEvent('refused')).toMatchObject({ peer: null, reason: 'not-kontiki' });
  });

  it('that sends nothing is disconnected after the handshake timeout', async () => {
    const a = await world.open('a', { handshakeTimeoutMs: 30 });
    const silent = await world.dial(a);
    await silent.waitForClose();
    expect(await a.waitForEvent('refused')).toMatchObject({
      peer: null,
      reason: 'timeout',
      message: 'no handshake within 30 ms',
    });
  });

  it('that never responds to a hello is abandoned after the handshake timeout', async () => {
    const a = await world.open('a', { handshakeTimeoutMs: 30 });
    const silent = await world.serve('silent', () => {});
    a.setPeers(silent);
    expect(await a.waitForEvent('refused')).toMatchObject({
      peer: 'silent',
      reason: 'timeout',
      message: 'no response to the handshake within 30 ms',
    });
  });

  it('that only connects and disconnects causes no event', async () => {
    const a = await world.open('a');
    const probe = await world.dial(a);
    probe.socket.end();
    await probe.waitForClose();
    const b = await world.open('b');
    b.setPeers(a);
    await b.reach(a);
    expect(a.events).toEqual([]);
  });

  it('cannot send a frame larger than the handshake size limit', async () => {
    const a = await world.open('a');
    const greedy = await world.dial(a);
    greedy.write(encodeFrame(new Uint8Array(1025)).subarray(0, 8));
    await greedy.waitForClose();
    expect(await a.waitForEvent('refused')).toMatchObject({ reason: 'not-kontiki' });
  });
});

describe('changing the identity of a TCP endpoint (setIdentity)', () => {
  it('changes the identity sent in later handshakes', async () => {
    const a = await world.open('a');
    const b = await world.open('b', {}, two);
    a.transport.setIdentity(identityOf('a', one));
    a.setPeers(b);
    expect(await b.waitForEvent('refused')).toMatchObject({ peer: 'a', reason: 'other-cluster' });
  });

  it('does not affect open connections', async () => {
    const [a, b] = await world.pair();
    await a.reach(b);
    a.transport.setIdentity(identityOf('a', one));
    b.transport.setIdentity(identityOf('b', one));
    await a.reach(b);
    expect(a.events.map(({ kind }) => kind)).toEqual(['connected']);
  });
});
