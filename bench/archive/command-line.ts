import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const MAIN = fileURLToPath(new URL('../../cli/main.js', import.meta.url));
const PRINT_USAGE = `data:text/javascript,process.on('exit',()=>console.error('usage',JSON.stringify(process.resourceUsage())))`;

export interface Ran {
  readonly out: string;
  readonly seconds: number;
  readonly processorSeconds: number;
  readonly peakMiB: number;
}

/** Runs `kontiki` with the variables that lead to one cluster. */
export class CommandLine {
  readonly #env: NodeJS.ProcessEnv;

  constructor(endpoints: string, secret: string) {
    this.#env = { ...process.env, KONTIKI_ENDPOINTS: endpoints, KONTIKI_SECRET: secret };
  }

  /** The exit code 1 of a preview counts as a success. */
  async run(...args: string[]): Promise<Ran> {
    const beganAt = performance.now();
    const options = { env: this.#env, maxBuffer: 2 ** 29 };
    const { stdout, stderr } = await promisify(execFile)(
      process.execPath,
      ['--import', PRINT_USAGE, MAIN, ...args],
      options,
    ).catch((error) => (error.code === 1 && args[0] === 'undo' ? error : Promise.reject(error)));
    const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(/^usage (.*)$/m.exec(stderr)?.[1] ?? '');
    const seconds = (performance.now() - beganAt) / 1000;
    return {
      out: stdout,
      seconds,
      processorSeconds: (userCPUTime + systemCPUTime) / 1e6,
      peakMiB: maxRSS / 1024,
    };
  }

  /** Resolves once an archive has its first moment, with the function that stops it. */
  async archive(folder: string): Promise<() => Promise<unknown>> {
    const child = spawn(process.execPath, [MAIN, 'archive', folder], {
      env: this.#env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(child, 'exit');
    await new Promise((resolve, reject) => {
      createInterface(child.stdout).on('line', (line) => {
        if (line.includes('The archive follows')) resolve(null);
        if (line.includes('Warning')) console.log(line);
      });
      void exited.then(() => reject(new Error('the archive has ended')));
    });
    return () => {
      child.kill();
      return exited;
    };
  }
}
