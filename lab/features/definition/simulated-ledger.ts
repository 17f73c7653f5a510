import { sleep } from '../../../src/platform/timer.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { DefinitionSpec } from '../../scenario/feature-specs.ts';
import { type ExternalClient, hasExternalClients } from '../../workload/external-clients.ts';
import type { CheckedGroup, GroupDriver } from '../../world/simulated/checked-group.ts';
import type { SimulatedRun } from '../../world/simulated/extension.ts';
import { besideKv, withLedger } from './beside-kv.ts';
import { LedgerChecker } from './checked-ledger.ts';
import { LedgerCalls } from './ledger-calls.ts';

/** The number of the external client, which is above those of the other workloads. */
const CLIENT = 4_000_000;
const INTERVAL_MS_MAX = 120;

/** `workload.definition`: calls the ledger on random members, and through a client if the workload has any. */
export class SimulatedLedger implements GroupDriver {
  readonly checkers: readonly [LedgerChecker];
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #ended = new AbortController();
  #pending = 0;

  constructor({ idempotencyMs }: DefinitionSpec, run: SimulatedRun, group: CheckedGroup) {
    this.checkers = [new LedgerChecker(idempotencyMs, run.report)];
    this.#run = run;
    this.#group = group;
  }

  readonly wrapStateMachine: NonNullable<GroupDriver['wrapStateMachine']> = (inner) =>
    withLedger(inner, this.checkers[0]);

  /** A new cluster takes commands only once all of its members have been running. */
  get whyNotReady(): string | null {
    return this.#statuses.some(({ versions }) => versions.active.stamped)
      ? null
      : 'the definition was not activated';
  }

  /** Holds and idempotency records both have timers, so this also shows that the records drain. */
  get whyStillWriting(): string | null {
    if (this.#pending > 0) return 'a call of the definition did not end';
    return this.#statuses.some(({ timers }) => timers?.pending !== 0)
      ? "the definition's timers did not end"
      : null;
  }

  start(): void {
    this.#track(this.#callUntilHealed());
  }

  onHealed(): void {
    this.#ended.abort();
  }

  get #statuses() {
    const { cluster } = this.#run;
    return cluster.members.flatMap((id) => cluster.machine(id).node?.status() ?? []);
  }

  async #callUntilHealed(): Promise<void> {
    const { scenario, simulation, cluster } = this.#run;
    const random = simulation.random.stream('the ledger');
    const calls = new LedgerCalls(this.checkers[0], random);
    const bursts = this.#run.bursts('the ledger');
    const client = hasExternalClients(scenario.workload) ? this.#group.connect(CLIENT) : null;
    const { signal } = this.#ended;
    while (!signal.aborted) {
      const target =
        client !== null && random.chance(400)
          ? client
          : cluster.machineIds[random.integer(0, cluster.machineIds.length)];
      for (let left = bursts.take() ?? 1; left > 0; left -= 1)
        this.#track(this.#call(calls, target as NodeId));
      await sleep(this.#group.clock, random.integer(1, INTERVAL_MS_MAX), signal);
    }
    await client?.close();
  }

  async #call(calls: LedgerCalls, target: NodeId | ExternalClient): Promise<void> {
    const { scenario, cluster } = this.#run;
    const make = (on: object): Promise<void> =>
      calls
        .make(besideKv(on, cluster.nowMs), scenario.workload.timeoutMs)
        .catch((error) => this.checkers[0].report(`a call threw ${error}`));
    // The call of a member rejects if its process dies.
    await (typeof target === 'string'
      ? cluster
          .machine(target)
          .call(make)
          ?.catch(() => {})
      : make(target));
  }

  #track(work: Promise<void>): void {
    this.#pending += 1;
    void work.finally(() => (this.#pending -= 1));
  }
}
