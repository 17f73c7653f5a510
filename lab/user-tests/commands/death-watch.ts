import { existsSync, readFileSync, rmSync } from 'node:fs';
import { StateMachineFailed } from '../../../src/common/errors.ts';
import type { AgentReport } from './agent-connection.ts';
import type { Death } from './protocol.ts';

const PROGRAMMING_ERROR = /^(Type|Reference|Assertion)Error:/;

/** Decides whether one start of a command has died of an uncaught error that no fault excuses. */
export class DeathWatch {
  readonly #file: string;
  /** The groups whose replica has stopped because of a fault, and has not opened again. */
  readonly #stopped = new Set<string>();
  /** The process of the member. Null until it opens a replica. */
  #pid: number | null = null;
  #hadDiskFault = false;
  #hasApplied = false;
  #hasClosed = false;

  constructor(file: string) {
    this.#file = file;
    rmSync(file, { force: true });
  }

  observe(report: AgentReport): void {
    if (report.kind === 'greeting') this.#pid = report.pid;
    else if (report.kind === 'effect') this.#hadDiskFault = true;
    if (report.kind !== 'seen') return;
    const { group, observation } = report;
    if (observation.kind === 'applied') this.#hasApplied = true;
    else if (observation.kind === 'opened') this.#stopped.delete(group);
    else if (observation.kind === 'stopped') {
      if (observation.error === null) this.#hasClosed = true;
      // A state machine that throws on a sound disk has a bug of its own.
      else if (this.#hadDiskFault || observation.error.name !== StateMachineFailed.name)
        this.#stopped.add(group);
    }
  }

  /** Whether SIGTERM excuses a death. A closing member rejects calls, but a programming error has another cause. */
  isExcusedByClosing({ headline }: Death): boolean {
    return this.#hasClosed || !PROGRAMMING_ERROR.test(headline);
  }

  /** A member that a fault has stopped, or has kept from opening, is meant to exit and to be restarted by its supervisor. */
  findDeath(): Death | null {
    if (this.#stopped.size > 0 || (this.#hadDiskFault && !this.#hasApplied) || !existsSync(this.#file))
      return null;
    // A kill can cut the last line short.
    const lines = readFileSync(this.#file, 'utf8').split('\n').slice(0, -1);
    const deaths = lines.map((line): Death => JSON.parse(line));
    // The program may have expected the death of another process that it started.
    return deaths.findLast(({ pid }) => pid === (this.#pid ?? pid)) ?? null;
  }
}
