import { CommandRefused } from '../../../src/common/errors.ts';
import { hooks, type StateMachine, type StateMachineHooks } from '../../../src/node/state-machine.ts';
import { isPromiseLike } from '../../../src/platform/promise-like.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { SimulatedClock } from '../../world/simulated/engine/clock.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import type { Fault } from '../fault.ts';
import { type Environment, withEnvironment } from '../instance/environment.ts';
import { copyQuery, randomFraction } from '../instance/instance.ts';
import { printBriefly } from '../instance/print.ts';
import type { Code, Subject, UntypedStateMachine } from '../instance/subject.ts';
import type { SentCommand } from './sent-command.ts';

/**
 * The minimum amount by which the simulated time advances each time the user's state machine reads the clock.
 * Without it, code that busy-waits on the clock would loop forever.
 */
const CLOCK_READ_MS = 0.01;
const EPOCH_MS = 1_767_222_000_000;

/** Runs the user's state machines on the replicas of one cluster, with each replica's clock and randomness. */
export class ReplicaMachines {
  /** The most recently created state machine of each replica. */
  readonly running = new Map<NodeId, { readonly machine: UntypedStateMachine; readonly code: Code }>();
  /** The calls of the user's code whose returned promise has not settled yet. */
  readonly pendingCalls = new Set<string>();
  /** The command whose `apply` threw and stopped a replica, if any. It never appears among the applied commands. */
  fatal: readonly unknown[] = [];
  readonly #subject: Subject;
  readonly #recordFault: (fault: Fault) => void;

  constructor(subject: Subject, recordFault: (fault: Fault) => void) {
    this.#subject = subject;
    this.#recordFault = recordFault;
  }

  /** Creates the state machine for a replica that is starting. */
  create(
    name: NodeId,
    code: Code,
    clock: SimulatedClock,
    random: SimulatedRandom,
  ): StateMachine<SentCommand, unknown, unknown, unknown> {
    let latestMs = 0;
    const environment: Environment = {
      now: () => {
        latestMs = Math.max(latestMs + CLOCK_READ_MS, EPOCH_MS + clock.localUs / 1000);
        return latestMs;
      },
      random: () => randomFraction(random),
      onUse: () => {},
    };
    const machine = this.#subject.make(environment, code);
    this.running.set(name, { machine, code });
    const { snapshot, restore, [hooks]: given } = machine;
    return {
      apply: ({ command }, meta) =>
        this.#trackPending(
          () => `apply(${printBriefly(command)})`,
          this.#recordFatalError(command, () =>
            withEnvironment(environment, () => machine.apply(command, meta)),
          ),
        ),
      query: (query) =>
        this.#trackPending(
          () => `query(${printBriefly(query)})`,
          withEnvironment(environment, () => machine.query(copyQuery(query))),
        ),
      ...(snapshot === undefined
        ? {}
        : { snapshot: () => withEnvironment(environment, () => snapshot.call(machine)) }),
      ...(restore === undefined
        ? {}
        : {
            restore: async (...parts) =>
              void (await withEnvironment(environment, () => restore.call(machine, ...parts))),
          }),
      ...(given === undefined ? {} : { [hooks]: this.#wrapHooks(given, environment) }),
    };
  }

  #wrapHooks(given: StateMachineHooks, environment: Environment): StateMachineHooks {
    const { versions, migrate, digest, timers, events, clusterChanged, timedSince } = given;
    const run = <T>(name: string, call: () => T): T =>
      this.#trackPending(() => name, withEnvironment(environment, call)) as T;
    return {
      ...(versions && { versions }),
      ...(migrate && { migrate: (migration) => run('migrate()', () => migrate.call(given, migration)) }),
      ...(timers && {
        timers: { fire: (timer, meta) => run('timers.fire()', () => timers.fire(timer, meta)) },
      }),
      ...(events && { events }),
      ...(clusterChanged && {
        clusterChanged: (meta) => run('clusterChanged()', () => clusterChanged.call(given, meta)),
      }),
      ...(timedSince && { timedSince }),
      ...(digest && { digest: () => run('digest()', () => digest.call(given)) }),
    };
  }

  /**
   * Calls `apply` and records a failure if it throws anything but `CommandRefused`, because such an error
   * stops the replica.
   */
  #recordFatalError(command: unknown, apply: () => unknown): unknown {
    const onError = (error: unknown): never => {
      if (!(error instanceof CommandRefused) && this.fatal.length === 0) {
        this.fatal = [command];
        this.#recordFault({
          kind: 'throws',
          message: `apply(${printBriefly(command)}) threw ${String(error)}`,
        });
      }
      throw error;
    };
    try {
      const outcome = apply();
      return isPromiseLike(outcome) ? Promise.resolve(outcome).catch(onError) : outcome;
    } catch (error) {
      return onError(error);
    }
  }

  /**
   * Tracks a promise returned by the user's `apply` or `query` until it settles. The simulation runs all
   * promise callbacks of one event before it starts the next event, so a promise that is still pending by
   * then must be waiting for real I/O or timers, which is a bug.
   */
  #trackPending(name: () => string, outcome: unknown): unknown {
    if (!isPromiseLike(outcome)) return outcome;
    const call = name();
    this.pendingCalls.add(call);
    return Promise.resolve(outcome).finally(() => this.pendingCalls.delete(call));
  }
}
