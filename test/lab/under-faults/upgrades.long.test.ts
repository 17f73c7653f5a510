import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import {
  type ApplyMeta,
  CommandRefused,
  hooks,
  type RestoreMeta,
  type StateMachineHooks,
} from '../../../src/index.ts';
import { textOf } from '../../support/chunks.ts';

const parse = async (chunks: AsyncIterable<Uint8Array>) => JSON.parse(await textOf(chunks)) as never;

class Deployed {
  total = 0;

  apply(command: string, _meta: ApplyMeta): number | string {
    if (command !== 'increment') throw new CommandRefused(`unknown command ${command}`);
    this.total += 1;
    return 'done';
  }

  query(): number {
    return this.total;
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(JSON.stringify(this.total))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>, _meta?: RestoreMeta): Promise<void> {
    this.total = await parse(chunks);
  }

  close = (): never => expect.unreachable('close() belongs to the user');
  digest = (): never => expect.unreachable('digest() belongs to the user');
  migrate = (): never => expect.unreachable('migrate() belongs to the user');
}

/** Version 2 adds a command, and counts in cents. */
class Upgraded extends Deployed {
  [hooks]: StateMachineHooks = {
    versions: { min: 1, max: 2 },
    migrate: async () => {
      await null;
      this.total *= 100;
    },
    digest: () => String(this.total),
  };

  override apply(command: string, meta: ApplyMeta): number | string {
    if (meta.version === 1) return super.apply(command, meta);
    this.total = command === 'reset' ? 0 : this.total + 100;
    return this.total;
  }
}

const base = {
  previous: () => new Deployed(),
  commands: fc.constantFrom('increment', 'reset'),
  seed: 3,
  runs: 0,
  timeMs: 3_600_000,
};

