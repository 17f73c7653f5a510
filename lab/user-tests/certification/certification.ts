import type { DamageKind } from './faults/damage.ts';
import type { Verdict } from './verification/check-recovery.ts';

/**
 * The result of `certify`, which tests a storage implementation against simulated power loss and disk
 * corruption.
 */
export interface Certification {
  /**
   * The number of workloads (sequences of storage operations) that were run. Each starts with an empty
   * storage, and later workloads are longer than earlier ones.
   */
  readonly workloads: number;
  /**
   * The number of distinct disk contents on which the storage was opened. It can be lower than the number of
   * states tried, because power loss at different moments can leave identical disks.
   */
  readonly disks: number;
  readonly crashes: CrashCounts;
  readonly damages: DamageCounts;
  /** The first failure found, or null if the storage passed in every state tried. */
  readonly failure: CertificationFailure | null;
}

export interface CrashCounts {
  /**
   * The number of crash states tried. Each is a disk as power loss could leave it, and the storage must
   * recover from it without reporting damage.
   */
  readonly states: number;
  /**
   * The number of moments, each between two disk operations of the storage under test, at which power loss
   * was simulated.
   */
  readonly moments: number;
  /**
   * The number of simulated moments of power loss for which every disk state that could result was tried. For
   * the other moments, only a sample of the states was tried.
   */
  readonly completeMoments: number;
}

export interface DamageCounts {
  readonly states: number;
  /**
   * The number of corrupted disks on which the storage opened normally, detected the corruption only when it
   * read the data, and was then opened a second time to report it.
   */
  readonly foundByReading: number;
  /**
   * For each kind of injected corruption, how often the storage reacted in each way (`Verdict`), for example
   * by recovering everything or by refusing to open.
   */
  readonly verdicts: Readonly<Partial<Record<DamageKind, Readonly<Partial<Record<Verdict, number>>>>>>;
  /**
   * By file path, how often the storage reported damage in a file that it does not need: when that file is
   * deleted, the storage recovers everything. Such a report is safe, because the damaged data may have been
   * newer than anything else on disk, but it takes a replica out of service unnecessarily.
   */
  readonly inVain: Readonly<Record<string, number>>;
}

export interface CertificationFailure {
  /** The steps of the shortest workload found that triggers the failure. */
  readonly workload: string;
  /** A description of the injected fault and of when it happened. */
  readonly struck: string;
  /**
   * The last disk operations that the storage performed before the injected power loss or corruption, one per
   * element.
   */
  readonly journal: readonly string[];
  readonly expected: string;
  readonly found: string;
}

/** Formats a certification result as human-readable lines, without a trailing newline. */
export function formatCertification({ workloads, disks, crashes, damages, failure }: Certification): string {
  const { states, moments, completeMoments } = crashes;
  const lines = [
    `${workloads} workloads, ${disks} distinct disk images`,
    `${states} crash states at ${moments} crash points, ${completeMoments} of which were covered exhaustively`,
    `${damages.states} damaged states, in ${damages.foundByReading} of which the damage was detected only on read`,
    ...Object.entries(damages.verdicts).map(([kind, verdicts]) => {
      const counts = Object.entries(verdicts).map(([verdict, count]) => `${count} ${verdict}`);
      return `  ${kind}: ${counts.join(', ')}`;
    }),
    ...Object.entries(damages.inVain).map(
      ([path, count]) => `  unnecessary damage reports for ${path}: ${count}`,
    ),
  ];
  if (failure === null) return ['the storage passed in every state', ...lines].join('\n');
  return [
    'FAILED',
    `workload: ${failure.workload}`,
    `fault:    ${failure.struck}`,
    ...failure.journal.map((record, position) => `${position === 0 ? 'journal:' : '        '}  ${record}`),
    `expected: ${failure.expected}`,
    `found:    ${failure.found}`,
    ...lines,
  ].join('\n');
}
