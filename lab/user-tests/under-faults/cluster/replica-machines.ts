import type { StateMachine } from '../../../../src/node/base/state-machine.ts';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import type { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { advancingClocks } from '../../sandbox/advancing-clock.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { randomFraction } from '../../sandbox/randomness.ts';
import { limitedYields } from '../../sandbox/state-machine/held-timers.ts';
import { printBriefly } from '../../search/print.ts';
import type { Chance } from '../committed.ts';
import { type Fault, failWaiting } from '../fault.ts';
import { type OnDate, watchedStamp } from '../instance/handler-date.ts';
import type { Code, Subject } from '../instance/subject.ts';
import { internalsOf } from '../instance/untyped-machine.ts';
import { handlerEnvironment } from '../writes/handler-environment.ts';
import type { LeaderSurroundings } from '../writes/leader-hooks.ts';
import type { HandlerStep } from './handler-dates.ts';
import type { LogWitness } from './log-witness.ts';
import type { Caller, RealCalls } from './real-calls.ts';
import type { ReplicaClocks } from './replica-clocks.ts';
import { ReplicaFiles } from './replica-files.ts';
import { ReplicaMachine } from './replica-machine.ts';
import type { SentCommand } from './sent-command.ts';

const CLOCK_READ_MS = 0.01;

/** The simulated computer on which a replica runs. */
interface Host {
  readonly name: NodeId;
  readonly clock: SimulatedClock;
  readonly running: boolean;
}

interface PendingCall {
  readonly name: string;
  readonly query: { readonly value: unknown } | undefined;
}

/** Runs the user's state machines on the replicas of one cluster, with each replica's clock, randomness and files. */
export class ReplicaMachines {
  /** The most recently created state machine of each replica. */
  readonly running = new Map<NodeId, ReplicaMachine>();
  /** The calls to state machines in memory whose returned promise has not settled yet. */
  readonly pendingCalls = new Set<PendingCall>();
  /** The first step that has thrown, if any. It never appears among the applied ones. */
  failed: (HandlerStep & { readonly dateMs: number | undefined }) | null = null;
  /** Whether a query may stay pending although the subject is not known to have waiting queries. */
  mayQueriesWait = false;
  readonly #subject: Subject;
  readonly #simulation: Simulation;
  readonly #realCalls: RealCalls;
  readonly #witness: LogWitness;
  readonly #clocks: ReplicaClocks;
  readonly #recordFault: (fault: Fault) => void;
  readonly #files = new Map<NodeId, ReplicaFiles>();

  constructor(
    subject: Subject,
    simulation: Simulation,
    realCalls: RealCalls,
    witness: LogWitness,
    clocks: ReplicaClocks,
    recordFault: (fault: Fault) => void,
  ) {
    this.#subject = subject;
    this.#simulation = simulation;
    this.#realCalls = realCalls;
    this.#witness = witness;
    this.#clocks = clocks;
    this.#recordFault = recordFault;
    for (const schemas of Object.values(subject.schemas)) schemas.clear();
  }

  /** Creates the state machine for a replica that is starting. */
  create(host: Host, code: Code): StateMachine<SentCommand, unknown, unknown, unknown> {
    const { name } = host;
    this.#end(name);
    const files = this.#filesOf(name);
    const environment = this.#environmentOf(host);
    const created = this.#subject.make(environment, code, files.surviving);
    const caller = { isAlive: () => replica.isAlive, isPaused: () => !host.running };
    const waits = this.#realCalls.waitsOf(caller);
    const withSchemas = <T>(call: () => T): T => this.#subject.schemas[code].ofNode(waits, call);
    const replica: ReplicaMachine = new ReplicaMachine(created, code, {
      environment,
      withSchemas,
      leader:
        internalsOf(created.machine)?.evaluation === undefined
          ? null
          : { ...this.#asLeader(host, code), withSchemas },
      deliver: (call, outcome, mayWait) => {
        if (!isPromiseLike(outcome)) return outcome;
        if (created.isPersistent)
          return this.#realCalls.deliver(caller, call(), outcome, mayWait) as typeof outcome;
        return this.#trackPending({ name: call(), query: undefined }, outcome) as typeof outcome;
      },
      ask: (query, call) => this.#ask(caller, environment, query, () => this.#judged(query, code, call)),
      onThrown: ({ operation, command }, error) => {
        const shown = printBriefly(this.#subject.asCall(command));
        const message = `apply(${shown}) threw ${String(error)}${atSiteOf(error)}`;
        this.#onFailed({ kind: 'throws', message }, { operation });
      },
      watchStamp: (step, meta) => {
        if (internalsOf(created.machine)?.evaluation?.isActive() !== true)
          this.#witness.noteChance(step, { index: meta.index, stamp: meta.stamp });
        if (!this.#subject.isDefined || meta.stamp === undefined) return meta;
        const onDate = this.#witness.dates.begin(step, meta.index, meta.stamp.time);
        const stamp = watchedStamp(meta.stamp, (dateMs) => {
          this.#subject.onSimulatedDate();
          this.#clocks.onRead(name, host.clock);
          onDate(dateMs);
        });
        return { ...meta, stamp };
      },
      onTimer: (index, timer) => this.#witness.onTimer(index, timer),
      // The operator would try again, and could succeed on a later state.
      onTrialFailed: ({ from, to }, error) => {
        const message = `the trial of the migration from version ${from} to ${to} threw ${String(error)}${atSiteOf(error)}`;
        this.#onFailed({ kind: 'migration', message }, { activation: to });
      },
      onStoring: (position, isExecuted) =>
        this.#witness.onStoring(position, isExecuted, this.#simulation.nowUs / 1000),
      onResumed: () => {
        this.#subject.coverage.resumes += 1;
      },
      onSynced: () => {
        if (created.directory !== null) files.onSynced(created.directory);
      },
    });
    this.running.set(name, replica);
    return replica.wrap();
  }

  /** Applies a crash or a wipe to the replica's files. */
  observe(world: WorldObservation): void {
    if (world.kind === 'wiped') this.#filesOf(world.replica).onWiped();
    if (world.kind !== 'crashed') return;
    this.#end(world.replica);
    if (world.power) this.#filesOf(world.replica).onPowerCut();
  }

  endAll(): void {
    for (const replica of this.running.values()) this.#release(replica);
  }

  /** @throws FaultFound or QueryWaits if a state machine in memory has a pending call. */
  checkNothingWaits(): void {
    for (const { name, query } of this.pendingCalls)
      if (query === undefined || !this.#subject.acceptsWaiting(query.value)) failWaiting(name);
  }

  #onFailed(fault: Fault, step: HandlerStep): void {
    this.failed ??= { ...step, dateMs: this.#witness.dates.current };
    this.#recordFault(fault);
  }

  /**
   * Makes a query, and judges its error, which the load would ignore and a script may catch. The previous code's queries count only if it
   * replicates writes, because otherwise it meets no rows of the new code.
   */
  #judged(query: unknown, code: Code, call: () => unknown): unknown {
    try {
      return call();
    } catch (error) {
      const subject = this.#subject;
      if (code === 'previous' && !(subject.logsWrites && subject.replayedManifest === null)) throw error;
      const context = subject.contextOf(code, this.#witness.versionAt(Number.POSITIVE_INFINITY));
      const fault = subject.queryErrors?.judge(
        query,
        { kind: 'refusal', value: null, error },
        { code, context },
      );
      if (fault && subject.queryErrors?.defer) subject.queryErrors.defer(fault);
      else if (fault) this.#recordFault(fault);
      throw error;
    }
  }

  #end(name: NodeId): void {
    const replica = this.running.get(name);
    if (replica?.isAlive !== true) return;
    if (replica.created.directory !== null) this.#filesOf(name).onProcessEnded(replica.created.directory);
    this.#release(replica);
  }

  #release(replica: ReplicaMachine): void {
    if (!replica.isAlive) return;
    replica.isAlive = false;
    if (replica.created.directory === null) return;
    this.#realCalls.work.add(() => replica.endSnapshots().then(() => this.#subject.release(replica.created)));
  }

  #filesOf(name: NodeId): ReplicaFiles {
    const files =
      this.#files.get(name) ?? new ReplicaFiles(this.#simulation.random.stream(`files of ${name}`));
    this.#files.set(name, files);
    return files;
  }

  #asLeader({ name, clock }: Host, code: Code): Omit<LeaderSurroundings, 'withSchemas'> {
    const random = this.#simulation.random.stream(`handlers of ${name} at ${this.#simulation.nowUs}`);
    const schemaRandom = this.#simulation.random.stream(`schemas of ${name} at ${this.#simulation.nowUs}`);
    const { dates } = this.#witness;
    let onDateOfStep: OnDate = () => {};
    let chance: Chance = { index: 0 };
    const onDate: OnDate = (dateMs) => {
      this.#clocks.onRead(name, clock);
      onDateOfStep(dateMs);
    };
    return {
      code,
      environment: handlerEnvironment(random, clock, onDate),
      schemaEnvironment: handlerEnvironment(schemaRandom, clock, () => this.#clocks.onRead(name, clock)),
      beginStep: (step) => {
        const before = random.copy();
        const datesOfSchema: Parameters<OnDate>[] = [];
        onDateOfStep = (...date) => void datesOfSchema.push(date);
        return (index) => {
          onDateOfStep = dates.begin(step, index, clock.wallMs);
          for (const date of datesOfSchema) onDateOfStep(...date);
          chance = { index, random: before };
          this.#witness.noteChance(step, chance);
        };
      },
      onStamp: (stamp) => {
        chance.stamp = stamp;
        onDate(stamp.time);
      },
      onFault: (fault, step) => this.#onFailed(fault, step),
    };
  }

  #environmentOf({ name, clock }: Host): Environment {
    const random = this.#simulation.random.stream(`chance of ${name} at ${this.#simulation.nowUs}`);
    const onRead = (): void => this.#clocks.onRead(name, clock);
    return {
      ...advancingClocks(clock, { readMs: CLOCK_READ_MS, fromMs: 0, onRead }),
      random: () => randomFraction(random),
    };
  }

  /** A query counts as pending only while it has no turn of the event loop to come. */
  #ask(caller: Caller, environment: Environment, value: unknown, call: () => unknown): unknown {
    const { queriesWait } = this.#subject;
    let unanswered: PendingCall | null = null;
    let turns = 0;
    const addTurns = (count: number): void => {
      turns += count;
      if (unanswered !== null) this.pendingCalls[turns === 0 ? 'add' : 'delete'](unanswered);
    };
    const onYield = limitedYields(queriesWait, (resume) => {
      addTurns(1);
      this.#realCalls.inLaterTurn(caller, () => {
        addTurns(-1);
        resume();
      });
    });
    // A query that waits often sets a timeout, which would outlast the test.
    const outcome = withEnvironment({ ...environment, captureTimers: () => () => {}, onYield }, call);
    if (!isPromiseLike(outcome) || queriesWait === true || this.mayQueriesWait) return outcome;
    const pending = { name: `query(${printBriefly(value)})`, query: { value } };
    unanswered = pending;
    addTurns(0);
    return Promise.resolve(outcome).finally(() => {
      unanswered = null;
      this.pendingCalls.delete(pending);
    });
  }

  /**
   * Tracks a promise until it settles. The simulation runs all promise callbacks of one event before it starts the
   * next event, so a promise that is still pending by then must be waiting for real I/O or timers, which is a bug.
   */
  #trackPending(call: PendingCall, outcome: PromiseLike<unknown>): unknown {
    this.pendingCalls.add(call);
    return Promise.resolve(outcome).finally(() => this.pendingCalls.delete(call));
  }
}
