import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { DefinitionSpec } from '../../../model/scenario/feature-specs.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';
import { describeUnexcused } from '../../../worlds/workload/excused-errors.ts';
import { type ExternalClient, hasExternalClients } from '../../../worlds/workload/external-clients.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { besideKv, withLedger } from './beside-kv.ts';
import { CheckedLedger, LedgerChecker } from './checked-ledger.ts';
import { NewClients } from './deploys/new-clients.ts';
import { RecordedTime } from './deploys/recorded-time.ts';
import { LedgerCalls } from './ledger-calls.ts';
import { OverdueTimers } from './overdue-timers.ts';
import { LedgerWatches } from './watches/ledger-watches.ts';
import { WatchChecker } from './watches/watch-checker.ts';
import { CheckedWrites } from './writes/checked-writes.ts';
import { doubledSession } from './writes/doubled-session.ts';
import { HandlerRuns } from './writes/handler-runs.ts';
import { RowOperator } from './writes/row-operator.ts';

/** The number of the external client, which is above those of the other workloads. */
const CLIENT = 4_000_000;
const OPERATOR = CLIENT + 1;
const INTERVAL_MS_MAX = 120;
const SESSION = { perMille: 200, calls: 3, pauseMsMax: 1600 };

/** The operator who corrects rows is an external client, and needs `replicate: 'writes'`. */
export function hasOperator({ scenario: { workload } }: SimulatedRun): boolean {
  return hasExternalClients(workload) && (workload.definition?.replicate ?? 'commands') !== 'commands';
}

/** `workload.definition`: calls the ledger on random members, and through a client if the workload has any. */
export class SimulatedLedger implements GroupDriver {
  readonly checkers: readonly [LedgerChecker, OverdueTimers, RecordedTime, ...Checker[]];
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #ended = new AbortController();
  /** Null if the ledger only replicates commands. */
  readonly #runs: HandlerRuns | null;
  readonly #changesOver: boolean;
  readonly #ledgers = new Map<NodeId, CheckedLedger>();
  readonly #watchChecker: WatchChecker | undefined;
  readonly #newClients: NewClients | undefined;
  readonly #watches: LedgerWatches | undefined;
  #pending = 0;

