import { asError } from '../../../../src/platform/thrown-value.ts';
import type { Index, Position } from '../../../../src/raft/log/entry.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { forwardOnly } from '../../sandbox/advancing-clock.ts';
import type { Environment } from '../../sandbox/environment.ts';
import { SKIPPED } from '../calls/drawn-call.ts';
import type { Outcome } from '../cluster/calls.ts';
import { timeAfter } from '../committed.ts';
import { describeDivergence, type Fault, FaultFound, fail } from '../fault.ts';
import { Instance } from '../instance/instance.ts';
import { NEW_YEAR_2026 } from '../instance/instance-time.ts';
import { findQueryDifference } from '../instance/reference.ts';
import type { Code, Subject } from '../instance/subject.ts';
import { encode } from '../standalone/trial.ts';
import { StepList } from '../step-list.ts';
import { lengthOf, PAUSE_MAX_MS, type Pause } from '../timers/pauses.ts';
import { brokenInvariant } from '../written-rows.ts';
import { checkTables, handlerFault } from './faults.ts';
import { handlerEnvironment } from './handler-environment.ts';
import { invariantVersion } from './invariant-version.ts';
import { type RepeatedChance, StandaloneLeader } from './standalone-leader.ts';

/** After the last command and the longest pause, the clock jumps to this many dates. A timer that sets its next date would never let it stop. */
const FINAL_DATES_MAX = 10;
/** Later dates are not reached, because a correct handler may fail where the range of `Date` ends. */
const LAST_DATE_MS = Date.UTC(3000, 0);

interface LogOptions {
  /** Selects the handlers' random values. */
  readonly seed: number;
  readonly version: number;
  /** The code of each replica, the leader's first. Default: one replica with the new code. */
  readonly codes?: readonly Code[];
  /** Whether `check` follows every entry. Default: true. */
  readonly checksEveryEntry?: boolean;
  /** The queries that every `check` makes. Default: none. */
  readonly queries?: readonly unknown[];
}

/**
 * A log of writes without a cluster. One replica runs each handler, and all apply its entry at once. The handlers' date
 * advances with the log's time, so a timer sees that its delay has passed.
 */
export class StandaloneLog {
  readonly #subject: Subject;
  readonly #environmentWith: (random: SimulatedRandom) => Environment;
  readonly #environment: Environment;
  readonly #checksEveryEntry: boolean;
  readonly #queries: readonly unknown[];
  readonly #steps: StepList;
  readonly #hasBothCodes: boolean;
  #replicas: StandaloneLeader[] = [];
  #version: number;
  #index: Index = 0;
  /** The latest date that a handler has read. Each read advances its clock a little beyond `#wallMs`. */
  #seenMs = 0;
  #isFiring = false;
  /** The failure of the invariant that counts only if the other overdue timers do not end it. */
  #suspected: FaultFound | null = null;

