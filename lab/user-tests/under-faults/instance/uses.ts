import type { Use } from '../../sandbox/environment.ts';
import { gapAdvice } from '../../search/gaps.ts';
import { FaultFound } from '../fault.ts';

export interface LocatedUse extends Omit<Use, 'locate'> {
  readonly where: string;
}

/** `apply` includes the timer hooks. `setup` is all else but queries, such as construction and `restore`. */
type Phase = 'apply' | 'migrate' | 'setup';

/** Collects the distinct uses of one test case. Each fails that case even if it has changed no result, unless it is a declared gap. */
export class UseLog {
  readonly #uses = new Map<string, LocatedUse>();
  readonly #gaps: readonly string[];

  constructor(gaps: readonly string[]) {
    this.#gaps = gaps;
  }

  add(use: LocatedUse): void {
    if (!this.#gaps.includes(use.what)) this.#uses.set(`${use.what} ${use.where}`, use);
  }

  /** Returns a sentence for each use, other than `except`. */
  describe(except?: LocatedUse): string[] {
    return [...this.#uses.values()]
      .filter(({ where }) => where !== except?.where)
      .map(({ what, source, where }) => `${what} depends on ${source}, at ${where}`);
  }

  clear(): void {
    this.#uses.clear();
  }

  /** @throws FaultFound if there was a use. */
  check(): void {
    const uses = [...this.#uses.values()];
    if (uses.length === 0) return;
    throw new FaultFound({
      rule: 'Replayed code uses no value that can differ between servers.',
      kind: uses[0]?.source === 'time or chance' ? 'time-or-chance' : 'not-repeatable',
      message: `${this.describe().join('; ')}. Put that value into the command. ${gapAdvice(uses.map(({ what }) => what))}`,
    });
  }
}

/** Decides which uses of one instance could make replicas diverge. */
export class InstanceUses {
  phase: Phase = 'setup';
  /** The first use of time or chance in each phase. It is the likely cause if two instances differ. */
  readonly first: Record<Phase, LocatedUse | null> = { apply: null, migrate: null, setup: null };
  readonly #log: UseLog | null;
  readonly #hasFiles: () => boolean;

  constructor(log: UseLog | null, hasFiles: () => boolean) {
    this.#log = log;
    this.#hasFiles = hasFiles;
  }

  note({ what, source, locate }: Use): void {
    const { phase } = this;
    const varies = source === 'time or chance';
    // A state machine with a directory must read files, and may name them after its process.
    if (this.#hasFiles() && (source === 'local files' || (source === 'the host' && phase === 'setup')))
      return;
    const where = locate();
    if (where === null) return;
    const use = { what, source, where };
    if (varies) this.first[phase] ??= use;
    // A start time or an instance id is common, and differs between the test's instances if it matters.
    if (!varies || phase !== 'setup') this.#log?.add(use);
  }
}
