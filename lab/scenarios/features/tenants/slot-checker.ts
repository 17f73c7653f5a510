import type { DefinedHooks } from '../../../../src/definition/replica/plugin/internals.ts';
import { definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import { internalHooks } from '../../../../src/definition/replica/plugin/plugin.ts';
import type { EvaluationHooks } from '../../../../src/definition/replica/writes/evaluation.ts';
import type { StateMachineHooks } from '../../../../src/node/base/state-machine.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { ROW_BYTES, type TenantDb } from './tenant.ts';

/** One process of a host. */
export interface HostProcess {
  readonly name: string;
  /** The heap beyond what an empty member needs. */
  readonly roomBytes: number;
}

interface Migration {
  readonly steppedAtMs: number;
  holdsCopy(): boolean;
}

/** Smaller groups may migrate beside a large one. The limit is 5%, but a state can grow after it has claimed its slot. */
const LARGE_SHARE = 0.08;
/** A migration loses its slot at the tenth check without a step, and the first check can come at once. */
const STALL_TIMEOUTS = 9;

/** Sees migrations only through the calls of the state machines, so it shares no state with the slots that it checks. */
export class SlotChecker implements Checker {
  readonly name = 'migration-slots';
  readonly property =
    'Only one large group of a host migrates at a time, unless it has stalled, and every migration ends (docs/reference/memory.md#migrations-of-several-groups).';
  hasExamined = false;
  readonly #run: SimulatedRun;
  readonly #migrations = new WeakMap<HostProcess, Map<GroupId, Migration>>();

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  /** Follows the trials, parts and activations of a state machine that no node has yet. */
  follow(host: HostProcess, group: GroupId, hooks: StateMachineHooks): void {
    const internals = definedHooksOf(hooks) as DefinedHooks;
    const { evaluation, database } = internals;
    let isRunning = false;
    const holdsCopy = (): boolean => isRunning || (evaluation?.migrationProgress() ?? null) !== null;
    const onStep = (): void => {
      const bytes = ROW_BYTES * (database.tables as TenantDb).notes.count();
      if (bytes > LARGE_SHARE * host.roomBytes) this.#onLargeStep(host, group, holdsCopy);
    };
    const followed = (hook: ((step: never) => unknown) | undefined) => async (step: never) => {
      onStep();
      isRunning = true;
      try {
        await hook?.(step);
      } finally {
        isRunning = false;
      }
    };
    const storePart: EvaluationHooks['storePart'] = (part) => {
      onStep();
      evaluation?.storePart(part);
    };
    Object.assign(hooks, {
      migrate: followed(hooks.migrate),
      tryMigrate: followed(hooks.tryMigrate),
      ...internalHooks({ ...internals, evaluation: evaluation && { ...evaluation, storePart } }),
    });
  }

  #onLargeStep(host: HostProcess, group: GroupId, holdsCopy: () => boolean): void {
    const { cluster, scenario, report } = this.#run;
    const stallMs = STALL_TIMEOUTS * scenario.cluster.electionTimeout.toMs;
    const migrations = this.#migrations.get(host) ?? new Map<GroupId, Migration>();
    migrations.delete(group);
    for (const [other, migration] of migrations) {
      this.hasExamined = true;
      if (!migration.holdsCopy()) migrations.delete(other);
      else if (cluster.nowMs - migration.steppedAtMs < stallMs)
        report(this.name, `${host.name} migrates the large groups ${other} and ${group} at the same time`);
    }
    this.#migrations.set(host, migrations.set(group, { steppedAtMs: cluster.nowMs, holdsCopy }));
  }
}
