import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type AnyStateMachine, replicaDirectory } from '../../../lab/index.ts';
import {
  hooks,
  type RestoreMeta,
  type StateCommit,
  StateDamaged,
  type StoredState,
} from '../../../src/index.ts';
import { briefly } from './briefly.ts';
import { type Content, countsOf, FileCounters } from './file-counters.ts';

class TwoFiles extends FileCounters {
  override async load(): Promise<Content> {
    return { ...(await super.load()), counts: await this.read('counts', {}) };
  }
  override async discard(): Promise<void> {
    await super.discard();
    await this.write('counts', {});
  }
}

class PositionLast extends TwoFiles {
  override async save(): Promise<void> {
    await this.write('counts', this.content.counts);
    await super.save();
  }
}

class PositionFirstSynchronously extends TwoFiles {
  override async save(): Promise<void> {
    for (const [name, value] of Object.entries({ state: this.content, counts: this.content.counts })) {
      writeFileSync(join(this.directory, 'next'), JSON.stringify(value));
      renameSync(join(this.directory, 'next'), join(this.directory, name));
    }
  }
}

class OverwritesInPlace extends FileCounters {
  override save(): Promise<void> {
    return writeFile(join(this.directory, 'state'), JSON.stringify(this.content));
  }
}

class OverwritesSynchronously extends FileCounters {
  override async save(): Promise<void> {
    writeFileSync(join(this.directory, 'state'), JSON.stringify(this.content));
  }
}

class WritesInApply extends FileCounters {
  override async apply(name: string): Promise<number> {
    const count = await super.apply(name);
    await this.save();
    return count;
  }
}

class SavesOnClose extends FileCounters {
  override close(): Promise<void> {
    return this.save();
  }
}

class RestoreMerges extends FileCounters {
  override async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    const { counts } = this.content;
    await super.restore(chunks, meta);
    this.content.counts = { ...counts, ...this.content.counts };
  }
}

class RestoreKeepsRecords extends FileCounters {
  override async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    this.content.counts = await countsOf(chunks);
    await this.commit(meta as StateCommit);
  }
}

class RestoresOnlyMemory extends FileCounters {
  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.content.counts = await countsOf(chunks);
  }
}

class RestoresUnverified extends FileCounters {
  override async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    async function* withoutError(): AsyncGenerator<Uint8Array> {
      try {
        yield* chunks;
      } catch {}
    }
    await super.restore(withoutError(), meta);
  }
}

class DiscardKeepsFile extends FileCounters {
  override async discard(): Promise<void> {
    this.content.counts = {};
  }
}

class NeverDeletesRecords extends FileCounters {
  override commit({ position, records }: StateCommit): Promise<void> {
    return super.commit({ position, records: new Map([...records].filter(([, bytes]) => bytes !== null)) });
  }
}

class ForgetsData extends FileCounters {
  override async load(): Promise<Content> {
    return { ...(await super.load()), counts: {} };
  }
}

class ReadsOnlyCommitted extends FileCounters {
  override async apply(name: string): Promise<number> {
    this.content = await this.load();
    return super.apply(name);
  }
}

class SyncThrows extends FileCounters {
  override sync(): void {
    throw new Error('not implemented');
  }
}

class StoresTime extends FileCounters {
  override apply(name: string): number {
    this.content.counts[name] = Date.now();
    return 0;
  }
}

