import { join } from 'node:path';
import type { Disk } from '../../../platform/disk.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import { readWholeFile } from '../../../storage/disk/format/record.ts';
import { replaceFile } from '../../files/state-directory.ts';
import type { AppliedStep } from './comparison.ts';
import { identityOf, type Step, type StepIdentity, type StepList } from './steps.ts';

type Reading = 'original' | 'current';
type Lists = Partial<Record<Reading, readonly StepIdentity[]>>;

/**
 * What a member remembers of its own steps, in a database without a journal. It is a file beside the database, because
 * a table would change the database's digest.
 *
 * The file is written once per start, and lists the pending steps too. Whatever is applied until the next start comes
 * from that list, so the file needs no update that would have to be atomic with a migration. A step that the file does
 * not list is taken to be the member's own.
 */
export class RememberedSteps {
  readonly path: string;
  readonly warnings: string[] = [];
  readonly #disk: Disk;
  steps: StepList;
  /** The version of a snapshot that this member has restored without remembering any applied step, or 0. */
  assumedVersion = 0;
  #remembersApplied = false;
  #lists: Lists;

  constructor(disk: Disk, directory: string, steps: StepList) {
    this.path = join(directory, 'migrations.json');
    this.#disk = disk;
    this.steps = steps;
    this.#lists = steps;
  }

  /** Returns the first `count` steps, as they were when they were applied. */
  applied(reading: Reading, count: number): AppliedStep[] {
    return Array.from({ length: count }, (_, at) => ({
      identities: this.#lists[reading]?.slice(at, at + 1) ?? [],
    }));
  }

  /** A snapshot or backup has only the number of its steps. */
  onRestored(version: number): void {
    if (!this.#remembersApplied) this.assumedVersion = version;
  }

  /** Loads the file, and replaces the steps after the first `count`. A full disk must not keep the member from starting. */
  async open(reading: Reading, count: number): Promise<void> {
    try {
      const stored = (await readWholeFile(this.#disk, this.path))?.toString() ?? '';
      const applied = parse(stored, reading).slice(0, count);
      this.#remembersApplied = applied.length > 0;
      this.#lists = {
        original: continued(applied, this.steps.original),
        current: continued(applied, this.steps.current),
      };
      const text = JSON.stringify(this.#lists);
      if (text !== stored) await replaceFile(this.#disk, this.path, text);
    } catch (error) {
      this.warnings.push(`this member cannot remember its migrations in ${this.path}: ${messageOf(error)}`);
    }
  }
}

/** An applied step whose text is still at its position takes the name that it has now, and a rebuilt function its new hash. */
function continued(applied: readonly StepIdentity[], steps: readonly Step[]): StepIdentity[] {
  const isListedFunction = ({ sourceHash }: StepIdentity): boolean =>
    sourceHash !== undefined && steps.some((step) => step.sourceHash === sourceHash);
  const renamed = applied.map((identity, at) =>
    steps[at]?.hash === identity.hash && !isListedFunction(identity) ? steps[at] : identity,
  );
  return [...renamed, ...steps.slice(applied.length)].map(identityOf);
}

/** A damaged file counts as a missing one. */
function parse(text: string, reading: Reading): readonly StepIdentity[] {
  try {
    const list: readonly StepIdentity[] = JSON.parse(text)[reading];
    return list.every(({ hash }) => typeof hash === 'string') ? list : [];
  } catch {
    return [];
  }
}