describe('underFaults with the previous state machine', () => {
  it('rolls a cluster forward and back, activates the version, and calls only the hooks', async () => {
    const created: string[] = [];
    const versions = new Set<string>();
    class Watched extends Upgraded {
      override apply(command: string, meta: ApplyMeta): number | string {
        versions.add(`apply ${meta.version}`);
        return super.apply(command, meta);
      }

      override restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
        versions.add(`restore ${meta?.version}`);
        return super.restore(chunks);
      }
    }
    const record = <T>(code: string, machine: T): T => {
      created.push(code);
      return machine;
    };
    await underFaults({
      ...base,
      previous: () => record('previous', new Deployed()),
      stateMachine: () => record('new', new Watched()),
      invariant: ({ total }) => total % 100 === 0,
      faults: [],
      replay: withRelease('cluster:3'),
    });
    // Four instances are inspected first, and the last one replays the log.
    expect(created.slice(4, -1).join(' ')).toBe('previous previous previous new previous new new new');
    expect([...versions].sort()).toEqual(['apply 1', 'apply 2', 'restore 1']);
  });

  it('completes the upgrade, and applies commands under the new version, in a run that is cut short', async () => {
    const versions = new Set<unknown>();
    class Watched extends Upgraded {
      override apply(command: string, meta: ApplyMeta): number | string {
        versions.add(meta.version);
        return super.apply(command, meta);
      }
    }
    await underFaults({ ...base, stateMachine: () => new Watched(), replay: withRelease('cluster:3:500') });
    expect([...versions]).toEqual([1, 2]);
  });

  it('accepts a correct upgrade under faults', async () => {
    const report = await underFaults({ ...base, stateMachine: () => new Upgraded(), runs: 2 });
    expect(report.clusters).toBe(2);
  });

  class Ungated extends Deployed {
    override apply(command: string, meta: ApplyMeta): number | string {
      return command === 'reset' ? 0 : super.apply(command, meta);
    }
  }

  class SilentChange extends Deployed {
    override apply(command: string, meta: ApplyMeta): number | string {
      const result = super.apply(command, meta);
      if (this.total === 3) this.total = 0;
      return result;
    }
  }

  class NewFormat extends Deployed {
    override snapshot(): Uint8Array[] {
      return [Buffer.from(JSON.stringify([this.total]))];
    }

    override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      [this.total] = (await parse(chunks)) as [number];
    }
  }

  class OneWayFormat extends NewFormat {
    override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      [this.total = 0] = [(await parse(chunks)) as number].flat();
    }
  }

  class FailingMigration extends Upgraded {
    override [hooks] = {
      versions: { min: 1, max: 2 },
      migrate: () => {
        if (this.total > 1) throw new Error('too large');
      },
    };
  }

  class TimedMigration extends Upgraded {
    override [hooks] = {
      versions: { min: 1, max: 2 },
      migrate: () => {
        this.total *= Date.now();
      },
    };
  }

  class StampedMigration extends Upgraded {
    migratedAt = 0;
    override [hooks] = {
      versions: { min: 1, max: 2 },
      migrate: () => {
        this.migratedAt = Date.now();
      },
    };
  }

  class UnrestoredFlag extends Deployed {
    mayReset = false;
    [hooks] = {
      versions: { min: 1, max: 2 },
      migrate: () => {
        this.mayReset = true;
      },
    };

    override apply(command: string, meta: ApplyMeta): number | string {
      return command === 'reset' && this.mayReset ? 0 : super.apply(command, meta);
    }
  }

  class LateFormat extends UnrestoredFlag {
    override snapshot(): Uint8Array[] {
      const { total } = this;
      const encode = (): Uint8Array => Buffer.from(JSON.stringify(this.mayReset ? [total] : total));
      return (function* () {
        yield encode();
      })() as never;
    }

    override async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
      this.mayReset = meta?.version === 2;
      const stored: number[] = await parse(chunks);
      this.total = (this.mayReset ? stored[0] : stored) as number;
    }
  }

  it.each([
    [StampedMigration, 'migration', /migrate\(\) calls Date/],
    [UnrestoredFlag, 'migration', /on which migrate\(\) does not run, `mayReset` differs/],
    [LateFormat, 'migration', /begun before migrate\(\) and read after it, `total` differs/],
    [
      Ungated,
      'upgrade-differs',
      /apply\('reset'\) returned the refusal .* in the previous code, but 0 in the new/,
    ],
    [
      SilentChange,
      'upgrade-differs',
      /after apply\('increment'\), `total` differs[\s\S]*3\. 'increment'\n\n/,
    ],
    [NewFormat, 'upgrade-snapshot', /the new code cannot restore a snapshot of the previous code/],
    [OneWayFormat, 'upgrade-snapshot', /after a rollback/],
    [FailingMigration, 'migration', /from version 1 to 2 threw Error: too large/],
    [TimedMigration, 'migration', /`total` differs .* it calls Date/],
  ])('reports %o', async (Machine, kind, message) => {
    await expect(underFaults({ ...base, stateMachine: () => new Machine() })).rejects.toMatchObject({
      kind,
      message: expect.stringMatching(message),
    });
  });

  it('names the command when only a cluster shows the difference', async () => {
    class LaterTerm extends Deployed {
      override apply(command: string, meta: ApplyMeta): number | string {
        const result = super.apply(command, meta);
        return meta.term > 1 ? 'late' : result;
      }
    }
    const test = underFaults({
      ...base,
      stateMachine: () => new LaterTerm(),
      replay: withRelease('cluster:3'),
      timeMs: 1,
    });
    await expect(test).rejects.toMatchObject({
      kind: 'upgrade-differs',
      message: expect.stringMatching(/apply\('increment'\) returned [\s\S]*deploy: the new code on n\d/),
    });
  });

  it('refuses new code that lacks the version of the previous code', async () => {
    const test = underFaults({ ...base, previous: () => new Upgraded(), stateMachine: () => new Deployed() });
    await expect(test).rejects.toThrow(/expected support for version 2, the latest of `previous`/);
  });
});

describe('underFaults with a digest() hook', () => {
  class Digested extends Deployed {
    #wasRestored = false;
    readonly [hooks]: StateMachineHooks;

    constructor(digest: (wasRestored: boolean) => unknown) {
      super();
      this[hooks] = { digest: () => digest(this.#wasRestored) as string };
    }

    override restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      this.#wasRestored = true;
      return super.restore(chunks);
    }
  }

  it.each([
    [/digest\(\) threw Error: no digest/, () => Promise.reject(new Error('no digest'))],
    [/digest\(\) returned 7/, () => 7],
    [/digest\(\) returned undefined/, () => undefined],
    [/after the same commands digest\(\) differs/, () => String(Math.random())],
    [/digest\(\) differs after restoring/, String],
  ])('reports %s', async (message, digest) => {
    const { previous: _, ...options } = base;
    await expect(underFaults({ ...options, stateMachine: () => new Digested(digest) })).rejects.toMatchObject(
      {
        kind: 'digest',
        message: expect.stringMatching(message),
      },
    );
  });
});