  constructor(spec: DefinitionSpec, run: SimulatedRun, group: CheckedGroup) {
    const { replicate = 'commands' } = spec;
    this.#watchChecker = spec.watches === true ? new WatchChecker(run.report) : undefined;
    this.#watches = this.#watchChecker && new LedgerWatches(this.#watchChecker, run, group);
    this.#newClients = spec.newClients === true ? new NewClients(run, group) : undefined;
    const optional = [this.#watchChecker, this.#newClients].flatMap((checker) => checker ?? []);
    this.checkers = [
      new LedgerChecker(spec, run.report),
      new OverdueTimers(run),
      new RecordedTime(run),
      ...optional,
    ];
    this.#run = run;
    this.#group = group;
    this.#runs =
      replicate === 'commands'
        ? null
        : new HandlerRuns(run.scenario, run.simulation.random.stream("the ledger's handlers"));
    this.#changesOver = replicate === 'changeover';
  }

  readonly wrapStateMachine: NonNullable<GroupDriver['wrapStateMachine']> = (inner, { machine, process }) =>
    withLedger(inner, (versions) => {
      const ledger = this.#newLedger(versions);
      this.#ledgers.set(machine, ledger);
      this.#watchChecker?.follow(ledger);
      this.#watches?.onProcess(machine, process);
      this.#newClients?.onLedger(machine, ledger);
      return ledger;
    });

  observe(world: WorldObservation): void {
    if (world.kind !== 'replica') return;
    this.#watchChecker?.stale.observe(world.replica, world.observation);
    const ledger = this.#ledgers.get(world.replica);
    if (world.observation.kind === 'applied' && ledger !== undefined)
      this.#watchChecker?.onApplied(world.replica, ledger, world.observation.entry.index);
    if (world.observation.kind !== 'step') return;
    if (ledger !== undefined) this.checkers[2].onStep(world.replica, world.observation.state, ledger);
    const { role, hardState } = world.observation.state;
    if (this.#changesOver && role === 'leader' && !(ledger instanceof CheckedWrites))
      this.#runs?.termsOfOldCode.add(hardState.term);
  }

  sample(): void {
    const { cluster } = this.#run;
    const leader = cluster.leader();
    const status = leader === null ? undefined : cluster.machine(leader).node?.status();
    this.checkers[1].sample(status, leader === null ? undefined : this.#ledgers.get(leader));
  }

  /** A new cluster takes commands only once all of its members have been running. */
  get whyNotReady(): string | null {
    return this.#statuses.some(({ versions }) => versions.active.stamped)
      ? null
      : 'the definition was not activated';
  }

  /** Holds and idempotency records both have timers, so this also shows that the records drain. */
  get whyStillWriting(): string | null {
    return this.#whyLedgerChanges ?? this.#watches?.whyUnfinished ?? null;
  }

  get #whyLedgerChanges(): string | null {
    if (this.#pending > 0) return 'a call of the definition did not end';
    const statuses = this.#statuses;
    if (statuses.some(({ timers }) => timers?.pending !== 0)) return "the definition's timers did not end";
    const hasLostTimer =
      this.#runs !== null && statuses.some(({ id }) => this.#ledgers.get(id)?.expectsTimers);
    return hasLostTimer ? "a timer of the definition's model never fired" : null;
  }

  start(): void {
    this.#track(this.#callUntilHealed());
    void this.#watches?.watchUntil(this.#ended.signal, () => this.#whyLedgerChanges !== null);
    if (this.#newClients !== undefined) this.#track(this.#newClients.connectUntil(this.#ended.signal));
    if (hasOperator(this.#run))
      this.#track(this.#newOperator().correctUntil(this.#ended.signal, this.#group.clients));
  }

  onHealed(): void {
    this.#ended.abort();
    if (this.#runs !== null) this.#runs.mayFail = false;
  }

  #newLedger(versions: VersionRange): CheckedLedger {
    const since = this.#changesOver ? versions.min + 1 : 1;
    return this.#runs === null || versions.max < since
      ? new CheckedLedger(versions, this.checkers[0])
      : new CheckedWrites(versions, this.checkers[0], this.#runs, since);
  }

  #newOperator(): RowOperator {
    const { scenario, simulation, cluster } = this.#run;
    const options = {
      members: cluster.members.map((id) => ({ id, address: cluster.wiring.addressOf(id) })),
      group: this.#group.name,
      requestTimeoutMs: scenario.workload.timeoutMs,
      platform: this.#group.platformOf(OPERATOR),
    };
    return new RowOperator(
      scenario,
      options,
      this.checkers[0],
      simulation.random.stream("the ledger's operator"),
    );
  }

  get #statuses() {
    const { cluster } = this.#run;
    return cluster.members.flatMap((id) => cluster.machine(id).node?.status() ?? []);
  }

  async #callUntilHealed(): Promise<void> {
    const { scenario, simulation, cluster } = this.#run;
    const random = simulation.random.stream('the ledger');
    const calls = new LedgerCalls(scenario, this.checkers[0], random, this.#runs !== null);
    const sessions =
      this.#runs !== null && scenario.workload.sessions
        ? simulation.random.stream("the ledger's sessions")
        : null;
    const bursts = this.#run.bursts('the ledger');
    const client = hasExternalClients(scenario.workload) ? this.#group.connect(CLIENT) : null;
    const { signal } = this.#ended;
    while (!signal.aborted) {
      const target =
        client !== null && random.chance(400)
          ? client
          : cluster.machineIds[random.integer(0, cluster.machineIds.length)];
      const count = this.#group.clients.isPaused ? 0 : (bursts.take() ?? 1);
      for (let left = count; left > 0; left -= 1) this.#track(this.#call(calls, target as NodeId));
      if (count > 0 && typeof target === 'string' && sessions?.chance(SESSION.perMille))
        this.#track(this.#callInSession(calls, target, sessions));
      await sleep(this.#group.clock, random.integer(1, INTERVAL_MS_MAX), signal);
    }
    await client?.close();
  }

  async #call(calls: LedgerCalls, target: NodeId | ExternalClient): Promise<void> {
    const { cluster } = this.#run;
    const make = (on: object): Promise<void> => this.#make(calls, on);
    // The call of a member rejects if its process dies.
    await (typeof target === 'string'
      ? cluster
          .machine(target)
          .call(make)
          ?.catch(() => {})
      : make(target));
  }

  /** The pauses give the session time to expire or to be evicted. */
  async #callInSession(calls: LedgerCalls, member: NodeId, random: SimulatedRandom): Promise<void> {
    const { scenario, cluster } = this.#run;
    const { signal } = this.#ended;
    const machine = cluster.machine(member);
    const episode = machine.call(async (node) => {
      const session = await doubledSession(node, random, scenario.workload.timeoutMs);
      for (let left = SESSION.calls; left > 0 && !signal.aborted && machine.node === node; left -= 1) {
        await this.#make(calls, session);
        await sleep(this.#group.clock, random.integer(1, SESSION.pauseMsMax), signal);
      }
    });
    // The episode rejects if the session cannot be opened, or the process dies.
    await episode?.catch(() => {});
  }

  #make(calls: LedgerCalls, target: object): Promise<void> {
    const { scenario, cluster } = this.#run;
    return calls
      .make(besideKv(target, cluster.nowMs), scenario.workload.timeoutMs)
      .catch((error) => this.checkers[0].report(`a call threw ${describeUnexcused(error)}`));
  }

  #track(work: Promise<void>): void {
    this.#pending += 1;
    void work.finally(() => (this.#pending -= 1));
  }
}
