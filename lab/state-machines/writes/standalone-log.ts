import { parseTimerName } from '../../../src/definition/handler-meta.ts';
import { asError } from '../../../src/platform/thrown-value.ts';
import type { Index, Position } from '../../../src/raft/log/entry.ts';
import { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import type { Outcome } from '../cluster/calls.ts';
import { type Fault, FaultFound, fail } from '../fault.ts';
import type { Environment } from '../instance/environment.ts';
import { Instance, NEW_YEAR_2026 } from '../instance/instance.ts';
import { printBriefly } from '../instance/print.ts';
import { findQueryDifference } from '../instance/reference.ts';
import type { Code, Subject } from '../instance/subject.ts';
import { STEPS_MS } from '../instance/timed-driver.ts';
import { encode } from '../standalone/standalone-trial.ts';
import { checkTables, handlerFault } from './faults.ts';
import { handlerEnvironment } from './handler-environment.ts';
import { invariantVersion } from './invariant-version.ts';
import { StandaloneLeader } from './standalone-leader.ts';

interface LogOptions {
  /** Selects the handlers' random values. */
  readonly seed: number;
  readonly version: number;
  /** The code of each replica, the leader's first. Default: one replica with the new code. */
  readonly codes?: readonly Code[];
  /** Whether `check` follows every entry. Default: true. */
  readonly checksEveryEntry?: boolean;
}

/**
 * A log of writes without a cluster. One replica runs each handler, and all apply its entry at once. The handlers' date
 * advances with the log's time, so a timer sees that its delay has passed.
 */
export class StandaloneLog {
  readonly #subject: Subject;
  readonly #environment: Environment;
  readonly #checksEveryEntry: boolean;
  /** Printing a step costs more than taking it, and only a failure needs the text. */
  readonly #steps: { readonly label: string; readonly describe: () => string }[] = [];
  #replicas: StandaloneLeader[] = [];
  #version: number;
  #index: Index = 0;
  #commands = 0;

  constructor(subject: Subject, { seed, version, codes = ['new'], checksEveryEntry = true }: LogOptions) {
    const wallMs = (): number => NEW_YEAR_2026 + (this.#replicas[0]?.instance.timedTables.timers.timeMs ?? 0);
    this.#subject = subject;
    this.#version = version;
    this.#checksEveryEntry = checksEveryEntry;
    this.#environment = handlerEnvironment(SimulatedRandom.fromSeed(seed).stream('handlers'), wallMs);
    this.#use(codes.map((code) => new Instance(subject, 1, { code, version })));
  }

  /** The instance with the new code. */
  get current(): Instance {
    return this.#replicas.find(({ instance }) => instance.code === 'new')?.instance as Instance;
  }

  /** Starts the log, and runs `work` on it. @throws FaultFound, with the steps that have led to the fault. */
  async play(work: () => Promise<void>): Promise<void> {
    try {
      await this.passTime(0);
      await work();
    } catch (error) {
      if (!(error instanceof FaultFound)) throw error;
      throw new FaultFound({
        ...error.fault,
        steps: this.#steps.map(({ label, describe }) => `${label} ${describe()}`),
      });
    }
  }

  /** Runs a command. The next replica then leads, and time passes. */
  async call(command: unknown): Promise<Outcome> {
    this.#commands += 1;
    this.#noteHandler(`${this.#commands}.`, () => printBriefly(command));
    const call = encode(this.#subject, command);
    const outcome = await (this.#replaysCommands
      ? this.#replay(call)
      : this.#append(await this.#leader.run(call, this.#index + 1)));
    this.#replicas.reverse();
    const elapsedMs = STEPS_MS[this.#commands % STEPS_MS.length] ?? 0;
    if (elapsedMs > 0) await this.passTime(elapsedMs);
    return outcome;
  }

  async passTime(elapsedMs: number): Promise<void> {
    const leader = this.#leader;
    const position = this.#nextPosition();
    const settings = { cluster: 'standalone', streams: leader.instance.timedTables.events.declared };
    for (const { instance } of this.#replicas)
      await instance.applyTimeRecord(position, { elapsedMs, settings });
    while (!this.#replaysCommands && leader.dueTimer !== undefined) {
      const [timer, id] = parseTimerName(leader.dueTimer);
      this.#noteHandler('  ', () => `the timer ${timer}(${printBriefly(id)})`);
      await this.#append(await leader.fire(leader.dueTimer, this.#index + 1));
    }
  }

  /** Removes the replica with the previous code, and activates the latest version. */
  async completeDeploy(): Promise<void> {
    const [from, to] = [this.#version, this.#subject.versions.after];
    this.#use([this.current]);
    this.#steps.push({ label: '  ', describe: () => `the activation of version ${to}` });
    await this.#leader.activate({ from, to, ...this.#nextPosition(), isTrial: true });
    this.#version = to;
    this.#use([this.current]);
    this.check();
  }

  /** Restarts every replica from the leader's snapshot, which builds its indexes again. */
  async restart(queries: readonly unknown[]): Promise<void> {
    const before = this.current;
    const content = await this.#leader.instance.snapshot()();
    const restored = this.#replicas.map(
      ({ instance: { code } }) => new Instance(this.#subject, 2, { code, version: this.#version }),
    );
    for (const instance of restored) await instance.restore(content, this.#index);
    this.#use(restored);
    this.check();
    const what = await findQueryDifference(this.#subject, [before, this.current], queries);
    if (what !== null)
      fail(
        'snapshot-forgets',
        `${what} differs after a restart. Keys, indexes and queries may depend only on the rows`,
      );
  }

  /** The invariant must hold whichever code has written the rows. */
  check(): void {
    const subject = this.#subject;
    for (const { instance } of this.#replicas) checkTables(subject, instance);
    const last = this.#steps.at(-1);
    if (last === undefined || this.#version < invariantVersion(this.current.machine)) return;
    const broken = subject.checkInvariant(this.current.machine);
    if (broken !== null)
      fail(
        'invariant',
        `${broken}, after ${this.#checksEveryEntry ? last.describe() : `${this.#commands} commands`}`,
      );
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

  #noteHandler(label: string, describe: () => string): void {
    const where = this.#replicas.length > 1 ? `, in the ${this.#leader.instance.code} code` : '';
    this.#steps.push({ label, describe: () => describe() + where });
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
    if (this.#checksEveryEntry) this.check();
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
