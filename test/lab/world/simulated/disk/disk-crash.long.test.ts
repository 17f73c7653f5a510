import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { DiskFile } from '../../../../../src/platform/disk.ts';
import { bytes, Machine, text } from '../fixture-machine.ts';

type FileStep =
  | { readonly kind: 'append'; readonly data: Uint8Array }
  | { readonly kind: 'write'; readonly offset: number; readonly data: Uint8Array }
  | { readonly kind: 'truncate'; readonly length: number }
  | { readonly kind: 'sync' };

const data = fc.uint8Array({ minLength: 1, maxLength: 900 }).map((one) => one.map((byte) => byte | 1));
const steps = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant('append' as const), data }),
    fc.record({ kind: fc.constant('write' as const), offset: fc.nat(1500), data }),
    fc.record({ kind: fc.constant('truncate' as const), length: fc.nat(1500) }),
    fc.record({ kind: fc.constant('sync' as const) }),
  ),
  { maxLength: 12 },
);

/** The reference model: applies one step to a plain array of bytes. */
function applyStep(content: number[], step: FileStep): number[] {
  if (step.kind === 'sync') return content;
  if (step.kind === 'truncate') return Array.from({ length: step.length }, (_, i) => content[i] ?? 0);
  const offset = step.kind === 'append' ? content.length : step.offset;
  const length = Math.max(content.length, offset + step.data.length);
  return Array.from({ length }, (_, i) => step.data[i - offset] ?? content[i] ?? 0);
}

async function takeStep(file: DiskFile, step: FileStep): Promise<void> {
  if (step.kind === 'append') await file.append(step.data);
  else if (step.kind === 'write') await file.write(step.offset, step.data);
  else if (step.kind === 'truncate') await file.truncate(step.length);
  else await file.sync();
}

/** Creates a machine with one file, whose name is durable, and applies the steps to the file. */
async function built(seed: number, plan: readonly FileStep[]): Promise<Machine> {
  const machine = new Machine(seed);
  await machine.play(async (disk) => {
    const file = await disk.open('/f', { create: true });
    await disk.syncDirectory('/');
    for (const step of plan) await takeStep(file, step);
  });
  return machine;
}

describe('a simulated file after a crash', () => {
  it('contains every completed write if only the process died', async () => {
    await fc.assert(
      fc.property(fc.nat(), steps, async (seed, plan) => {
        const machine = await built(seed, plan);
        machine.crash({ power: false });
        const expected = plan.reduce(applyStep, []);
        expect([...machine.files.inspect('/f')]).toEqual(expected);
      }),
      { numRuns: 60 },
    );
  });

  it('keeps all synced bytes that no later write or truncation changed, after a power loss', async () => {
    await fc.assert(
      fc.property(fc.nat(), steps, async (seed, plan) => {
        const machine = await built(seed, plan);
        machine.crash({ power: true });
        const left = machine.files.inspect('/f');
        const syncedSteps = plan.slice(0, plan.findLastIndex((step) => step.kind === 'sync') + 1);
        const later = plan.slice(syncedSteps.length);
        const synced = syncedSteps.reduce(applyStep, []);
        let content = synced;
        const touched = new Set<number>();
        let shortest = synced.length;
        for (const step of later) {
          const next = applyStep(content, step);
          if (step.kind === 'truncate') shortest = Math.min(shortest, step.length);
          for (let i = 0; i < synced.length; i++) if (next[i] !== content[i]) touched.add(i);
          content = next;
        }
        expect(left.length).toBeGreaterThanOrEqual(shortest);
        for (let i = 0; i < shortest; i++) if (!touched.has(i)) expect(left[i]).toBe(synced[i]);
        if (later.length === 0) expect([...left]).toEqual(synced);

        // The data that survived the power loss is durable, so a second one changes nothing.
        machine.crash({ power: true });
        expect(machine.files.inspect('/f')).toEqual(left);
      }),
      { numRuns: 120 },
    );
  });

  it('may contain an unsynced write completely, not at all, truncated, with a gap in it, or as zeros', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 300; seed++) {
      const machine = await built(seed, [{ kind: 'append', data: new Uint8Array(2000).fill(7) }]);
      machine.crash({ power: true });
      const left = machine.files.inspect('/f');
      const sevens = left.filter((byte) => byte === 7).length;
      if (left.length === 0) seen.add('nothing');
      else if (sevens === 2000) seen.add('whole');
      else if (sevens === 0) seen.add('zeros');
      else if (sevens === left.length) seen.add('cut off');
      else seen.add('with a hole');
    }
    expect([...seen].sort()).toEqual(['cut off', 'nothing', 'whole', 'with a hole', 'zeros']);
  });

  it("keeps or loses parts of an unsynced write at the file's sector boundaries, not at offsets relative to the write", async () => {
    for (let seed = 0; seed < 200; seed++) {
      const machine = await built(seed, [
        { kind: 'append', data: new Uint8Array(2048).fill(1) },
        { kind: 'sync' },
        { kind: 'write', offset: 100, data: new Uint8Array(1500).fill(7) },
      ]);
      machine.crash({ power: true });
      const left = machine.files.inspect('/f');
      // Within the write, new and old bytes may meet only at a sector boundary or at the single end of a
      // prefix.
      const edges = [...left.keys()].filter((i) => i > 100 && i < 1600 && left[i] !== left[i - 1]);
      const unaligned = edges.filter((i) => i % 512 !== 0);
      expect(unaligned.length).toBeLessThanOrEqual(1);
      if (unaligned.length === 1) expect(edges).toHaveLength(1);
    }
  });

  it('cuts a sector short only at the end of the file', async () => {
    for (let seed = 0; seed < 200; seed++) {
      const append = { kind: 'append', data: new Uint8Array(1024).fill(7) } as const;
      const machine = await built(seed, [append, append]);
      machine.crash({ power: true });
      const left = machine.files.inspect('/f');
      expect([...left.keys()].filter((i) => i % 512 !== 0 && left[i] !== left[i - 1])).toEqual([]);
    }
  });

  it('may lose one unsynced write and keep a later one', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 200; seed++) {
      const machine = await built(seed, [
        { kind: 'append', data: bytes('ab') },
        { kind: 'sync' },
        { kind: 'write', offset: 0, data: bytes('A') },
        { kind: 'write', offset: 1, data: bytes('B') },
      ]);
      machine.crash({ power: true });
      seen.add(text(machine.files.inspect('/f')));
    }
    expect([...seen].sort()).toEqual(['AB', 'Ab', 'aB', 'ab']);
  });

  it('may lose a write that started after a sync was called, even though the sync completed', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 60; seed++) {
      const machine = await built(seed, []);
      await machine.play(async (disk) => {
        const file = await disk.open('/f');
        await file.append(bytes('a'));
        const syncing = file.sync();
        await Promise.all([file.append(bytes('b')), syncing]);
      });
      machine.crash({ power: true });
      seen.add(text(machine.files.inspect('/f')));
    }
    expect(seen).toContain('a');
    expect(seen).toContain('ab');
    expect(seen).not.toContain('');
  });

  it('may contain concurrent appends in either order', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 40; seed++) {
      const machine = await built(seed, []);
      await machine.play(async (disk) => {
        const file = await disk.open('/f');
        await Promise.all([file.append(bytes('a')), file.append(bytes('b'))]);
      });
      seen.add(text(machine.files.inspect('/f')));
    }
    expect([...seen].sort()).toEqual(['ab', 'ba']);
  });

  it('contains all, part or none of a write that was in flight when the process was killed', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 60; seed++) {
      const machine = await built(seed, []);
      const file = await machine.play((disk) => disk.open('/f'));
      void file.append(bytes('abc'));
      machine.crash({ power: false });
      await machine.simulation.run();
      seen.add(text(machine.files.inspect('/f')));
    }
    expect([...seen].sort()).toEqual(['', 'a', 'ab', 'abc']);
  });
});

