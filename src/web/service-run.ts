import { Closed, Removed } from '../common/errors.ts';
import { assertOptions } from '../common/option-checks.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { aFunction, type OptionTable } from '../raft/option-validation.ts';
import { cleanValue } from '../service/inputs/reader.ts';
import { type ServiceOptions, serviceOptions } from '../service/options.ts';
import { SERVICE_CLOSED, type Service, start } from '../service/service.ts';
import { logFailure } from './failure-log.ts';

/** The options of `sharedService`, which handles signals itself. */
export interface SharedServiceOptions<Value = unknown, Module = unknown>
  extends Omit<ServiceOptions, 'handleSignals' | 'signal'> {
  /**
   * Called after each start, also after a hot reload. Schedule jobs here. Requests do not wait for it. If it throws or rejects,
   * the service closes, and has failed. While a group is isolated, the error is only logged.
   */
  readonly onStarted?: ((cluster: Service<Value, Module>) => unknown) | undefined;
  /**
   * Called if the member fails or cannot start. Default: with `NODE_ENV=production`, the process ends with exit code 1, so that
   * its supervisor restarts it.
   */
  readonly onFailure?: ((error: unknown) => unknown) | undefined;
}

export interface Failure {
  readonly error: unknown;
  /** Whether the next call starts the service again. */
  readonly mayRestart: boolean;
}

const sharedOptions: OptionTable<SharedServiceOptions & ServiceOptions> = {
  ...serviceOptions,
  handleSignals: (name) => [`${name}: a shared service handles signals itself; omit this option`],
  signal: (name) => [`${name}: to end the start of a shared service, call its \`close\``],
  onStarted: aFunction,
  onFailure: aFunction,
};

export const nodeEnv = (): string => cleanValue(process.env.NODE_ENV).toLowerCase();

/** One life of a shared service, from its start to its close or failure. */
export class ServiceRun {
  /** Resolves once the start has succeeded, failed or been ended by `close`. */
  readonly settled: Promise<void>;
  service: Service | null = null;
  failure: Failure | null = null;
  readonly #options: SharedServiceOptions;
  readonly #closing = new AbortController();
  #isRemoved = false;

  /** @param previousClosed - Resolves once the previous run has released the directory and the port. */
  constructor(options: SharedServiceOptions, previousClosed: Promise<void> | undefined) {
    this.#options = options;
    this.settled = this.#start(previousClosed);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.settled;
    await this.service?.close();
  }

  async #start(previousClosed: Promise<void> | undefined): Promise<void> {
    await previousClosed;
    try {
      // Invalid options fail here, because a framework would only log an error of the module's evaluation.
      assertOptions(this.#options, sharedOptions);
      const { onStarted: _started, onFailure: _failure, ...options } = this.#options;
      this.service = await start({ ...options, signal: this.#closing.signal });
    } catch (error) {
      this.#fail('the service cannot start', { error, mayRestart: nodeEnv() !== 'production' });
      return;
    }
    this.service.on('error', (error) => this.#onStopped('the member has failed', error));
    this.service.on('event', ({ name, event }) => {
      if (name === 'stopped' && event.error instanceof Removed) this.#isRemoved = true;
    });
    void this.#runOnStarted(this.service);
  }

  /** `settled` does not wait for the callback, which may itself ask for the shared service, or run a loop. */
  async #runOnStarted(service: Service): Promise<void> {
    try {
      await this.#options.onStarted?.(service);
    } catch (error) {
      // The error does not show its cause: a call in progress ends in the same way after a close and after an isolation.
      const [isGroupStopped, { reason }] = [await hasStoppedGroup(service), await service.readiness()];
      const isRemoved = this.#isRemoved || (error instanceof Closed && error.cause instanceof Removed);
      if (reason === SERVICE_CLOSED || isRemoved) return;
      // An isolated group is no failure, and a member that has failed emits `error`.
      if (isGroupStopped || error instanceof Closed) {
        const message = `\`onStarted\` did not finish, and runs again only at the next start: ${messageOf(error)}`;
        logFailure(this.#options.logger, 'error', { err: error }, message);
        return;
      }
      await service.close();
      this.#onStopped('`onStarted` has failed', error);
    }
  }

  /** Only development restarts a member in its process, because a state machine may keep its state in its module's variables. */
  #onStopped(what: string, error: unknown): void {
    const mayRestart = nodeEnv() === 'development';
    const isHandled = this.#fail(what, { error, mayRestart });
    // As with `start`, the error is uncaught, so that the process does not linger without its member.
    if (!isHandled && !mayRestart) throw error;
  }

  /** Returns false if neither the application nor the end of the process handles the failure. */
  #fail(what: string, failure: Failure): boolean {
    if (this.#closing.signal.aborted || this.failure !== null) return true;
    this.failure = failure;
    const { error } = failure;
    const { logger, onFailure } = this.#options ?? {};
    const report = (line: string, cause: unknown): void =>
      logFailure(logger, 'error', { err: cause }, `${line}: ${messageOf(cause)}`);
    const giveUp = (line: string, cause: unknown): void => {
      const exits = nodeEnv() === 'production';
      report(exits ? `${line}, so the process ends with exit code 1` : line, cause);
      // Next.js only logs an uncaught error, and no supervisor would restart the process.
      if (exits) process.exit(1);
    };
    if (typeof onFailure !== 'function') {
      giveUp(what, error);
      return nodeEnv() === 'production';
    }
    report(what, error);
    void Promise.resolve(error)
      .then(onFailure)
      .catch((cause) => giveUp('`onFailure` has failed', cause));
    return true;
  }
}

async function hasStoppedGroup(service: Service): Promise<boolean> {
  return (await service.metrics.nodes()).some((node) => node.metrics().raft_running === 0);
}
