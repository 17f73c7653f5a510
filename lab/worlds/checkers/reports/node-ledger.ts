import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import { type Metrics, metricCatalogue } from '../../../../src/metrics/catalogue.ts';
import type { RaftNodeEvents } from '../../../../src/node/base/events.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { type Claim, gaugesOf } from './gauges.ts';

/** The part of a `RaftNode` through which it reports to its program. */
export interface ReportingNode {
  on<Name extends keyof RaftNodeEvents>(
    name: Name,
    listener: (event: RaftNodeEvents[Name][0]) => void,
  ): unknown;
  status(): NodeStatus;
  metrics(): Metrics;
}

/** The events whose number the simulation knows, because it observes their cause. */
const COUNTED_EVENTS = [
  'role-changed',
  'leader-changed',
  'log-truncated',
  'clock-anomaly',
  'membership-progress',
  'membership-ended',
  'newcomer',
  'snapshot-transfer',
  'snapshot-installed',
  'log-compacted',
  'leadership-transfer-begun',
  'leadership-transfer-ended',
  'no-transfer-target',
  'snapshot-taken',
  'storage-failed',
  'storage-reopened',
] as const;

/** Counts what one node was observed to do and what it emitted, from its first step after `open` on. */
export class NodeLedger {
  readonly node: ReportingNode;
  /** Whether the node has emitted an event since `claims` was last called. */
  hasNews = true;
  readonly #observed = new Map<string, number>();
  readonly #emitted = new Map<string, number>();
  /** The state that a program would derive from the events. */
  readonly #told = new Map<string, unknown>();
  readonly #first: Metrics;
  #previous: Metrics;
  /** The terms that the node has led, and the peers to which it has reported a snapshot transfer in them. */
  readonly #transfers = new Map<number, Set<string>>();
  #term = 0;
  /** Whether each applied entry must have a latency sample. Reopening and restoring drop the waiting samples. */
  #isContinuous: boolean;