describe('a simulated directory after a power loss', () => {
  /**
   * Runs the script and then a power loss with many seeds, and returns the distinct contents of `/d`. The
   * directory `/d` itself is durable.
   */
  async function namesLeft(script: (machine: Machine) => Promise<void>): Promise<string[]> {
    const seen = new Set<string>();
    for (let seed = 0; seed < 80; seed++) {
      const machine = new Machine(seed);
      await machine.play(async (disk) => {
        await disk.makeDirectory('/d');
        await disk.syncDirectory('/');
        await script(machine);
      });
      machine.crash({ power: true });
      const names = await machine.play((disk) => disk.list('/d'));
      const contents = names.map((name) => `${name}=${text(machine.files.inspect(`/d/${name}`))}`);
      seen.add(contents.join());
    }
    return [...seen].sort();
  }

  const create = async (machine: Machine, path: string, content: string): Promise<void> => {
    const file = await machine.disk.open(path, { create: true });
    await file.append(bytes(content));
    await file.sync();
  };

  it("may or may not contain a new file, even if the file's contents were synced", async () => {
    expect(await namesLeft((machine) => create(machine, '/d/f', '1'))).toEqual(['', 'f=1']);
  });

  it('contains a new file once the directory was synced', async () => {
    const script = async (machine: Machine): Promise<void> => {
      await create(machine, '/d/f', '1');
      await machine.disk.syncDirectory('/d');
    };
    expect(await namesLeft(script)).toEqual(['f=1']);
  });

  it('may lose a file that was created while the directory sync was in progress', async () => {
    const script = async (machine: Machine): Promise<void> => {
      machine.device.setLatency({
        read: { fromUs: 1, toUs: 1 },
        write: { fromUs: 10, toUs: 10 },
        sync: { fromUs: 1000, toUs: 1000 },
      });
      await Promise.all([machine.disk.syncDirectory('/d'), machine.disk.open('/d/f', { create: true })]);
    };
    expect(await namesLeft(script)).toEqual(['', 'f=']);
  });

  it('may lose a new file if only another directory was synced', async () => {
    const script = async (machine: Machine): Promise<void> => {
      await create(machine, '/d/f', '1');
      await machine.disk.syncDirectory('/');
    };
    expect(await namesLeft(script)).toEqual(['', 'f=1']);
  });

  it('contains the old or the new file after a rename, and the new one once the directory was synced', async () => {
    const replace = async (machine: Machine): Promise<void> => {
      await create(machine, '/d/f', 'old');
      await create(machine, '/d/aside', 'new');
      await machine.disk.syncDirectory('/d');
      await machine.disk.rename('/d/aside', '/d/f');
    };
    expect(await namesLeft(replace)).toEqual(['aside=new,f=old', 'f=new']);
    const replaceDurably = async (machine: Machine): Promise<void> => {
      await replace(machine);
      await machine.disk.syncDirectory('/d');
    };
    expect(await namesLeft(replaceDurably)).toEqual(['f=new']);
  });

  it('contains a renamed subdirectory intact under its old or new name, and under the new one once synced', async () => {
    const left = async (isSynced: boolean): Promise<string[]> => {
      const seen = new Set<string>();
      for (let seed = 1; seed <= 20; seed += 1) {
        const machine = new Machine(seed);
        await machine.play(async (disk) => {
          await disk.makeDirectory('/d/aside/inner');
          for (const folder of ['/', '/d', '/d/aside']) await disk.syncDirectory(folder);
          await create(machine, '/d/aside/inner/f', 'all');
          await disk.syncDirectory('/d/aside/inner');
          await disk.rename('/d/aside', '/d/new');
          if (isSynced) await disk.syncDirectory('/d');
        });
        machine.crash({ power: true });
        await machine.play(async (disk) => {
          const [name, ...others] = await disk.list('/d');
          expect(others).toEqual([]);
          seen.add(`${name}: ${await disk.list(`/d/${name}/inner`)}`);
        });
      }
      return [...seen].sort();
    };
    expect(await left(false)).toEqual(['aside: f', 'new: f']);
    expect(await left(true)).toEqual(['new: f']);
  });

  it('may contain a file whose name was synced but whose contents were lost', async () => {
    const script = async (machine: Machine): Promise<void> => {
      const file = await machine.disk.open('/d/f', { create: true });
      await file.append(bytes('1'));
      await machine.disk.syncDirectory('/d');
    };
    expect(await namesLeft(script)).toEqual(['f=', 'f=\0', 'f=1']);
  });

  it('may contain a removed file again, unless the directory was synced', async () => {
    const remove = async (machine: Machine): Promise<void> => {
      await create(machine, '/d/f', '1');
      await machine.disk.syncDirectory('/d');
      await machine.disk.remove('/d/f');
    };
    expect(await namesLeft(remove)).toEqual(['', 'f=1']);
    const removeDurably = async (machine: Machine): Promise<void> => {
      await remove(machine);
      await machine.disk.syncDirectory('/d');
    };
    expect(await namesLeft(removeDurably)).toEqual(['']);
  });

  it.each([
    [3, ['']],
    [4, ['', 'f=1234']],
  ])(
    'contains a removed file of 4 bytes again only if that fits the %i free bytes',
    async (freeBytes, left) => {
      const script = async (machine: Machine): Promise<void> => {
        await create(machine, '/d/f', '1234');
        await machine.disk.syncDirectory('/d');
        await machine.disk.remove('/d/f');
        machine.device.fill(freeBytes);
      };
      expect(await namesLeft(script)).toEqual(left);
    },
  );

  it('may keep a later unsynced change to its entries and lose an earlier one', async () => {
    const script = async (machine: Machine): Promise<void> => {
      await create(machine, '/d/a', '1');
      await create(machine, '/d/b', '2');
    };
    expect(await namesLeft(script)).toEqual(['', 'a=1', 'a=1,b=2', 'b=2']);
  });

  it('keeps a new file under the name of a moved one, in whichever order the directories are synced', async () => {
    const script = async (machine: Machine): Promise<void> => {
      await machine.disk.makeDirectory('/aside');
      await machine.disk.syncDirectory('/');
      await create(machine, '/d/f', '1');
      await machine.disk.rename('/d/f', '/aside/f');
      await create(machine, '/d/f', '2');
      await machine.disk.syncDirectory('/d');
      await machine.disk.syncDirectory('/aside');
    };
    expect(await namesLeft(script)).toEqual(['f=2']);
  });

  it('may be lost entirely if it is new and its parent was not synced', async () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 40; seed++) {
      const machine = new Machine(seed);
      await machine.play(async (disk) => {
        await disk.makeDirectory('/data');
        await create(machine, '/data/f', '1');
        await disk.syncDirectory('/data');
      });
      machine.crash({ power: true });
      seen.add((await machine.play((disk) => disk.list('/'))).join());
    }
    expect([...seen].sort()).toEqual(['', 'data']);
  });

  it('keeps every change if only the process died and the power stayed on', async () => {
    const machine = new Machine();
    await machine.play(async (disk) => {
      await disk.makeDirectory('/d');
      await create(machine, '/d/a', '1');
      await disk.rename('/d/a', '/d/b');
    });
    machine.crash({ power: false });
    expect(await machine.play((disk) => disk.list('/d'))).toEqual(['b']);
  });
});
