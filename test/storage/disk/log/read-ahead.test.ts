import { describe, expect, it } from 'vitest';
import type { LogStorage } from '../../../../src/storage/index.ts';
import { type BackendName, Machine } from '../machine.ts';

const COUNT = 300;
const writeId = { boot: 1, sequence: 1 };
const READ_US = 1_000;

async function writeAlone(log: LogStorage, index: number, text: string): Promise<void> {
  await log.write({ writeId, entries: [{ kind: 'command', index, term: 1, payload: Buffer.from(text) }] });
}

describe.each(['files', 'level'] as const)(
  'entries of the %s backend that were written one by one',
  (backend: BackendName) => {
    it("are fetched with few disk reads, even with another group's blocks between them", async () => {
      const machine = new Machine({ seed: 1, backend });
      machine.device.setLatency({
        read: { fromUs: READ_US, toUs: READ_US + 1 },
        write: { fromUs: 1, toUs: 2 },
        sync: { fromUs: 1, toUs: 2 },
      });
      await machine.runProcess(
        async (storage) => {
          const instance = await storage.open({ id: 'n1' });
          const logs = [await instance.openLog('a'), await instance.openLog('b')] as const;
          for (const log of logs) {
            await log.write({ writeId, hardState: { term: 1, votedFor: null }, entries: [] });
          }
          for (let index = 1; index <= COUNT; index += 1) {
            for (const [at, log] of logs.entries()) await writeAlone(log, index, `${at} ${index}`);
          }
          const [a] = logs;
          const beganAt = machine.simulation.nowUs;
          const entries = await a.read({ from: 3, to: COUNT - 2, bytesMax: 1_000_000 });
          const tookUs = machine.simulation.nowUs - beganAt;
          expect(entries.map(({ index }) => index)).toEqual(
            Array.from({ length: COUNT - 4 }, (_, at) => at + 3),
          );
          const texts = entries.map(
            (entry) => entry.kind === 'command' && Buffer.from(entry.payload).toString(),
          );
          expect(texts).toEqual(entries.map(({ index }) => `0 ${index}`));
          expect(tookUs).toBeLessThan(50 * READ_US);
          const few = await a.read({ from: 3, to: COUNT, bytesMax: 200 });
          expect(few.length).toBeGreaterThan(1);
          expect(few.length).toBeLessThan(20);
        },
        { power: false },
      );
    });
  },
);
