import { describe, expect, it } from 'vitest';
import { encodeRefusal, encodeWelcome } from '../../../src/transport/handshake.ts';
import { identityOf, type RawPeer, TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();

const NO_BACKOFF_ENDS = { reconnect: { fromMs: 3_600_000, toMs: 3_600_000 } };

/** Connects the endpoint `a` in both directions with a peer `b` whose side the test plays. */
async function connected(options = {}) {
  const accepted: RawPeer[] = [];
  const b = { answer: (raw: RawPeer) => raw.frame(encodeWelcome(identityOf('b'))) };
  const a = await world.open('a', options);
  a.setPeers(
    await world.serve('b', (raw) => {
      accepted.push(raw);
      raw.onBody = (body) => body.length > 0 && b.answer(raw);
    }),
  );
  await a.waitForEvent('connected');
  const inbound = await world.dialAs('b', a);
  const attempts = (count: number) => until(() => accepted.length >= count, `${count} attempts`);
  return { a, b, inbound, attempts, closeOutbound: () => accepted.at(-1)?.socket.destroy() };
}

const hangUp = (raw: RawPeer): void => void raw.socket.destroy();

describe('the TCP transport reports a peer as lost', () => {
  it('each time that its endpoint closes, without waiting for the backoff', async () => {
    const a = await world.open('a', NO_BACKOFF_ENDS);
    for (const expected of [['b'], ['b', 'b']]) {
      const b = await world.open('b');
      a.setPeers(b);
      b.setPeers(a);
      await Promise.all([a.reach(b), b.reach(a)]);
      await b.transport.close();
      await until(() => a.lost.length === expected.length, 'the report');
      expect(a.lost).toEqual(expected);
    }
  });

  it('only once its own connections have closed too, and then only once', async () => {
    const { a, b, inbound, attempts, closeOutbound } = await connected();
    const second = await world.dialAs('b', a, { boot: 2 });
    b.answer = hangUp;
    closeOutbound();
    second.socket.destroy();
    await attempts(5);
    expect(a.lost).toEqual([]);
    inbound.socket.destroy();
    await until(() => a.lost.length > 0, 'the report');
    await attempts(10);
    expect(a.lost).toEqual(['b']);
  });

  it.each([
    ['accepts', encodeWelcome(identityOf('b'))],
    ['refuses', encodeRefusal({ reason: 'overloaded', message: 'too many connections' })],
  ])('not if it %s the next handshake', async (_how, answer) => {
    const { a, b, inbound, closeOutbound } = await connected(NO_BACKOFF_ENDS);
    b.answer = (raw) => raw.frame(answer);
    inbound.socket.destroy();
    await until(() => a.transport.callers?.().length === 0, 'the inbound connection to close');
    closeOutbound();
    await until(() => a.events.length === 3, 'the answer to the handshake');
    expect(a.lost).toEqual([]);
  });
});
