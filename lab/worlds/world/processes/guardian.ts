import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { programUrl } from '../../../../src/platform/system/node-bundle.ts';

/**
 * Starts a watchdog that removes a run's child processes and directory if this process dies, even by SIGKILL.
 */
export class Guardian {
  readonly #process: ChildProcess;

  /** @param directory - The directory to remove if this process dies before it has cleaned up. */
  constructor(directory: string) {
    const program = fileURLToPath(programUrl(new URL('./guardian-program.js', import.meta.url)));
    // Detach the watchdog into its own session, so that it survives a Ctrl-C at the terminal.
    this.#process = spawn(process.execPath, [program, directory], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    this.#process.unref();
    // The watchdog detects this process's death when its stdin pipe closes. Unref the pipe, so that it does
    // not keep this process alive.
    (this.#process.stdin as Socket | null)?.unref();
  }

  watch(pid: number): void {
    this.#process.stdin?.write(`${pid}\n`);
  }

  /** Registers the process group whose first process has this id. */
  watchGroup(pid: number): void {
    this.watch(-pid);
  }

  /**
   * Registers a network proxy, by its API URL, for the watchdog to delete if this process dies. The proxy
   * server (Toxiproxy) may be shared, and so outlive the run.
   */
  watchProxy(url: string): void {
    this.#process.stdin?.write(`${url}\n`);
  }

  /**
   * Stops the watchdog process that would have cleaned up if this process had died. Call it after this
   * process has cleaned up by itself.
   */
  dismiss(): void {
    this.#process.stdin?.end('done\n');
  }
}
