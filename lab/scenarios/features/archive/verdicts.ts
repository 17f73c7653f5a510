import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

const PROPERTIES = {
  'moments-exact':
    'A moment restores to a prefix of each log, with all that was acknowledged before its round began and nothing that was proposed after its date',
  'moments-kept': 'A recorded moment stays restorable for `keepMs`, and its date chooses it',
  'folder-intact':
    'The folder shows no damage after crashes, power cuts and failed writes, and a damaged copy gives the right data or a refusal',
  'gaps-explained': 'A range ends only for a reason, and the members hold the entries that the archive lacks',
  'archive-catches-up':
    'Once the faults have ended, the archive has every entry, takes the backups that are due, deletes expired files, and then writes nothing',
  'holds-released': 'The members drop the entries that the archive has, and those of an archive that is gone',
  'past-rows-exact': '`rows --at` and `history` show the rows and changes that the replicas have applied',
  'undo-exact':
    'An undo gives rows their former values, replaces no later write, and reports what it has done',
} as const;

export type CheckerName = keyof typeof PROPERTIES;

/** The checkers of an archive. */
export class Verdicts {
  readonly checkers = Object.entries(PROPERTIES).map(([name, property]) => ({
    name,
    property: `${property} (docs/reference/archive.md).`,
    hasExamined: false,
  }));
  readonly #run: SimulatedRun;

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  require(name: CheckerName, holds: boolean, describe: () => string): void {
    for (const checker of this.checkers) if (checker.name === name) checker.hasExamined = true;
    if (!holds) this.#run.report(name, describe());
  }

  requireEqual(name: CheckerName, what: string, found: unknown, expected: unknown): void {
    const [is, should] = [JSON.stringify(found), JSON.stringify(expected)];
    this.require(name, is === should, () => `${what}: found ${is}, but expected ${should}`);
  }
}
