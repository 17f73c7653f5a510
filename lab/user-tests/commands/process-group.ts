import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Sandbox } from '../../worlds/world/processes/sandbox.ts';
import { hasOtherProcesses } from './group-members.ts';
import { printableLines } from './printable-lines.ts';

/**
 * The script of a group's first process. It runs the command, reports its exit code, and then stays until it is killed.
 * While it lives, the system cannot give the group's id to other processes, so a signal never reaches a stranger. It first
 * waits for a line, which follows its registration with the guardian, so that a killed runner cannot leave a command behind.
 */
const ANCHOR = `read line || exit
exec 2>&1
trap : TERM
/bin/sh -c "$1" </dev/null 3>&-
code=$?
trap '' TERM PIPE
echo $code >&3
exec >/dev/null 2>&1
read line
kill -KILL 0`;

const TAIL_CHARACTERS = 8000;
const TAIL_LINES = 30;
/** The whole stacks of an error and its causes would push its message out of the tail. */
const FRAMES_SHOWN = 2;
/** A process that has left the group, such as a daemon, can keep the output open for ever. */
const OUTPUT_TIMEOUT_MS = 5000;
const POLL_INTERVAL_MS = 50;
const KILLED = 137;

const isFrame = (line: string): boolean => /^\s+at .*[^{]$/.test(line);

interface GroupOptions {
  readonly command: string;
  readonly env: NodeJS.ProcessEnv;
  readonly logFile: string;
}

/** A shell command and all processes that it starts. */
export class ProcessGroup {
  /** Resolves with the command's exit code. Its children may still be running. */
  readonly exited: Promise<number>;
  /** Resolves once no process can write output any more. */
  readonly #silent: Promise<void>;
  readonly #anchor: ChildProcess;
  #tail = '';

  constructor(sandbox: Sandbox, { command, env, logFile }: GroupOptions) {
    const anchor = spawn('/bin/sh', ['-c', ANCHOR, 'kontiki-run', command], {
      env,
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore', 'pipe'],
    });
    this.#anchor = anchor;
    if (anchor.pid !== undefined) sandbox.guardian.watchGroup(anchor.pid);
    // A write fails only if the anchor has gone, which `exited` reports.
    anchor.stdin?.on('error', () => {}).write('\n');
    anchor.on('error', (error) => sandbox.fail(error));
    anchor.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#tail = (this.#tail + text).slice(-TAIL_CHARACTERS);
      try {
        appendFileSync(logFile, text);
      } catch (error) {
        sandbox.fail(error);
      }
    });
    this.#silent = new Promise((resolve) => anchor.stdout?.once('close', resolve));
    this.exited = new Promise((resolve) => {
      anchor.stdio?.[3]
        ?.once('data', (code) => resolve(Number(String(code))))
        .once('close', () => resolve(KILLED));
    });
  }

  /** The end of the output, without the characters that could control a terminal. */
  get lastLines(): string[] {
    return printableLines(this.#tail)
      .filter(
        (_line, at, lines) => at < FRAMES_SHOWN || !lines.slice(at - FRAMES_SHOWN, at + 1).every(isFrame),
      )
      .slice(-TAIL_LINES);
  }

  signal(signal: NodeJS.Signals): void {
    const { pid, exitCode, signalCode } = this.#anchor;
    if (pid === undefined || exitCode !== null || signalCode !== null) return;
    try {
      process.kill(-pid, signal);
    } catch {
      // Some systems refuse a signal to a group whose processes have all just ended.
    }
  }

  /** Resolves once the command and all its processes have ended. The end of the output is no proof, because it can be redirected. */
  async ended(): Promise<void> {
    const { pid } = this.#anchor;
    await this.#silent;
    while (pid !== undefined && hasOtherProcesses(pid)) await sleep(POLL_INTERVAL_MS, null, { ref: false });
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL');
    const timeout = new AbortController();
    await Promise.race([this.ended(), sleep(OUTPUT_TIMEOUT_MS, null, timeout)]);
    timeout.abort();
    for (const pipe of this.#anchor.stdio ?? []) pipe?.destroy();
  }
}
