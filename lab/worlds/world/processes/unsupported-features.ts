import { isPartialLoss } from '../../../model/scenario/fault-traits.ts';
import { baselinesOf } from '../../../model/scenario/link-settings.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { hasExternalClients } from '../../workload/external-clients.ts';
import type { ProcessFeature } from './extension.ts';

/**
 * The lowest bandwidth limit that the network proxy (Toxiproxy) supports, because it takes limits in whole kB
 * per second.
 */
const MIN_BYTES_PER_SECOND = 1000;

/** Whether this system can pause a process. Windows has no SIGSTOP. */
export const canPauseProcesses = (): boolean => process.platform !== 'win32';

/** Whether faults of this kind cannot be injected into real processes on this system. */
export const isUnavailableFault = (kind: string): boolean =>
  (kind === 'pause' || kind === 'suspend') && !canPauseProcesses();

/** Returns why a scenario cannot run on real processes on this system, or null if it can. */
export function whyNotRunnable({ timeline }: Scenario): string | null {
  const kind = timeline.map(({ fault }) => fault.kind).find(isUnavailableFault);
  return kind === undefined
    ? null
    : `it has a \`${kind}\` fault, and Windows has no signal that pauses a process`;
}

/** Lists the parts of a scenario that cannot be reproduced on real processes, with one phrase for each. */
export function notExpressed(scenario: Scenario, features: readonly ProcessFeature[]): string[] {
  const { cluster, disk, timeline, workload } = scenario;
  const faults = timeline.map(({ fault }) => fault);
  const links = [...baselinesOf(scenario), ...faults.filter((fault) => fault.kind === 'network')];
  const isLevel = cluster.backend === 'level';
  const parts: Record<string, boolean> = {
    ...Object.assign({}, ...features.map((feature) => feature.notOnProcesses?.(scenario))),
    'missing or unreadable files: all files of that kind are corrupted instead': faults.some(
      (fault) => 'places' in fault && typeof fault.places !== 'number' && fault.places !== 'all',
    ),
    'lost messages: TCP retransmits them': links.some(({ lossPerMille }) => isPartialLoss(lossPerMille)),
    'duplicated messages: TCP discards the duplicates': links.some(
      ({ duplicatePerMille }) => (duplicatePerMille ?? 0) > 0,
    ),
    'bandwidth below 1 kB per second: such links get 1 kB per second': links.some(
      ({ bytesPerSecond }) => (bytesPerSecond ?? MIN_BYTES_PER_SECOND) < MIN_BYTES_PER_SECOND,
    ),
    'connections of external clients that break just before a response':
      hasExternalClients(workload) && workload.lostAnswersPerMille > 0,
    'torn writes on power loss: unsynced writes are lost completely': faults.some(
      (fault) => !isLevel && fault.kind === 'crash' && fault.power,
    ),
    '`disk.latency`: it does not delay LevelDB, so set it to 0ms to compare backends':
      isLevel && disk.latency.toMs > 0,
    'power loss with LevelDB: its unsynced writes survive in the page cache': faults.some(
      (fault) => isLevel && fault.kind === 'crash' && fault.power,
    ),
    'failing, hanging, full or slow disks with LevelDB: it accesses the file system directly': faults.some(
      (fault) => isLevel && fault.kind === 'disk' && fault.how !== 'rots',
    ),
  };
  return Object.entries(parts).flatMap(([what, isUsed]) => (isUsed ? [what] : []));
}