/** Keeps a file without the hook `persistence`. */
class Unhooked {
  readonly #file = join(replicaDirectory(), 'count');
  apply(): void {
    writeFileSync(this.#file, String(this.query() + 1));
  }
  query(): number {
    return existsSync(this.#file) ? Number(readFileSync(this.#file, 'utf8')) : 0;
  }
}

const quick = { commands: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', ''), seed: 1, runs: 0 };
const run = (stateMachine: () => AnyStateMachine, more = {}) => briefly({ ...quick, stateMachine, ...more });

describe('underFaults with a faulty persistent state machine', () => {
  it.each([
    [PositionLast, 'position-apart', /crash during the commit\(\) of apply.*would be applied twice/],
    [PositionFirstSynchronously, 'position-apart', /crash during the commit\(\) of apply.*would be skipped/],
    [OverwritesInPlace, 'position-apart', /crash during the commit.*open\(\) threw SyntaxError/],
    [OverwritesSynchronously, 'position-apart', /crash during the commit.*open\(\) threw SyntaxError/],
    [RestoresUnverified, 'position-apart', /chunks ended with an error/],
    [WritesInApply, 'applied-twice', /crash between apply\(.*\) and its commit.*would be applied twice/],
    [SavesOnClose, 'applied-twice', /close\(\) between apply/],
    [Unhooked, 'applied-twice', /Without the hook `persistence`/],
    [RestoreMerges, 'restore-keeps', /keeps part of the previous state/],
    [RestoreKeepsRecords, 'restore-keeps', /record 'r.\d+' should be gone/],
    [
      RestoresOnlyMemory,
      'restore-keeps',
      /after a restore\(\), a sync\(\) and a restart.*returned the position/,
    ],
    [DiscardKeepsFile, 'discard-keeps', /after a discard\(\), a sync\(\) and a restart/],
    [NeverDeletesRecords, 'restart-forgets', /record 'r.\d+' should be gone/],
    [ForgetsData, 'restart-forgets', /crash that follows sync\(\).*the result of query\(\)/],
    [ReadsOnlyCommitted, 'commit-dependent', /must see the uncommitted changes/],
    [SyncThrows, 'persistence', /sync\(\) threw Error: not implemented/],
    [StoresTime, 'time-or-chance', /calls Date.now\(\)/],
  ])('reports %o as %s', async (Machine, kind, message) => {
    await expect(run(() => new Machine())).rejects.toMatchObject({
      kind,
      message: expect.stringMatching(message),
    });
  });

  it('shrinks the failure, and gives a replay string that reproduces it', async () => {
    const failure = (more: object) =>
      run(() => new WritesInApply(), { timeMs: 3_600_000, ...more }).catch(String);
    const message = String(await failure({}));
    expect(message).toMatch(/commands:\n {2}1\. '\w'\n\n/);
    const [, replay] = /replay: '(.*)'/.exec(message) ?? [];
    expect(await failure({ replay })).toMatch(/would be applied twice/);
  });

  it('awaits the invariant', async () => {
    const invariant = async (machine: FileCounters) => (await machine.load()).counts.a === undefined;
    await expect(
      run(() => new FileCounters(), { invariant, commands: fc.constant('a') }),
    ).rejects.toMatchObject({
      kind: 'invariant',
    });
  });

  it('closes every state machine once, and removes the directories', async () => {
    const closes = new Map<string, number>();
    const create = (): FileCounters => {
      const machine = new PositionLast();
      const { directory } = machine;
      closes.set(directory, 0);
      machine.close = () => void closes.set(directory, (closes.get(directory) ?? 0) + 1);
      return machine;
    };
    await expect(run(create)).rejects.toMatchObject({ kind: 'position-apart' });
    expect(new Set(closes.values())).toEqual(new Set([1]));
    expect([...closes.keys()].map(dirname).filter(existsSync)).toEqual([]);
  });

  it('never opens a state machine that keeps its files elsewhere', async () => {
    const calls: string[] = [];
    const names = ['open', 'commit', 'sync', 'discard', 'close'];
    const persistence = Object.fromEntries(names.map((name) => [name, () => calls.push(name)]));
    const create = () => ({
      apply() {},
      query() {},
      snapshot: () => [],
      restore() {},
      [hooks]: { persistence },
    });
    await expect(run(create as never)).rejects.toThrow(/must keep its files in replicaDirectory\(\)/);
    expect(calls).toEqual([]);
    expect(replicaDirectory).toThrow(/only while underFaults calls/);
  });
});

describe('underFaults with an unusual persistent state machine', () => {
  class ReportsDamage extends OverwritesInPlace {
    override open(): Promise<StoredState | null> {
      return super.open().catch(() => Promise.reject(new StateDamaged('the file is torn')));
    }
  }

  class WritesOnlyInSync extends FileCounters {
    #committed: string | null = null;
    override async save(): Promise<void> {
      this.#committed = JSON.stringify(this.content);
    }
    override async sync(): Promise<void> {
      if (this.#committed !== null) await this.write('state', JSON.parse(this.#committed));
    }
    override discard(): Promise<void> {
      this.#committed = null;
      return super.discard();
    }
  }

  it.each([ReportsDamage, WritesOnlyInSync])('accepts %o', async (Machine) => {
    await expect(run(() => new Machine())).resolves.toMatchObject({ sequences: 1 });
  });
});
