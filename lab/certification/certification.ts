import type { DamageKind } from './faults/damage.ts';
import type { Verdict } from './verification/check-recovery.ts';

/** The result of certifying a storage. */
export interface Certification {
  /** The number of workloads run. Each starts with a new storage, and they get longer step by step. */
  readonly workloads: number;
  /**
   * The number of distinct disk images opened. It can be lower than the number of states, because different
   * crash points can leave the same image.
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
   * The number of crash points: positions in the journal of disk operations at which power loss was
   * simulated.
   */
  readonly moments: number;
  /**
   * The number of crash points at which every possible state was tried. At the others, the states were
   * sampled.
   */
  readonly completeMoments: number;
}

export interface DamageCounts {
  readonly states: number;
  /**
   * The number of damaged states in which the damage went undetected on open, but was detected by a read and
   * reported on the next open.
   */
  readonly foundByReading: number;
  /** For each kind of damage, how often each verdict occurred. */
  readonly verdicts: Readonly<Partial<Record<DamageKind, Readonly<Partial<Record<Verdict, number>>>>>>;
  /**
   * For each file that the storage can do without entirely, how often it nevertheless reported damage in that
   * file. This is safe, because the damaged data may have been newer than anything else on disk, but it takes
   * a replica out of service unnecessarily.
   */
  readonly inVain: Readonly<Record<string, number>>;
}

export interface CertificationFailure {
  /** The steps of the shortest workload found that triggers the failure. */
  readonly workload: string;
  /** A description of the injected fault and of when it happened. */
  readonly struck: string;
  /** The last disk operations before the fault, one per element. */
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
