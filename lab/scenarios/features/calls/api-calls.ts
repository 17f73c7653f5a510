import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import type { CallKind, CallsSpec } from '../../../model/scenario/feature-specs.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import { hasExternalClients } from '../../../worlds/workload/external-clients.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import { abortChange, stepDown, transfer, updateMember } from './admin-calls.ts';
import { Caller, type CallerOptions } from './caller.ts';
import { awaitLargeAnswer, large } from './large-calls.ts';
import { MetadataKept } from './metadata-kept.ts';
import { OwnCallers } from './own-callers.ts';
import { checkPromptService } from './prompt-service.ts';
import { RemoteAdmin } from './remote-admin.ts';
import { localRead, pipeline, wait } from './request-calls.ts';
import { useSession, visit } from './session-calls.ts';
import { setUp } from './setup-calls.ts';
import { type ClientNetwork, checkSilentLeader } from './silent-leader.ts';
import { backup, snapshot } from './snapshot-calls.ts';
import { StateHistory } from './state-history.ts';
import { misuse } from './wrong-calls.ts';

const codec = msgpackCodec<unknown>();
/** The chance, in thousandths, that a step of a membership change is followed by an attempt to abort it. */
const ABORT_PER_MILLE = 350;
/** The chance, in thousandths, that a call is accompanied by one through the admin API. */
const ADMIN_PER_MILLE = 400;
/** These kinds are series of calls. The first two make bursts of their own, and the others are slow to simulate. */
const NOT_IN_BURSTS: readonly CallKind[] = ['session', 'visit', 'probe', 'large', 'set-up'];

/** Makes the calls of `workload.calls` on one group, and checks their outcomes. */
export class ApiCalls implements GroupDriver {
  readonly checkers = [new MetadataKept()];
  /** Null unless the scenario uses the admin API. */
  readonly remote: RemoteAdmin | null;
  readonly #spec: CallsSpec;
  readonly #caller: Caller;
  readonly #ownCallers: OwnCallers;
  readonly #bursts: Bursts;
  readonly #calls: Readonly<Record<CallKind, (caller: Caller) => Promise<void>>> = {
    pipeline,
    session: useSession,
    visit,
    'local-read': localRead,
    wait,
    snapshot,
    backup,
    'step-down': stepDown,
    transfer,
    'abort-change': abortChange,
    update: updateMember,
    probe: () => this.#ownCallers.probeOne(),
    large,
    misuse,
    'set-up': (caller) => this.#setUpOnce(caller),
  };
  /** The time after which no call starts. */
  #endsAtMs = 0;
  #running = 0;
  #hasSetUp = false;

  constructor(spec: CallsSpec, options: CallerOptions) {
    this.#spec = spec;
    this.#caller = new Caller(options, new StateHistory((payload) => codec.decode(payload)));
    this.#ownCallers = new OwnCallers(this.#caller);
    this.#bursts = options.bursts('calls');
    this.remote = spec.admin ? new RemoteAdmin(this.#caller, spec) : null;
  }

  get disruptedAtMs(): readonly number[] {
    return this.#caller.disruptedAtMs;
  }

  get whyNotServed(): string | null {
    return this.#ownCallers.whyNotServed;
  }

  get whyNotIdle(): string | null {
    return this.#running === 0 ? null : `${this.#caller.oldestPending ?? 'a series of calls'} did not end`;
  }

  start(): void {
    this.#endsAtMs = this.#caller.nowMs + this.#caller.options.scenario.durationMs;
    this.#scheduleNext();
  }

  onHealed(): void {
    this.#endsAtMs = 0;
    this.#run(this.#ownCallers.probeAll());
    if (this.#spec.kinds.includes('large')) this.#run(awaitLargeAnswer(this.#caller));
  }

  /** Starts the calls that must not wait for a timer. They have ended once `whyNotIdle` is null. */
  startPromptCalls(): void {
    this.#run(checkPromptService(this.#caller));
  }

  /** Like `startPromptCalls`, for a client that cannot reach the leader. */
  startCutOffCalls(network: ClientNetwork): void {
    if (hasExternalClients(this.#caller.options.scenario.workload))
      this.#run(checkSilentLeader(this.#caller, network));
  }

  observe(world: WorldObservation): void {
    const caller = this.#caller;
    caller.states.observe(world);
    this.remote?.observe(world);
    if (world.kind !== 'replica' || world.observation.kind !== 'raft-event') return;
    // A membership change is over so quickly that an abort at a random time would rarely meet one.
    const mayAbort =
      world.observation.event.kind === 'membership-progress' && this.#spec.kinds.includes('abort-change');
    if (mayAbort && caller.chance(ABORT_PER_MILLE))
      this.#after(caller.options.random.integer(0, 10), () => this.#run(abortChange(caller)));
  }

  /** A side cluster costs as much to simulate as a short run. */
  async #setUpOnce(caller: Caller): Promise<void> {
    if (this.#hasSetUp) return;
    this.#hasSetUp = true;
    await setUp(caller);
  }

  #scheduleNext(): void {
    const caller = this.#caller;
    const { perSecond, kinds } = this.#spec;
    this.#after(caller.options.random.integer(1, Math.ceil(2000 / perSecond) + 1), () => {
      this.#run(this.#calls[caller.pick(kinds)](caller));
      this.#burstIfDue();
      if (this.remote !== null && caller.chance(ADMIN_PER_MILLE)) this.#run(this.remote.call());
      this.#scheduleNext();
    });
  }

  #burstIfDue(): void {
    const caller = this.#caller;
    const count = this.#bursts.take();
    const kinds = this.#spec.kinds.filter((kind) => !NOT_IN_BURSTS.includes(kind));
    if (count === null || kinds.length === 0) return;
    caller.onOneReplica(() => {
      for (const kind of this.#bursts.kindsOf(count, () => caller.pick(kinds)))
        this.#run(this.#calls[kind](caller));
    });
  }

  #after(delayMs: number, callback: () => void): void {
    const { clock } = this.#caller.options;
    if (clock.now() + delayMs >= this.#endsAtMs) return;
    clock.setTimer(delayMs, () => {
      if (clock.now() < this.#endsAtMs) callback();
    });
  }

  #run(calls: Promise<void>): void {
    const { found, clock } = this.#caller.options;
    this.#running += 1;
    calls.then(
      () => {
        this.#running -= 1;
      },
      (error: unknown) =>
        found({ checker: 'no-failure', message: `a caller threw ${error}`, atMs: clock.now() }),
    );
  }
}
