import { connect, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { dialTiming } from '../../../src/client/options.ts';
import { tcpDial } from '../../../src/transport/tcp/dial.ts';
import { tcpSettings } from '../../../src/transport/tcp-settings.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { certificateOf } from '../certificates.ts';
import { serveEcho, TestChannel } from './client-world.ts';
import { envelope, type TcpReplica, TcpWorld, until } from './world.ts';

const world = TcpWorld.perTest();

/** A clock whose timers are manual, and whose event-loop turns are real. */
class SteppedClock extends ManualClock {
  override wall(): number {
    return Date.now();
  }

  override endOfTurn(callback: () => void): void {
    setImmediate(callback);
  }

  /** Advances in small steps with several turns between them, for `ms` or until `isDone`. */
  async pass(ms: number, isDone = () => false): Promise<void> {
    for (let passed = 0; passed < ms && !isDone(); passed += 50) {
      this.advance(50);
      for (let turns = 0; turns < 8; turns += 1) await new Promise(setImmediate);
    }
  }
}

/** Relays connections to a replica, and can hold back its answers. */
async function proxyTo(replica: TcpReplica) {
  const flows: { near: Socket; far: Socket }[] = [];
  let isHolding = false;
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: Number(replica.address.split(':')[1]), host: '127.0.0.1', noDelay: true });
    flows.push({ near, far });
    if (isHolding) near.cork();
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const)
      from
        .on('error', () => {})
        .on('close', () => to.destroy())
        .pipe(to);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const hold = (): void => {
    isHolding = true;
    for (const { near } of flows) near.cork();
  };
  const release = (count = flows.length): void => {
    isHolding = false;
    for (const { near } of flows.slice(0, count)) near.uncork();
  };
  const untilHandshake = (count: number) =>
    until(() => (flows[count - 1]?.far.bytesRead ?? 0) > 0, 'the replica to answer a TLS handshake');
  const address = `127.0.0.1:${(server.address() as { port: number }).port}`;
  return { id: replica.id, incarnation: null, address, flows, hold, release, untilHandshake };
}

async function pair() {
  const clock = new SteppedClock();
  const n1 = await world.open('n1', { tls: certificateOf('n1'), platform: { clock } });
  const n2 = await world.open('n2', { tls: certificateOf('n2') });
  return { clock, n1, n2, proxy: await proxyTo(n2) };
}

it('a slow TLS handshake goes on when the peer connects to this side', async () => {
  const { clock, n1, n2, proxy } = await pair();
  proxy.hold();
  n1.setPeers(proxy);
  await proxy.untilHandshake(1);
  await clock.pass(1500);
  n2.setPeers(n1);
  await n2.reach(n1);
  await clock.pass(100);
  proxy.release();
  await n1.reach(n2);
  expect([n1.events, n2.events].map((events) => events.map(({ kind }) => kind))).toEqual([
    ['connected'],
    ['connected'],
  ]);
});

it('the slow TLS handshake of a new urgent connection is broken off neither by a redial nor by an answer on the old one', async () => {
  const { clock, n1, n2, proxy } = await pair();
  n1.setPeers(proxy);
  await proxy.untilHandshake(2);
  const urgent = proxy.flows[1]?.near;
  await until(
    () => n2.transport.callers?.().length === 2 && urgent?.writableLength === 0,
    'the urgent connection',
  );
  await clock.pass(100);
  proxy.hold();
  n1.transport.send(envelope('n1', 'n2'));
  await clock.pass(1300);
  await proxy.untilHandshake(3);
  await clock.pass(1000);
  proxy.release(2);
  await clock.pass(100);
  proxy.release();
  await until(() => urgent?.destroyed === true, 'the new connection to replace the old one');
  expect([proxy.flows.length, n2.events]).toEqual([3, []]);
});

it("a client's probe completes its TLS handshake although the silent connection has answered", async () => {
  const { clock, n2, proxy } = await pair();
  serveEcho(n2.transport);
  const { tls } = tcpSettings({ listen: '127.0.0.1:0', tls: certificateOf('client') });
  const client = await new TestChannel(proxy, 'g', tcpDial({ clock, tls, ...dialTiming })).settled;
  await clock.pass(6000);
  proxy.hold();
  client.channel.send(Uint8Array.of(1));
  await clock.pass(4100, () => proxy.flows.length === 2);
  await proxy.untilHandshake(2);
  proxy.release(1);
  await until(() => client.received.length === 1, 'the answer');
  proxy.release();
  await until(() => proxy.flows[1]?.far.closed === true, 'the probe to end');
  await clock.pass(1000);
  expect([n2.events, client.closeReasons]).toEqual([[], []]);
});
