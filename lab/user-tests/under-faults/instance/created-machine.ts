import { hooks } from '../../../../src/node/base/state-machine.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { removeDirectory } from '../disk/directories.ts';
import { settled } from './settle.ts';
import type { UntypedStateMachine } from './untyped-machine.ts';

/** A state machine that the user's function has returned, with the files that it must release. */
export class CreatedMachine {
  readonly machine: UntypedStateMachine;
  /** Null unless the state machine has asked for a directory. */
  readonly directory: string | null;
  readonly isPersistent: boolean;
  /** `release` waits for this promise, so that a state machine is not closed while it opens. */
  opening: Promise<unknown> = Promise.resolve();
  readonly #environment: Environment;
  #closed: Promise<void> | null = null;

  constructor(machine: UntypedStateMachine, directory: string | null, environment: Environment) {
    this.machine = machine;
    this.directory = directory;
    this.isPersistent = machine[hooks]?.persistence !== undefined;
    this.#environment = environment;
  }

  /** Calls `persistence.close()`, but only once. */
  close(): Promise<void> {
    const close = async (): Promise<void> => this.machine[hooks]?.persistence?.close();
    this.#closed ??= settled(withEnvironment(this.#environment, close), 'persistence.close()', true);
    return this.#closed;
  }

  /** Closes the state machine and removes its directory. Like a node, it ignores an error from `close`. */
  async release(): Promise<void> {
    await this.opening.catch(() => {});
    await this.close().catch(() => {});
    if (this.directory !== null) removeDirectory(this.directory);
  }
}
