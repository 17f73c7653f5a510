import assert from 'node:assert/strict';
import { LASTING_COPIES_MAX } from '../../../common/memory-factors.ts';
import { capacityOf, type MemoryHooks } from '../../../common/memory-hooks.ts';
import type { DefinitionStatus, QueueStatus } from '../../../common/status/node-status.ts';
import type { PluginMetrics } from '../../../metrics/plugin-metrics.ts';
import type { CallerRules } from '../../../node/base/caller-rules.ts';
import type { OperatorHooks } from '../../../node/base/operator.ts';
import {
  type NodePlugin,
  type PluginBoot,
  type PluginNode,
  pluginHook,
  type RunningPlugin,
} from '../../../node/runtime/plugin.ts';
import type { SnapshotGuard } from '../../../node/snapshots/snapshot-taker.ts';
import { newStamp } from '../../../node/time/stamp-table.ts';
import type { TimerHooks } from '../../../node/time/timed-state.ts';
import type { NamedCaller } from '../../../platform/grants.ts';
import type { Heap } from '../../../platform/heap.ts';
import { RELEASE } from '../../../platform/release.ts';
import { sleep } from '../../../platform/timer.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { queueGauges, queueStatuses, withWorkers } from '../queues/queue-status.ts';
import type { TaskTable } from '../queues/task-table.ts';
import { Workers } from '../queues/workers.ts';
import { startBoot } from './boot.ts';
import { definitionRules } from './caller-rules.ts';
import { type DefinedHooks, definedKey } from './internals.ts';
import { SlowHandlerNotices } from './leader/slow-handler-notices.ts';
import { Manifests } from './manifests.ts';
import { definitionRemedy } from './memory/definition-remedy.ts';
import { MigrationPause } from './memory/migration-pause.ts';
import { MigrationSlot } from './memory/migration-slot.ts';
import { slotQueueOf } from './memory/slot-queue.ts';
import { operatorHooks } from './operator.ts';
import { reportingSlowQueries } from './slow-queries.ts';
import { SlowRuns } from './slow-runs.ts';
import { NodeWatches } from './watches/node-watches.ts';

/** Returns the internal hooks of a definition's state machine. The lab calls this again with hooks that it has wrapped. */
export function internalHooks<Hooks extends DefinedHooks>(defined: Hooks): { readonly [definedKey]: Hooks } {
  return { [definedKey]: defined, ...{ [pluginHook]: new DefinitionPlugin(defined) } };
}

/** Connects the state machine of a definition to its node. */
class DefinitionPlugin implements NodePlugin {
  readonly release = RELEASE;
  readonly sharesNoState: DefinedHooks['isOwnMachine'];
  readonly boundsAnswers = true;
  readonly hasLazyStamps = true;
  readonly reportsMigrationSteps = true;
  readonly checkOptions: DefinedHooks['checkOptions'];
  readonly manifests: Manifests;
  readonly timers: TimerHooks;
  readonly snapshots: { -readonly [Name in keyof SnapshotGuard]: SnapshotGuard[Name] };
  readonly queries: NonNullable<NodePlugin['queries']>;
  watches: NodeWatches | undefined;
  operator: OperatorHooks | undefined;
  readonly #defined: DefinedHooks;
  #attached: PluginNode | null = null;
  #slot: MigrationSlot | null = null;
  /** The notices of the latest boot. */
  #notices: SlowHandlerNotices | null = null;
  #startedSlowRuns: SlowRuns | null = null;
  #agreement: PluginBoot['agreement'] | null = null;

  constructor(defined: DefinedHooks) {
    const { evaluation } = defined;
    this.#defined = defined;
    this.checkOptions = defined.checkOptions;
    this.sharesNoState = defined.isOwnMachine;
    this.manifests = new Manifests(defined, () => this.#node.versions.active);
    this.timers = { check: defined.checkTimer, onLeader: evaluation };
    this.snapshots = { growsLarge: true, requiredIndex: () => this.manifests.changeoverIndex() };
    this.queries = {
      prepare: defined.prepareQuery,
      observe: (stateMachine) =>
        reportingSlowQueries(
          stateMachine,
          defined,
          () => this.#node,
          () => this.#slowRuns,
          (forMs) => this.#notices?.onBlocked(forMs),
        ),
    };
  }

  get #node(): PluginNode {
    assert(this.#attached !== null, 'the node attaches its plugin before it uses it');
    return this.#attached;
  }

  /** The first boot creates it, so that a node which fails to open leaves nothing behind. */
  get #slowRuns(): SlowRuns {
    this.#startedSlowRuns ??= new SlowRuns(this.#node);
    return this.#startedSlowRuns;
  }

  /** A follower knows only of the activation that every new cluster makes. */
  get #isActivating(): boolean {
    const { versions, replica } = this.#node;
    const state = replica.running?.state;
    if (versions.active.index === 0) return true;
    if (state?.role !== 'leader' || this.#agreement === null) return false;
    return this.#agreement.pausesProposals || state.appliedIndex < this.#agreement.foreignIndex;
  }

