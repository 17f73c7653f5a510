import type { TimerRefused } from '../../../../../src/node/base/timed-hooks.ts';
import type { TimeAdvanced } from '../../../../../src/node/time/timed-state.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import type { Checker, WorldObservation } from '../../../../worlds/checkers/checker.ts';
import type { ReportingNode } from '../../../../worlds/checkers/reports/node-ledger.ts';
import { describeTimer, type KvTimers } from '../kv-timers.ts';

/** The refusals of one node since the checker began to listen to it. */
interface Reports {
  readonly node: ReportingNode;
  readonly expected: string[];
  readonly emitted: string[];
}

/**
 * Checks that all replicas fire and refuse the same timers at each entry, that no timer fires twice, and that each
 * refusal is reported by an event and counted for consistency checks. The state machine itself reports an effect
 * that a refused call has left.
 *
 * Does not check: the events of a node that has since been replaced.
 */
export class RefusedTimers implements Checker {
  readonly name = 'refused-timers';
  readonly property =
    'A refused timer is undone, consumed and reported alike on every replica (docs/reference/state-machines.md#timers-and-events).';
  readonly watches = ['applied', 'step'] as const;
  readonly #timersOf: (replica: NodeId) => KvTimers | null;
  readonly #nodeOf: (replica: NodeId) => ReportingNode | null;
  readonly #firedAt = new Map<string, Index>();
  readonly #records = new Map<Index, string>();
  readonly #reports = new Map<NodeId, Reports>();

  constructor(
    timersOf: (replica: NodeId) => KvTimers | null,
    nodeOf: (replica: NodeId) => ReportingNode | null,
  ) {
    this.#timersOf = timersOf;
    this.#nodeOf = nodeOf;
  }

  get hasExamined(): boolean {
    return this.#firedAt.size > 0;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    const reports = this.#reportsOf(replica);
    if (observation.kind !== 'applied') return null;
    const result = observation.result as TimeAdvanced | undefined;
    if (result?.kind !== 'time-advanced') return null;
    const { index } = observation.entry;
    const firings = this.#timersOf(replica)?.firings.splice(0) ?? [];
    for (const { timer, isRefused } of firings) {
      const firstAt = this.#firedAt.get(timer) ?? index;
      if (firstAt !== index)
        return `the timer ${timer} fired at entry ${firstAt}, and on ${replica} at entry ${index}`;
      this.#firedAt.set(timer, index);
      if (isRefused) reports?.expected.push(`${timer} at entry ${index}`);
    }
    if (firings.some(({ isRefused }) => isRefused) !== (result.isRefused === true))
      return `${replica} ${result.isRefused ? 'counts' : 'does not count'} entry ${index} as refused, unlike its timers`;
    const fired = firings.map(({ timer }) => timer).join(', ');
    const known = this.#records.getOrInsert(index, fired);
    return known === fired
      ? null
      : `at entry ${index}, ${replica} fired [${fired}], but another replica [${known}]`;
  }

  finish(): string | null {
    for (const [replica, { node, expected, emitted }] of this.#reports) {
      // The first events may concern entries that were applied before the checker listened.
      const found = emitted.slice(Math.max(0, emitted.indexOf(expected[0] ?? '')));
      const at = expected.findIndex((refusal, position) => refusal !== found[position]);
      if (at >= 0 && node === this.#nodeOf(replica) && node.status().state === 'running')
        return `${replica} refused the timer ${expected[at]}, but its timer-refused event names ${found[at] ?? 'none'}`;
    }
    return null;
  }

  #reportsOf(replica: NodeId): Reports | null {
    const node = this.#nodeOf(replica);
    if (node === null) return null;
    const known = this.#reports.get(replica);
    if (known?.node === node) return known;
    const reports: Reports = { node, expected: [], emitted: [] };
    node.on('timer-refused', (event: TimerRefused) => {
      reports.emitted.push(`${describeTimer(event)} at entry ${event.index}`);
    });
    this.#reports.set(replica, reports);
    return reports;
  }
}
