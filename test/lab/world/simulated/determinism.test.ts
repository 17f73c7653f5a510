import { describe, expect, it } from 'vitest';
import { SimulatedRandom } from '../../../../lab/worlds/world/simulated/engine/random.ts';
import { simulatedWork } from '../../../../lab/worlds/world/simulated/engine/work.ts';
import { codeOf, Machine } from './fixture-machine.ts';

/**
 * Exercises a machine's disk, database and off-thread work under faults, kills, pauses and power losses, and
 * returns the run digest. The result must not depend on `awaits`.
 */
async function runMachine(seed: number, awaits: number): Promise<string> {
  const machine = new Machine(seed);
  const { simulation } = machine;
  // The script has its own random stream, so that only the simulated platform is under test.
  const random = SimulatedRandom.fromSeed(seed).stream('course');
  const extraAwaits = async (): Promise<void> => {
    for (let i = 0; i < awaits; i++) await undefined;
  };
  for (let boot = 0; boot < 6; boot++) {
    const { program, disk } = machine;
    const work = simulatedWork(program, simulation.random.stream(`work ${boot}`));
    const db = machine.openDatabase('/db');
    const writer = async (name: string): Promise<void> => {
      const file = await disk.open(`/${name}`, { create: true });
      for (let i = 0; ; i++) {
        await extraAwaits();
        const data = await work.gzip.compress(random.bytes(random.integer(1, 50)));
        simulation.record(`${name} ${i} ${await codeOf(file.append(data))}`);
        if (random.chance(300)) await codeOf(file.sync());
        await extraAwaits();
        await codeOf(db.batch([{ type: 'put', key: random.bytes(1), value: data }]));
        if (random.chance(100)) machine.device.failNext('write', 1);
        if (random.chance(100)) await codeOf(disk.syncDirectory('/'));
      }
    };
    void writer('a');
    void writer('b');
    await simulation.run({ atUs: simulation.nowUs + 5_000 });
    program.pause();
    await simulation.run({ atUs: simulation.nowUs + 5_000 });
    program.resume();
    await simulation.run({ atUs: simulation.nowUs + 5_000 });
    machine.crash({ power: boot % 2 === 0 });
  }
  const names = await machine.play((disk) => disk.list('/'));
  for (const name of names) simulation.recordBytes(machine.files.inspect(`/${name}`));
  return `${simulation.events} events, ${simulation.digest()}`;
}

describe('a complete simulated machine', () => {
  it('produces the same hash of all events for the same seed, however many awaits its programs go through', async () => {
    const digests = new Set<string>();
    for (const seed of [1, 2, 3]) {
      const digest = await runMachine(seed, 0);
      expect(await runMachine(seed, 0)).toBe(digest);
      expect(await runMachine(seed, 1)).toBe(digest);
      expect(await runMachine(seed, 17)).toBe(digest);
      digests.add(digest);
    }
    expect(digests.size).toBe(3);
  });
});
