import { describe, expect, it, vi } from 'vitest';
import type { Disk } from '../../../../src/platform/disk.ts';
import { commands, hardStateWithTerm, Writer } from '../../../../src/storage/conformance/requests.ts';
import { WatermarkFile } from '../../../../src/storage/disk/metadata/watermark-file.ts';
import type { RecoveredLog } from '../../../../src/storage/index.ts';
import { ManualClock } from '../../../node/manual-clock.ts';
import { crashAtEveryEvent, Machine } from '../machine.ts';
import { MemoryDisk } from '../memory-disk.ts';

const at = (index: number) => ({ index, term: 1 });

/** Opens a watermark file that records the slots that it writes, and its syncs. */
async function openMarks(memory = new MemoryDisk()) {
  const clock = new ManualClock();
  const operations: (number | 'sync')[] = [];
  const open: Disk['open'] = async (path, options) => {
    const file = await memory.open(path, options);
    return {
      ...file,
      write: (offset, data) => file.write(offset, data).then(() => void operations.push(offset / 512)),
      sync: async () => void operations.push('sync'),
    };
  };
  const marks = await WatermarkFile.open({ open } as Disk, '/mark', 7, {
    clock,
    onFailed: () => expect.unreachable(),
  });
  /** Lets the time pass in steps, and returns the operations since the previous call. */
  const operationsIn = async (ms: number) => {
    for (let passed = 0; passed <= ms; passed += 10) {
      await new Promise(setImmediate);
      if (passed < ms) clock.advance(10);
    }
    return operations.splice(0);
  };
  return { marks, memory, clock, operationsIn };
}

describe('the committed position in the watermark file', () => {
  it('costs no write while watermarks follow it, and one write after the last of them', async () => {
    const { marks, operationsIn } = await openMarks();
    for (let number = 1; number <= 100; number += 1) {
      marks.set('a', { durableNumber: number });
      expect(await operationsIn(0)).toHaveLength(1);
      marks.saveCommitted('a', at(number));
    }
    expect(await operationsIn(100)).toEqual([0, 'sync']);
  });

  it('is not written again if a watermark has carried it', async () => {
    const { marks, memory, operationsIn } = await openMarks();
    marks.set('a', { durableNumber: 1 });
    await operationsIn(100);
    marks.prepare('a', 2);
    marks.saveCommitted('a', at(1));
    marks.set('a', { durableNumber: 2 });
    expect(await operationsIn(100)).toEqual([1, 'sync']);
    expect((await openMarks(memory)).marks.committedOf('a')).toEqual(at(1));
  });

  it('is written for an idle log without a sync, never over the latest watermark, and leaves no timer', async () => {
    const { marks, memory, clock, operationsIn } = await openMarks();
    marks.set('a', { durableNumber: 1 });
    expect(await operationsIn(100)).toEqual([0, 'sync']);
    for (const index of [1, 2, 3]) {
      marks.saveCommitted('a', at(index));
      expect(await operationsIn(10)).toEqual([1]);
    }
    expect(clock.timersSet).toBe(0);
    expect((await openMarks(memory)).marks.committedOf('a')).toEqual(at(3));
  });

  it('is written only for the group in which it changed, and not for an unknown group', async () => {
    const { marks, operationsIn } = await openMarks();
    for (let group = 0; group < 100; group += 1) marks.set(`g${group}`, { durableNumber: 1 });
    await operationsIn(100);
    marks.saveCommitted('g7', at(1));
    marks.saveCommitted('unknown', at(1));
    expect(await operationsIn(100)).toEqual([15]);
    expect(marks.groups).toHaveLength(100);
  });

  it('falls back to the earlier position if its slot is torn', async () => {
    const { marks, memory, operationsIn } = await openMarks();
    marks.set('a', { durableNumber: 1 });
    marks.saveCommitted('a', at(1));
    marks.set('a', { durableNumber: 2 });
    await operationsIn(100);
    marks.saveCommitted('a', at(2));
    await marks.close();
    memory.files.get('/mark')?.fill(0, 40, 512);
    const reopened = (await openMarks(memory)).marks;
    expect([reopened.committedOf('a'), reopened.find('a').durableNumber]).toEqual([at(1), 2]);
  });
});

describe.each(['files', 'level'] as const)('a crash of the %s backend', (backend) => {
  async function crash(options: { events?: number; power: boolean }) {
    const machine = new Machine({ seed: options.events ?? 0, backend });
    await machine.runProcess(async (storage) => (await storage.open({ id: 'n1' })).close(), { power: false });
    const isFinished = await machine.runProcess(async (storage) => {
      const writer = new Writer(await (await storage.open({ id: 'n1' })).openLog('a'));
      for (const index of [1, 2]) {
        await writer.write({ ...hardStateWithTerm(1), entries: commands(index, index, 1) });
        writer.log.saveCommitted?.(at(index));
      }
      await machine.simulation.sleep(100_000);
    }, options);
    const found: RecoveredLog[] = [];
    await machine.runProcess(
      async (storage) => void found.push((await (await storage.open({ id: 'n1' })).openLog('a')).recovered),
      { power: false },
    );
    return { isFinished, recovered: found[0] };
  }

  it('keeps the position of the last command before an idle period', async () => {
    expect((await crash({ power: false })).recovered?.committed).toEqual(at(2));
  });

  it('leaves an intact log that holds the position, whenever the power is lost', async () => {
    await crashAtEveryEvent(async (events) => {
      const { isFinished, recovered } = await crash({ events, power: true });
      expect(recovered?.damage).toBeNull();
      expect(recovered?.committed?.index ?? 0).toBeLessThanOrEqual(recovered?.lastIndex ?? 0);
      return isFinished;
    });
  });
});

describe('the watermark file', () => {
  it('is not synced while watermarks keep coming, but soon after the last', async () => {
    const { marks, operationsIn } = await openMarks();
    const busy: unknown[] = [];
    for (let durableNumber = 1; durableNumber <= 5; durableNumber += 1) {
      marks.set('a', { durableNumber });
      busy.push(...(await operationsIn(10)));
    }
    expect(busy).not.toContain('sync');
    expect(await operationsIn(30)).toContain('sync');
  });

  it("gives an erased group's slots to the next group", async () => {
    const memory = new MemoryDisk();
    const { marks } = await openMarks(memory);
    for (const group of ['a', 'b', 'c']) {
      marks.set(group, { durableNumber: 1 });
      await marks.erase([group]);
    }
    expect(memory.files.get('/mark')?.length).toBeLessThanOrEqual(2 * 512);
  });

  it('leaves no timer behind when it closes', async () => {
    const clock = new ManualClock();
    const [set, clear] = [vi.spyOn(clock, 'setTimer'), vi.spyOn(clock, 'clearTimer')];
    const marks = await WatermarkFile.open(new MemoryDisk(), '/mark', 7, { clock, onFailed: () => {} });
    marks.set('a', { durableNumber: 1 });
    await marks.close();
    expect([set.mock.calls.length, clear.mock.calls.length]).toEqual([1, 1]);
  });
});
