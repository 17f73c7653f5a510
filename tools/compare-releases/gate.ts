// The workloads that `--gate` runs.
import { DEFAULT_TIMEOUT_MS, ordinaryWrite, WEB_REQUEST_MS } from './draw.ts';
import type { CallerGroup, Workload } from './workload.ts';

/**
 * Seeds whose workloads show no difference, so that a failure points to the change under test. The
 * list skips the seeds that show one, and those that take longest.
 */
export const gateSeeds: readonly number[] = [
  3, 4, 5, 6, 7, 8, 10, 11, 14, 15, 16, 17, 18, 19, 20, 21, 22, 24, 27, 28, 30, 33, 34, 35, 36, 38, 39, 40,
  42, 44, 46, 48, 49, 50, 51, 53,
];

/** Three members that each apply 100 commands per second. */
const equalMembers = {
  seed: 1,
  members: ['n1', 'n2', 'n3'].map((id) => ({ id, slowdown: 1, priority: 100 })),
  applyMs: 10,
  commitMs: 0,
  paysInCommit: false,
  latencyMs: 1,
  forwards: true,
  outages: [],
};

/** Workloads for faults that few seeds draw. */
export const fixedWorkloads = {
  /** The import has minutes to spare, so it must make way before the signals of the requests abort. */
  'import beside web requests': {
    ...equalMembers,
    groups: [
      writes('n1', 300, { toMs: 10_000, timeoutMs: 600_000 }),
      writes('n2', 30, { fromMs: 3000, toMs: 28_000, signalMs: WEB_REQUEST_MS }),
    ],
  },
  /** Unless the records count against the members' shares, the log grows until every command is late. */
  'overload with timers and stamps': {
    ...equalMembers,
    hasTimers: true,
    hasStamps: true,
    groups: equalMembers.members.map(({ id }) => writes(id, 67, { timeoutMs: 5000 })),
  },
} satisfies Record<string, Workload>;

function writes(place: string, perSecond: number, settings: Partial<CallerGroup>): CallerGroup {
  const times = { fromMs: 0, toMs: 30_000, timeoutMs: DEFAULT_TIMEOUT_MS };
  return { place, call: ordinaryWrite, load: { perSecond }, ...times, ...settings };
}
