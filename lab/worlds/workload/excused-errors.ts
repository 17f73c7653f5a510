import { codeOf, messageOf } from '../../../src/platform/thrown-value.ts';
import { corruptsState, fillsDisk, hasFault } from '../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../model/scenario/scenario.ts';

/** Whether a scenario can cause an error. */
type Excuse = (scenario: Scenario, error: unknown) => boolean;

/** Every run has an election at its start and closes its members, and any latency can outlast a short timeout. */
const always: Excuse = () => true;
const limitsWeight: Excuse = ({ cluster }) => cluster.limits.requestWeight !== undefined;
const hasSmallHeap: Excuse = ({ workload }) =>
  workload.service?.heap !== undefined || workload.tenants !== undefined;
const limitsSize: Excuse = (scenario, error) =>
  limitsWeight(scenario, error) ||
  hasSmallHeap(scenario, error) ||
  scenario.cluster.options?.node?.commandBytesMax !== undefined ||
  scenario.network.tcp !== undefined;
const limitsSpace: Excuse = ({ workload, timeline }) =>
  workload.service?.disks !== undefined || timeline.some(({ fault }) => fillsDisk(fault));
const diverges: Excuse = ({ timeline }) => timeline.some(({ fault }) => corruptsState(fault));
const replacesCluster: Excuse = (scenario) => hasFault(scenario, 'drill', 'restore');

/** The reasons that a proposal and a read have in common. */
const OF_REQUESTS = { 'timed-out': always, aborted: always, 'cluster-changed': replacesCluster };

/** The errors of a valid call, by code and then by reason. No fault excuses one that is missing here. */
const EXCUSES: Readonly<Record<string, Excuse | Readonly<Record<string, Excuse>>>> = {
  KONTIKI_NOT_LEADER: always,
  KONTIKI_CLOSED: always,
  // `expect.refusals-have-causes` judges these.
  KONTIKI_OVERLOADED: always,
  KONTIKI_PROPOSAL_DROPPED: {
    ...OF_REQUESTS,
    overwritten: always,
    'too-large': limitsSize,
    'short-of-memory': hasSmallHeap,
    isolated: diverges,
  },
  KONTIKI_OUTCOME_UNKNOWN: {
    ...OF_REQUESTS,
    stopped: always,
    'leader-lost': always,
    'connection-lost': always,
    'result-unavailable': always,
    // The lab itself ends a call in this way when its process dies.
    unspecified: always,
  },
  KONTIKI_READ_FAILED: {
    ...OF_REQUESTS,
    behind: always,
    'connection-lost': always,
    'too-large': limitsSize,
    'disk-nearly-full': limitsSpace,
    isolated: diverges,
  },
  KONTIKI_COORDINATION_REFUSED: { 'store-full': hasSmallHeap },
  KONTIKI_ADMIN_FAILED: { ...OF_REQUESTS, unreachable: always },
  // A host that has just started or joined does not know all of its groups and members yet.
  KONTIKI_ADMIN_REFUSED: {
    'unknown-group': always,
    'unknown-member': always,
    'mixed-clusters': always,
    'cluster-changed': replacesCluster,
  },
  KONTIKI_SESSION_EXPIRED: {
    'session-gone': always,
    acknowledged: always,
    // A result may be evicted, but the workloads' results are plain data, which can always be stored and decoded.
    'result-dropped': (_, error) => !/cannot be decoded|stored exactly/.test(messageOf(error)),
  },
};

/**
 * Whether the faults and limits of a scenario can make a valid call fail with this error.
 *
 * @param ownCodes - The further errors that the caller's API documents, such as `KONTIKI_LEASE_LOST`.
 */
export function isExcused(scenario: Scenario, error: unknown, ownCodes: readonly string[] = []): boolean {
  const { reason, cause } = Object(error);
  // A retry may fail for any reason for which a first attempt may.
  if (reason === 'retry-failed') return isExcused(scenario, cause, ownCodes);
  const code = codeOf(error) ?? '';
  const ofCode = EXCUSES[code];
  const excuse = typeof ofCode === 'object' ? ofCode[reason] : ofCode;
  return ownCodes.includes(code) || (excuse?.(scenario, error) ?? false);
}

/** Describes an error for a violation. */
export function describeUnexcused(error: unknown): string {
  const { reason } = Object(error);
  return `an error that no fault or limit of the run explains${reason === undefined ? '' : ` (${reason})`}: ${error}`;
}
