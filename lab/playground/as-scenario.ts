import type { NodeId } from '../../src/raft/identity.ts';
import type { Action } from './action.ts';
import { Run } from './run.ts';
import type { World } from './world.ts';

/** One fault on the timeline of a scenario file that is exported from the playground. */
interface Fault {
  readonly atMs: number;
  readonly yaml: string;
  /**
   * The cut links or the crashed replica of this fault. The fault ends once the playground user has restored
   * or restarted all of them. Empty if the fault has no duration.
   */
  readonly until: Set<string>;
  endMs: number | null;
}

/** How long a scenario exported from the playground keeps running after its last fault. */
const TRAILING_MS = 10_000;

/**
 * Exports the user's playground actions so far as a scenario file for `kontiki run`. A scenario run may elect
 * different leaders, so the file targets replicas by role (`leader`, `one follower`) where it can. Proposals
 * are left to the scenario's simulated clients. Actions on individual messages are omitted, as are actions
 * before the first election, at which a scenario's time starts.
 */
export function asScenario(run: Run): string {
  const replay = new Run(run.setup, run.actions);
  const faults: Fault[] = [];
  const omitted = new Set<string>();
  let beganAt: number | null = null;
  while (replay.moment.steps < run.moment.steps) {
    const { leader, network } = replay.world;
    const cutBefore = network.cuts;
    const leaderId = leader?.id ?? null;
    const step = replay.step();
    if (step === null) break;
    if (beganAt === null && replay.world.leader !== null) beganAt = step.atMs;
    if (step.cause.kind !== 'action' || step.cause.refused !== null) continue;
    const { action } = step.cause;
    if (action.kind === 'propose') continue;
    const changed = replay.world.network.cuts.filter((link) => !cutBefore.includes(link));
    endFaults(faults, step.atMs, action, replay.world);
    const started = faultOf(action, leaderId, changed);
    if (started === 'none') continue;
    if (started === 'inexpressible') omitted.add('actions on individual messages');
    else if (beganAt === null) omitted.add('actions before the first leader was elected');
    else faults.push({ atMs: step.atMs - beganAt, endMs: null, ...started });
  }
  for (const fault of faults) if (fault.endMs !== null) fault.endMs -= beganAt ?? 0;
  return fileOf(run, faults, [...omitted]);
}

function endFaults(faults: readonly Fault[], now: number, action: Action, { network }: World): void {
  for (const fault of faults) {
    if (fault.endMs !== null || fault.until.size === 0) continue;
    for (const one of fault.until) {
      const isLink = one.includes('-');
      const isOver = isLink ? !network.cuts.includes(one) : action.kind === 'restart' && action.id === one;
      if (isOver) fault.until.delete(one);
    }
    if (fault.until.size === 0) fault.endMs = now;
  }
}

function faultOf(
  action: Action,
  leader: NodeId | null,
  cut: readonly string[],
): Pick<Fault, 'yaml' | 'until'> | 'none' | 'inexpressible' {
  const nameOf = (id: NodeId): string => (id === leader ? 'leader' : 'one follower');
  switch (action.kind) {
    case 'crash':
      return { yaml: `crash: ${nameOf(action.id)}`, until: new Set([action.id]) };
    case 'cut-off':
      return { yaml: `partition: ${nameOf(action.id)}`, until: new Set(cut) };
    case 'cut': {
      const [a, b] = action.between;
      const involvesLeader = a === leader || b === leader;
      const yaml = involvesLeader ? '{on: leader, from: one follower}' : `{on: ${a}, from: ${b}}`;
      return { yaml: `partition: ${yaml}`, until: new Set(cut) };
    }
    case 'add':
      return { yaml: `membership: {add: ${action.id}}`, until: new Set() };
    case 'remove':
      return { yaml: `membership: {remove: ${action.id}}`, until: new Set() };
    case 'hand-over':
      return { yaml: 'transfer-leadership: one follower', until: new Set() };
    case 'drop':
    case 'hold':
    case 'release':
      return 'inexpressible';
    default:
      return 'none';
  }
}

function fileOf({ setup }: Run, faults: readonly Fault[], omitted: readonly string[]): string {
  const added = faults.flatMap(({ yaml }) => /add: n(\d)/.exec(yaml)?.[1] ?? []).map(Number);
  const spares = Math.max(0, ...added.map((id) => id - setup.replicas));
  const hasSeveralFollowerFaults = faults.filter(({ yaml }) => yaml.includes('one follower')).length > 1;
  const lastMs = Math.max(0, ...faults.map(({ atMs, endMs }) => endMs ?? atMs));
  return [
    ...(omitted.length === 0 ? [] : [`# Left out: ${omitted.join(', and ')}.`]),
    ...(hasSeveralFollowerFaults
      ? ['# Each "one follower" is chosen independently, and may differ from the one in the playground.']
      : []),
    'name: from-the-playground',
    `cluster: {replicas: ${setup.replicas}${spares === 0 ? '' : `, spares: ${spares}`}}`,
    'workload: {clients: 5, operations-per-second: 20}',
    `duration: ${Math.ceil((lastMs + TRAILING_MS) / 1000)}s`,
    ...(faults.length === 0 ? [] : ['timeline:']),
    ...faults.map(({ atMs, endMs, yaml }) => {
      // A scenario does not allow a duration of 0, so a fault that started and ended in the same millisecond
      // gets 1 ms.
      const duration = endMs === null ? '' : `, for: ${Math.max(1, endMs - atMs)}ms`;
      return `  - {at: ${atMs}ms${duration}, ${yaml}}`;
    }),
    '',
  ].join('\n');
}