  constructor(
    subject: Subject,
    { seed, version, codes = ['new'], checksEveryEntry = true, queries = [] }: LogOptions,
  ) {
    this.#subject = subject;
    this.#version = version;
    this.#queries = queries;
    this.#steps = new StepList(subject, () => this.current.machine);
    this.#hasBothCodes = codes.length > 1;
    this.#checksEveryEntry = checksEveryEntry;
    const onDate = (dateMs: number): void => {
      this.#seenMs = dateMs;
      this.#steps.noteDate(dateMs);
    };
    const wall = forwardOnly(() => this.#wallMs);
    this.#environmentWith = (random) => ({
      ...handlerEnvironment(random, wall, onDate),
      omitsStacks: subject.omitsStacks,
    });
    this.#environment = this.#environmentWith(SimulatedRandom.fromSeed(seed).stream('handlers'));
    this.#use(codes.map((code) => this.#newInstance(1, code)));
  }

  /** The instance with the new code. */
  get current(): Instance {
    return this.#replicas.find(({ instance }) => instance.code === 'new')?.instance as Instance;
  }

  /** Starts the log, and runs `work` on it. @throws FaultFound, with the steps that have led to the fault. */
  play(work: () => Promise<void>): Promise<void> {
    return this.#steps.explain(async () => {
      await this.passTime(0);
      await this.#tryQueries();
      await work();
    });
  }

  /**
   * Runs a command, or returns null if it is skipped. The next replica then leads, and time passes.
   *
   * @param afterEntry - Runs before the time passes, because a timer may repair what the command has broken.
   */
  async call(
    drawn: unknown,
    pause: Pause,
    afterEntry?: () => Promise<void>,
  ): Promise<{ readonly call: Uint8Array; readonly outcome: Outcome } | null> {
    const command = await this.current.resolve(drawn);
    if (command === SKIPPED) return null;
    this.#steps.addCommand(command, this.#inWhichCode);
    const call = encode(this.#subject, command);
    const outcome = await (this.#replaysCommands ? this.#replay(call) : this.#run(call));
    await afterEntry?.();
    this.#replicas.reverse();
    const [{ committed }, count] = [this.#subject, this.#steps.commandCount];
    const elapsedMs =
      committed === null
        ? lengthOf(pause, this.#leader.untilTimerMs(this.#wallMs))
        : timeAfter(committed, count) - (this.#wallMs - NEW_YEAR_2026);
    if (elapsedMs > 0) await this.passTime(elapsedMs);
    return { call, outcome };
  }

  async #run(call: Uint8Array): Promise<Outcome> {
    const { index = 0, random, stamp } = this.#subject.committed?.calls[this.#steps.commandCount - 1] ?? {};
    const repeated: RepeatedChance | undefined = random && {
      environment: this.#environmentWith(random.copy()),
      seed: stamp?.seed,
    };
    this.#index = Math.max(this.#index, index - 1);
    return this.#append(await this.#leader.run(call, this.#index + 1, repeated));
  }

  async passTime(elapsedMs: number): Promise<void> {
    for (const stepMs of this.current.time.stepsOf(elapsedMs, () => this.#wallMs))
      await this.#advance(stepMs);
  }

  async #advance(elapsedMs: number): Promise<void> {
    const leader = this.#leader;
    // A cluster has fewer time records, and its commands must find their indexes unused.
    const position =
      this.#subject.committed === null ? this.#nextPosition() : { index: this.#index, term: 1 };
    const settings = { cluster: 'standalone', streams: leader.instance.time.timed.tables.events.declared };
    for (const { instance } of this.#replicas)
      await instance.applyTimeRecord(position, { elapsedMs, settings });
    if (!this.#replaysCommands) await this.#fireDueTimers();
    else if (this.#checksEveryEntry) this.checkInvariant();
  }

  /** Lets the pending timers fire after the last command. A date can lie much further ahead than a delay does. */
  async finish(): Promise<void> {
    await this.passTime(PAUSE_MAX_MS);
    for (let jump = 0; jump < FINAL_DATES_MAX && this.#leader.nextDateMs < LAST_DATE_MS; jump += 1)
      await this.passTime(this.#leader.nextDateMs - this.#wallMs);
  }

  async #fireDueTimers(): Promise<void> {
    const leader = this.#leader;
    this.#isFiring = true;
    for (let name = leader.dueTimer(this.#wallMs); name !== undefined; name = leader.dueTimer(this.#wallMs)) {
      this.#steps.addTimer(name, this.#inWhichCode);
      await this.#append(await leader.fire(name, this.#index + 1));
    }
    this.#isFiring = false;
  }

  /** Removes the replica with the previous code, and activates the latest version. */
  async completeDeploy(): Promise<void> {
    const [from, to] = [this.#version, this.#subject.versions.after];
    this.#use([this.current]);
    this.#steps.addActivation(to);
    await this.#leader.activate({ from, to, ...this.#nextPosition(), isTrial: true });
    this.#version = to;
    this.#use([this.current]);
    await this.check();
  }

  /** Restarts every replica from the leader's snapshot, which builds its indexes again. */
  async restart(): Promise<void> {
    const before = this.current;
    const content = await this.#leader.instance.snapshot()();
    const restored = this.#replicas.map(({ instance: { code } }) => this.#newInstance(2, code));
    for (const instance of restored) await instance.restore(content, this.#index);
    this.#use(restored);
    await this.check();
    const what = await findQueryDifference(this.#subject, [before, this.current], this.#queries);
    if (what !== null)
      fail(
        'snapshot-forgets',
        `${what} differs after a restart. Keys, indexes and queries may depend only on the rows`,
        describeDivergence(what),
      );
  }

  check(): Promise<void> {
    for (const { instance } of this.#replicas) checkTables(this.#subject, instance);
    this.checkInvariant();
    return this.#tryQueries();
  }

  /** The invariant must hold whichever code has written the rows. */
  checkInvariant(): void {
    const steps = this.#steps;
    if (steps.isEmpty || this.#version < invariantVersion(this.current.machine)) return;
    const broken = this.#subject.checkInvariant(this.current);
    if (broken === null) {
      this.#suspected = null;
      return;
    }
    const after = this.#checksEveryEntry ? steps.last : `${steps.commandCount} commands`;
    this.#suspected ??= brokenInvariant(`${broken}, after ${after}`, steps.last, steps.writtenRows());
    if (!this.#mayAwaitTimers) throw this.#suspected;
  }

  /** If a step has made timers late, an invariant that reads the date may not hold before the last of them has fired. */
  get #mayAwaitTimers(): boolean {
    const isDue = this.#isFiring && this.#leader.dueTimer(this.#wallMs) !== undefined;
    return this.current.time.isStepLate && this.#subject.hasInvariantReadDate && isDue;
  }

  async #tryQueries(): Promise<void> {
    for (const { instance } of this.#replicas) await instance.tryQueries(this.#queries);
  }

  get #wallMs(): number {
    return NEW_YEAR_2026 + (this.#replicas[0]?.instance.time.timed.tables.timers.timeMs ?? 0);
  }

  get #leader(): StandaloneLeader {
    return this.#replicas[0] as StandaloneLeader;
  }

  get #replaysCommands(): boolean {
    return this.#subject.replayedManifest !== null && this.#version < this.#subject.versions.after;
  }

  #use(instances: readonly Instance[]): void {
    this.#replicas = instances.map(
      (instance) => new StandaloneLeader(instance, this.#version, this.#environment),
    );
  }

  /** An instance fires timers itself only while it replays commands. */
  #newInstance(number: number, code: Code): Instance {
    const onTimer = (name: string): void => this.#steps.addTimer(name);
    const instance = new Instance(this.#subject, number, {
      code,
      version: this.#version,
      onTimer,
      onDate: this.#steps.noteDate,
    });
    instance.time.leaderDateMs = () => Math.max(this.#wallMs, this.#seenMs);
    instance.sharesLog = this.#hasBothCodes;
    return instance;
  }

  get #inWhichCode(): string {
    return this.#replicas.length > 1 ? `, in the ${this.#leader.instance.code} code` : '';
  }

  #nextPosition(): Position {
    this.#index += 1;
    return { index: this.#index, term: 1 };
  }

  async #append(entry: Uint8Array): Promise<Outcome> {
    const position = this.#nextPosition();
    const [outcome] = await Promise.all(
      this.#replicas.map(({ instance }) => instance.apply(entry, position)),
    );
    if (this.#checksEveryEntry) await this.check();
    return outcome as Outcome;
  }

  #replay(call: Uint8Array): Promise<Outcome> {
    return this.#append(call).catch((error: unknown) => {
      if (error instanceof FaultFound) throw error;
      // The usual rule applies, because this error would stop every replica.
      fail('throws', (handlerFault({ failure: asError(error) }, 'new') as Fault).message);
    });
  }
}