  attach(node: PluginNode): void {
    const { clock, applier, settings, memory } = node;
    const { evaluation } = this.#defined;
    const { electionTimeoutMaxMs } = settings.raft;
    this.#attached = node;
    this.#slot = this.manifests.slot = memory?.thread
      ? new MigrationSlot(slotQueueOf(memory.thread), {
          clock,
          electionTimeoutMs: electionTimeoutMaxMs,
          measure: () => memory.measure(),
          // A migration with `replicate: 'commands'` reports no progress.
          migrationBytes: () => evaluation?.migrationProgress()?.bytes ?? (applier.midCommand ? 0 : null),
          snapshotInProgress: () => node.taker.inProgress,
          leads: () => node.replica.running?.state.role === 'leader',
        })
      : null;
    this.snapshots.pause =
      evaluation &&
      new MigrationPause(clock, 10 * electionTimeoutMaxMs, (written) => applier.pauseUntil(written));
    this.watches = new NodeWatches(node, this.#defined);
    this.operator = operatorHooks(this.#defined, node, () => this.#isActivating);
    this.#defined.database.shared.weights = node.weights;
    this.#defined.setLeader({
      newStamp: () => newStamp(settings),
      get entryBytesMax() {
        return node.queue.limits.commandBytesMax;
      },
    });
    this.#defined.attach({
      pause: () => {
        this.#slot?.onStep();
        return applier.pauseInEntry();
      },
      sleep: (delayMs, signal) => sleep(clock, delayMs, signal),
    });
  }

  start(boot: PluginBoot): RunningPlugin {
    this.#agreement = boot.agreement;
    this.#notices = new SlowHandlerNotices(boot);
    return startBoot(this.#defined, this.#node, boot, this.#notices, this.#slowRuns);
  }

  rulesFor(caller: NamedCaller): CallerRules {
    return definitionRules(this.#defined, caller);
  }

  isSubstitute(logged: unknown, command: unknown): boolean {
    return this.#defined.evaluation?.isEntryOf(logged, command) ?? false;
  }

  split(entry: Uint8Array): ReturnType<NonNullable<NodePlugin['split']>> {
    return this.#defined.evaluation?.split?.(entry) ?? null;
  }

  /** These hooks have no `grows`, because only the leader's draft shows whether a command enlarges the state. */
  memory(heap: Heap | null): MemoryHooks | undefined {
    if (heap === null) return undefined;
    const defined = this.#defined;
    const delayBytes = (): number => this.#node.timed.timers.memoryBytes;
    const size = (): number => defined.memoryBytes() + delayBytes();
    // A draft shares the rows, but has timers of its own.
    const doubledSize = (): number => (defined.evaluation?.isActive() ? delayBytes() : 0);
    return {
      size,
      doubledSize,
      stalledSize: () => this.#slot?.stalledBytes ?? 0,
      capacity(reading = heap.usage()) {
        const copies = 1 + doubledSize() / Math.max(1, size());
        return capacityOf(reading, size(), 0) * Math.min(1, LASTING_COPIES_MAX / copies);
      },
      noun: 'the state',
      remedy: () => definitionRemedy(defined, delayBytes()),
      release: () => {
        this.#slot?.close();
        this.#startedSlowRuns?.close();
      },
    };
  }

  /** The majority may be the members with the new code, and a repair from them would destroy the last correct state. */
  whyDiverged(): string | null {
    return this.#defined.evaluation?.isActive()
      ? null
      : 'A likely cause is a changed handler, because a restart runs old commands with the current code. If so, go back to the earlier code first';
  }

  status(snapshotIndex: Index): { readonly definition: DefinitionStatus } {
    const { evaluation } = this.#defined;
    const warnings = this.#defined.warnings();
    if (!evaluation?.isActive())
      return {
        definition: {
          replicate: 'commands',
          handlersMayChange: false,
          warnings,
          ...(evaluation && { awaitsActivation: true }),
        },
      };
    const changeoverIndex = evaluation.changeoverIndex();
    const failingTimers = evaluation.failingTimers();
    const queues = this.#queueStatuses().map((status) => withWorkers(status, this.#workersOf(status.name)));
    return {
      definition: {
        replicate: 'writes',
        ...(changeoverIndex > 0 && { changeoverIndex }),
        handlersMayChange: snapshotIndex >= changeoverIndex,
        warnings,
        ...(failingTimers && { failingTimers }),
        ...(queues.length > 0 && { queues }),
      },
    };
  }

  metrics(): Partial<PluginMetrics> {
    return { ...this.#defined.metrics(), ...queueGauges(this.#queueStatuses()), ...this.watches?.metrics() };
  }

  #workersOf(queue: string): Workers {
    const { queues, leases } = this.#defined.tables.holders;
    return new Workers(queues.get(queue) as TaskTable, leases, this.#node.clock.wall());
  }

  #queueStatuses(): QueueStatus[] {
    const { queues } = this.#defined;
    return queues.size === 0 || this.#attached === null
      ? []
      : queueStatuses(queues, this.#attached.clock.wall());
  }
}
