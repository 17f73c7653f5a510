import type { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { TcpStacks } from '../../../../../lab/scenarios/features/tcp/net.ts';
import { SimulatedProcess } from '../../../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../../../lab/worlds/world/simulated/engine/simulation.ts';
import { SimulatedNetwork } from '../../../../../lab/worlds/world/simulated/network/network.ts';

const link = { from: 'a', to: 'b' };

function watch(socket: Socket) {
  const seen = { socket, chunks: [] as Buffer[], events: [] as string[] };
  socket.on('data', (chunk: Buffer) => seen.chunks.push(chunk));
  for (const event of ['connect', 'drain', 'error', 'close']) socket.on(event, () => seen.events.push(event));
  return seen;
}

/** Connects a process on machine `a` to one on machine `b`. */
async function connected({ lossPerMille = 0, resetsPerMille = 0 } = {}) {
  const simulation = new Simulation({ seed: 1 });
  const quality = { latency: { fromUs: 1000, toUs: 5000 }, lossPerMille, duplicatePerMille: 500 };
  const network = new SimulatedNetwork({ simulation, random: simulation.random.stream('network'), quality });
  const stacks = new TcpStacks(network);
  const start = (machine: string) =>
    stacks.forProcess({
      process: new SimulatedProcess(simulation, machine),
      machine,
      bufferBytes: 1000,
      resetsPerMille,
    });
  const [a, b] = [start('a'), start('b')];
  const pass = (ms: number) => simulation.run({ atUs: simulation.nowUs + ms * 1000 });
  const accepted: ReturnType<typeof watch>[] = [];
  b.createServer({}, (socket) => accepted.push(watch(socket))).listen({ host: 'b', port: 1 }, () => {});
  const dial = () => watch(a.connect({ host: 'b', port: 1 }));
  const dialler = dial();
  await pass(5000);
  const [server] = accepted;
  if (server === undefined) throw new Error('no connection was accepted');
  return { network, stacks, a, b, pass, dial, dialler, server };
}

describe('a simulated TCP connection', () => {
  it('splits and joins writes, and delivers every byte once and in order despite loss', async () => {
    const { pass, dialler, server } = await connected({ lossPerMille: 100 });
    const writes = Array.from({ length: 200 }, (_, at) => Buffer.alloc(20, at));
    for (const bytes of writes) {
      dialler.socket.write(bytes);
      await pass(3);
    }
    await pass(10_000);
    expect(Buffer.concat(server.chunks)).toEqual(Buffer.concat(writes));
    expect(server.chunks.some(({ length }) => length < 20)).toBe(true);
    expect(server.chunks.some(({ length }) => length > 20)).toBe(true);
  });

  it('takes only one buffer of data for a paused process, and drains once that process reads', async () => {
    const { b, pass, dialler, server } = await connected();
    const resume = b.process.holdPaused();
    for (let i = 0; i < 40; i++) dialler.socket.write(Buffer.alloc(500));
    await pass(1000);
    expect(dialler.socket).toMatchObject({ writableLength: 19_000, writableNeedDrain: true });
    resume();
    await pass(1000);
    expect(Buffer.concat(server.chunks)).toHaveLength(20_000);
    expect(dialler.events).toEqual(['connect', 'drain']);
  });

  it('stalls in a partition, and its link is unhealthy until the retransmission arrives', async () => {
    const { network, pass, dialler, server } = await connected();
    const heal = network.cut([link]);
    dialler.socket.write(Buffer.alloc(1));
    await pass(2000);
    heal();
    expect([server.chunks.length, network.isHealthy(link, 5000)]).toEqual([0, false]);
    await pass(2000);
    expect([server.chunks.length, network.isHealthy(link, 5000)]).toEqual([1, true]);
  });

  it('delivers the last bytes before it closes', async () => {
    const { a, b, pass, dialler, server } = await connected();
    dialler.socket.end(Buffer.alloc(2500));
    await pass(1000);
    expect(Buffer.concat(server.chunks)).toHaveLength(2500);
    expect([dialler.events, server.events]).toEqual([['connect', 'close'], ['close']]);
    expect([a.sockets.size, b.sockets.size]).toEqual([0, 0]);
  });

  it('fails on both sides when it is reset', async () => {
    const { pass, dialler, server } = await connected({ resetsPerMille: 1000 });
    dialler.socket.write(Buffer.alloc(1));
    await pass(100);
    expect([dialler.events, server.events]).toEqual([
      ['connect', 'error', 'close'],
      ['error', 'close'],
    ]);
  });

  it('closes when the other process is killed, and a new one is refused', async () => {
    const { b, pass, dial, dialler } = await connected();
    b.process.kill();
    const refused = dial();
    await pass(100);
    expect([dialler.events, refused.events]).toEqual([
      ['connect', 'close'],
      ['error', 'close'],
    ]);
  });

  it('hears nothing from a machine without power, and is reset once that machine is back', async () => {
    const { stacks, b, pass, dialler } = await connected();
    b.process.kill(true);
    dialler.socket.write(Buffer.alloc(1));
    await pass(10_000);
    expect(dialler.events).toEqual(['connect']);
    stacks.powerOn('b');
    await pass(4000);
    expect(dialler.events).toEqual(['connect', 'error', 'close']);
  });
});