  constructor(node: ReportingNode, state: RaftState) {
    this.node = node;
    this.#first = node.metrics();
    this.#previous = this.#first;
    this.#isContinuous = state.role !== 'leader' && state.appliedIndex === state.commitIndex;
    const on = <Name extends keyof RaftNodeEvents>(
      name: Name,
      act: (event: RaftNodeEvents[Name][0]) => void,
    ) =>
      node.on(name, (event) => {
        this.hasNews = true;
        act(event);
      });
    const told = this.#told;
    for (const name of [...COUNTED_EVENTS, 'snapshot-failed', 'damage-found', 'damage-covered'] as const)
      on(name, () => count(this.#emitted, name));
    told.set('role', state.role).set('leader', state.leader?.id ?? null);
    on('role-changed', ({ role }) => told.set('role', role));
    on('leader-changed', ({ leader }) => told.set('leader', leader));
    on('configuration-changed', ({ configuration }) => told.set('configuration', configuration.id));
    on('leadership-transfer-begun', () => told.set('transfer', true));
    on('leadership-transfer-ended', () => told.set('transfer', false));
    on('membership-progress', () => told.set('change', true));
    on('membership-ended', () => told.set('change', false));
    on('log-compacted', ({ index }) => told.set('floor', index));
    on('snapshot-installed', () => told.delete('floor'));
    on('stalled', ({ what }) => told.set(what, true));
    on('stall-ended', ({ what }) => told.set(what, false));
    on('disk-nearly-full', () => told.set('nearlyFull', true));
    on('disk-has-space', () => told.set('nearlyFull', false));
    on('snapshot-transfer', ({ peer }) => this.#transfers.get(this.#term)?.add(peer));
    this.#beginBoot();
    if (state.leadershipTransfer !== null) told.delete('transfer');
    if (state.change !== null) told.delete('change');
  }

  get toldLeader(): unknown {
    return this.#told.get('leader');
  }

  #beginBoot(): void {
    for (const name of ['floor', 'configuration']) this.#told.delete(name);
    for (const name of ['storage', 'state-machine', 'transfer', 'change']) this.#told.set(name, false);
  }

  observe(observation: Observation): void {
    const observed = this.#observed;
    const { kind } = observation;
    if (kind === 'raft-event') {
      const { event } = observation;
      count(observed, event.kind);
      if (event.kind === 'leader-changed' && event.leader !== null) count(observed, 'new leader');
      if (event.kind !== 'role-changed' || event.role !== 'leader') return;
      this.#term = event.term;
      this.#transfers.set(event.term, new Set());
    } else if (kind === 'applied') {
      const { entry } = observation;
      count(observed, 'applied');
      if (entry.kind === 'command' && !(observation.result instanceof Error)) count(observed, 'command');
      if (entry.kind === 'command' && this.#transfers.has(entry.term)) count(observed, 'own command');
    } else if (kind === 'snapshot-stored' && observation.origin === 'taken')
      count(observed, 'snapshot-taken');
    else if (kind === 'write-failed') count(observed, 'storage-failed');
    else if (kind === 'persisted') count(observed, 'persisted');
    else if (kind === 'restored') this.#isContinuous = false;
    else if (kind === 'opened') {
      count(observed, 'storage-reopened');
      this.#isContinuous = false;
      this.#beginBoot();
    }
  }

  /** Lists what the node reports now, after a step, beside what it should report. */
  claims(state: RaftState): Claim[] {
    this.hasNews = false;
    const [status, metrics, previous] = [this.node.status(), this.node.metrics(), this.#previous];
    this.#previous = metrics;
    return [
      ...COUNTED_EVENTS.map(
        (name): Claim => [`the number of ${name} events`, this.#emitted.get(name) ?? 0, this.#seen(name)],
      ),
      ...this.#derivedState(state, status),
      ...this.#counters(state, metrics),
      ...gaugesOf(state, status, metrics),
      ...ALL_COUNTERS.map((name): Claim => [name, total(metrics[name]), total(previous[name]), 'or more']),
    ];
  }

  #derivedState(state: RaftState, status: NodeStatus): Claim[] {
    const actual: Record<string, unknown> = {
      role: state.role,
      leader: state.leader?.id ?? null,
      configuration: status.configuration.id,
      transfer: state.leadershipTransfer !== null,
      change: state.change !== null,
      floor: state.log.floorIndex,
      storage: state.stall.storageStalled,
      'state-machine': state.stall.stateMachineStalled,
      nearlyFull: status.disk?.nearlyFull,
    };
    const reported = this.#transfers.get(state.hardState.term);
    return [
      ...[...this.#told].map(([name, value]): Claim => [`${name}, by its events,`, value, actual[name]]),
      ...state.progress
        .filter(({ transfer }) => reported !== undefined && transfer?.acknowledgedOffset != null)
        .map(
          ({ member }): Claim => [
            `an event for the snapshot to ${member.id}`,
            reported?.has(member.id),
            true,
          ],
        ),
    ];
  }

  #counters(state: RaftState, metrics: Metrics): Claim[] {
    const grown = (name: keyof Metrics, expected: number, orMore?: 'or more'): Claim => [
      `the growth of ${name}`,
      total(metrics[name]) - total(this.#first[name]),
      expected,
      orMore,
    ];
    const seen = (name: string): number => this.#seen(name);
    const emitted = (name: string): number => this.#emitted.get(name) ?? 0;
    const isIdle = this.#isContinuous && state.appliedIndex === state.log.lastIndex;
    return [
      grown('raft_leader_changes', seen('new leader')),
      grown('raft_clock_anomalies_total', seen('clock-anomaly')),
      grown('raft_snapshots_taken_total', seen('snapshot-taken')),
      grown('raft_snapshots_installed_total', seen('snapshot-installed')),
      grown('raft_snapshots_failed_total', emitted('snapshot-failed')),
      grown('raft_damage_found_total', emitted('damage-found') + emitted('damage-covered')),
      grown('storage_failures_total', seen('storage-failed')),
      grown('raft_messages_dropped_total', seen('message-dropped')),
      // A write can finish after its boot has ended, and the simulation does not observe that.
      grown('storage_write_latency_seconds', seen('persisted'), 'or more'),
      grown('storage_writes_total', Math.min(1, seen('persisted')), 'or more'),
      ...(isIdle ? [grown('raft_apply_latency_seconds', seen('applied'))] : []),
      // A command that the state machine refuses has no sample, and one in a session may have none.
      grown('raft_state_machine_apply_seconds', seen('command'), 'or more'),
      ...(isIdle ? [grown('raft_commit_latency_seconds', seen('own command'), 'or more')] : []),
    ];
  }

  #seen(name: string): number {
    return this.#observed.get(name) ?? 0;
  }
}

const ALL_COUNTERS = (Object.keys(metricCatalogue) as (keyof Metrics)[]).filter(
  (name) => metricCatalogue[name].kind !== 'gauge' && /^(raft|storage)_/.test(name),
);

function count(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

/** Returns a metric's value, the sum of its labelled values, or the number of samples in its histogram. */
function total(value: Metrics[keyof Metrics]): number {
  if (value === null || typeof value === 'number') return value ?? 0;
  return 'count' in value ? value.count : value.reduce((sum, sample) => sum + sample.value, 0);
}
