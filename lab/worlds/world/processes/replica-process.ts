import { type ChildProcess, fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import { programUrl } from '../../../../src/platform/system/node-bundle.ts';
import { Holds } from '../fault-effects/holds.ts';
import type { Guardian } from './guardian.ts';
import type {
  CalledMethod,
  FaultRequest,
  ReplicaMessage,
  ReplicaSetup,
  RunnerMessage,
} from './ipc/messages.ts';
import { deserializeError } from './ipc/serialized-error.ts';
import { canPauseProcesses } from './unsupported-features.ts';

export interface ReplicaProcessOptions {
  readonly setup: ReplicaSetup;
  /** The URL of each `ReplicaModule` that the process loads, by the name of its feature. */
  readonly modules: Readonly<Record<string, string>>;
  readonly faults: readonly FaultRequest[];
  readonly guardian: Guardian;
  /** Called with each message from the process that is not the response to a call. */
  readonly onReport: (report: Exclude<ReplicaMessage, { readonly kind: 'answer' }>) => void;
  /** Called when the process exits, unless it was stopped with `kill()`. */
  readonly onEnd: (how: string) => void;
}

/** The test runner's handle on the child process that runs one replica. */
export class ReplicaProcess {
  /** Resolves once the process has exited and can no longer write to disk. */
  readonly ended: Promise<void>;
  /** The last status that the node reported. Null if the node is not open. */
  status: NodeStatus | null = null;
  readonly #process: ChildProcess;
  readonly #name: string;
  readonly #calls = new Map<number, { resolve: (value: unknown) => void; reject: (error: Error) => void }>();
  readonly #pauses = new Holds(() => {
    if (!this.#isKilled) this.#process.kill('SIGCONT');
  });
  #lastCall = 0;
  #isKilled = false;

  constructor({ setup, modules, faults, guardian, onReport, onEnd }: ReplicaProcessOptions) {
    this.#name = setup.id;
    const outputFile = openSync(`${setup.paths.log}.out`, 'a');
    this.#process = fork(
      fileURLToPath(programUrl(new URL('./replica-program.js', import.meta.url))),
      [JSON.stringify(modules)],
      {
        serialization: 'advanced',
        execArgv: [],
        // Detach the child, so that Ctrl-C at the terminal reaches only the test runner, which then stops the
        // child itself.
        detached: true,
        stdio: ['ignore', outputFile, outputFile, 'ipc'],
      },
    );
    closeSync(outputFile);
    if (this.#process.pid !== undefined) guardian.watch(this.#process.pid);
    this.#process.on('message', (report: ReplicaMessage) => {
      if (this.#isKilled) return;
      if ('status' in report) this.status = report.status;
      if (report.kind === 'answer') this.#onAnswer(report);
      else onReport(report);
    });
    this.ended = new Promise((resolve) => {
      this.#process.once('exit', (code, signal) => {
        this.#rejectPendingCalls();
        resolve();
        if (!this.#isKilled) onEnd(signal === null ? `with code ${code}` : `on signal ${signal}`);
      });
    });
    this.send({ kind: 'begin', setup, faults });
  }

  send(message: RunnerMessage): void {
    // Ignore a failure to send the IPC message, because the child process may have just died.
    if (this.#process.connected) this.#process.send(message, () => {});
  }

  call(method: CalledMethod, args: readonly unknown[]): Promise<unknown> {
    this.#lastCall += 1;
    const id = this.#lastCall;
    return new Promise((resolve, reject) => {
      this.#calls.set(id, { resolve, reject });
      this.send({ kind: 'call', id, method, args });
    });
  }

  get isPaused(): boolean {
    return this.#pauses.held;
  }

  /** Pauses the process until the returned function is called and no other pause is active. */
  pause(): () => void {
    if (!this.#pauses.held) this.#process.kill('SIGSTOP');
    return this.#pauses.take();
  }

  /**
   * Kills the process with SIGKILL.
   *
   * @param ready - If given, the process is paused with its sockets open until this promise resolves, and
   *   killed then. On Windows it runs until then, which only makes the crash a moment later.
   */
  kill(ready?: Promise<void>): void {
    if (this.#isKilled) return;
    this.#isKilled = true;
    this.status = null;
    this.#rejectPendingCalls();
    if (ready === undefined) this.#process.kill('SIGKILL');
    else {
      if (canPauseProcesses()) this.#process.kill('SIGSTOP');
      void ready.then(() => this.#process.kill('SIGKILL'));
    }
  }

  #onAnswer({ id, outcome }: Extract<ReplicaMessage, { kind: 'answer' }>): void {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    if ('error' in outcome) call?.reject(deserializeError(outcome.error));
    else call?.resolve(outcome.result);
  }

  #rejectPendingCalls(): void {
    for (const { reject } of this.#calls.values()) {
      reject(new OutcomeUnknown(`the connection to ${this.#name} broke: its process died`));
    }
    this.#calls.clear();
  }
}
