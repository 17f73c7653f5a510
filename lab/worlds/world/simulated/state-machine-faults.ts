import {
  hooks,
  type Migration,
  type StateMachine,
  type StateMachineHooks,
} from '../../../../src/node/base/state-machine.ts';
import type { Effect } from '../../faults/effects.ts';
import { type KvCommand, KvStateMachine } from '../../workload/kv.ts';
import { addUntilHealed, Holds } from '../fault-effects/holds.ts';
import { Slowdowns } from '../fault-effects/slowdowns.ts';
import type { RangeUs, SimulatedRandom } from './engine/random.ts';
import { wrappingHooks } from './every-hook.ts';

/** The process in which a state machine runs. */
export interface ApplyingProcess {
  readonly name: string;
  schedule(delayUs: number, label: string, kind: 'timer', callback: () => void): unknown;
}

type Trial = () => void | Promise<void>;

/** Injects faults into the state machines on one machine. The faults persist across process restarts. */
export class StateMachineFaults {
  /** Called whenever a fault affects an operation. */
  onEffect: (effect: Effect) => void = () => {};
  /** Runs each call of the hook `tryMigrate`. */
  aroundTrial = (_migration: Migration, _process: ApplyingProcess, trial: Trial): void | Promise<void> =>
    trial();
  readonly #random: SimulatedRandom;
  readonly #latency: RangeUs;
  readonly #slowdowns = new Slowdowns<RangeUs>();
  /** The throws that each fault has yet to cause. */
  readonly #pendingThrows: { times: number }[] = [];
  #thrown = 0;
  #waiting: (() => void)[] = [];
  readonly #hangs = new Holds(() => {
    for (const resume of this.#waiting.splice(0)) resume();
  });

  /** @param latency - The time to apply each command while no slowdown is active. */
  constructor(random: SimulatedRandom, latency: RangeUs) {
    this.#random = random;
    this.#latency = latency;
  }

  /** The number of commands on which an injected fault has made the state machine throw. */
  get thrown(): number {
    return this.#thrown;
  }

  get isHealthy(): boolean {
    return !this.#hangs.held && this.#slowdowns.latency === undefined && this.#pendingThrows.length === 0;
  }

  /**
   * Makes each command take this long until the returned function is called. If slowdowns overlap, the latest
   * wins.
   */
  slow(latency: RangeUs): () => void {
    return this.#slowdowns.add(latency);
  }

  /** Blocks every command until the returned function is called. */
  hang(): () => void {
    return this.#hangs.take();
  }

  /**
   * Makes the state machine throw on the next `times` commands. Each throw stops the replica, so the replica
   * must be restarted before the next one can happen. The returned function cancels the remaining throws.
   */
  throwNext(times: number): () => void {
    return addUntilHealed(this.#pendingThrows, { times });
  }

  /** Wraps a state machine so that the active faults apply before each command. */
  wrap<Command, Result, Query, Answer>(
    inner: StateMachine<Command, Result, Query, Answer>,
    process: ApplyingProcess,
  ): StateMachine<Command, Result, Query, Answer> {
    return {
      apply: (command, meta) => {
        if (canFailInside(inner) && this.#takeThrow()) inner.failNextCommand();
        const wait = this.#beforeApply(process);
        if (wait === null) return inner.apply(command, meta);
        if (inner instanceof KvStateMachine) inner.beginApply(command as KvCommand);
        return wait.then(() => inner.apply(command, meta));
      },
      query: (...given) => inner.query(...given),
      ...(inner.snapshot === undefined ? {} : { snapshot: () => inner.snapshot?.() ?? [] }),
      ...(inner.restore === undefined ? {} : { restore: (...given) => inner.restore?.(...given) }),
      ...(inner[hooks] === undefined ? {} : { [hooks]: this.#wrapHooks(inner[hooks], process) }),
    };
  }

  /** The faults affect the hooks as they affect a command. */
  #wrapHooks(inner: StateMachineHooks, process: ApplyingProcess): StateMachineHooks {
    const delayed = <T>(call: () => T | Promise<T>): T | Promise<T> =>
      this.#beforeApply(process)?.then(call) ?? call();
    const { migrate, tryMigrate, digest, timers, clusterChanged } = inner;
    return wrappingHooks(inner, {
      versions: inner.versions,
      startsAtHighestVersion: inner.startsAtHighestVersion,
      digestIsConcurrent: inner.digestIsConcurrent,
      events: inner.events,
      timedSince: inner.timedSince,
      stamps: inner.stamps,
      querySignal: inner.querySignal,
      persistence: inner.persistence,
      longQueries:
        typeof inner.longQueries === 'function' ? inner.longQueries.bind(inner) : inner.longQueries,
      environment: inner.environment?.bind(inner),
      migrate: migrate && ((migration) => delayed(() => migrate.call(inner, migration))),
      tryMigrate:
        tryMigrate &&
        ((migration) =>
          this.aroundTrial(migration, process, () => delayed(() => tryMigrate.call(inner, migration)))),
      timers: timers && { fire: (timer, meta) => delayed(() => timers.fire(timer, meta)) },
      clusterChanged: clusterChanged && ((meta) => delayed(() => clusterChanged.call(inner, meta))),
      // A concurrent digest fixes its view of the state when it is called, so only its result can be delayed.
      digest:
        digest &&
        (inner.digestIsConcurrent
          ? async () => (await Promise.all([this.#beforeApply(process), digest.call(inner)]))[1]
          : () => delayed(() => digest.call(inner))),
    });
  }

  #takeThrow(): boolean {
    const [pending] = this.#pendingThrows;
    if (pending === undefined) return false;
    pending.times -= 1;
    if (pending.times === 0) this.#pendingThrows.shift();
    this.#thrown += 1;
    this.onEffect('apply-failed');
    return true;
  }

  /**
   * Applies the active faults to one command. Returns a promise to wait for, or null if the command can be
   * applied immediately.
   */
  #beforeApply(process: ApplyingProcess): Promise<void> | null {
    if (this.#takeThrow()) throw thrownValue(this.#random.stream(`throw ${this.#thrown}`));
    if (!this.isHealthy) this.onEffect('apply-delayed');
    const label = `${process.name} applies`;
    const latency = this.#slowdowns.latency ?? this.#latency;
    if (this.#hangs.held) {
      return new Promise((resolve) => {
        this.#waiting.push(() => process.schedule(0, label, 'timer', resolve));
      });
    }
    if (latency.toUs === 0) return null;
    const schedule = (delayUs: number, callback: () => void): unknown =>
      process.schedule(delayUs, label, 'timer', callback);
    return new Promise((resolve) => this.#slowdowns.wait(this.#random.duration(latency), schedule, resolve));
  }
}

/** A state machine with a database fails through an I/O error of that database. */
function canFailInside(stateMachine: object): stateMachine is { failNextCommand(): void } {
  return 'failNextCommand' in stateMachine;
}

/** Returns a value for a state machine to throw. Users' code can throw values that are unsafe to inspect. */
function thrownValue(random: SimulatedRandom): unknown {
  const message = 'the lab makes this state machine throw';
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();
  const values = [new Error(message), Symbol(message), null, Object.create(null), revoked.proxy];
  return values[random.integer(0, values.length)];
}
