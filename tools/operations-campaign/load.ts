import { setTimeout as sleep } from 'node:timers/promises';
import type { Project } from './project.ts';

const WRITERS = 8;
const READERS = 32;

/**
 * Writers that increment counters through the HTTP ports of the running servers. Each write has a counter of its
 * own, so that a write with an unknown outcome cannot hide a lost one.
 */
export class Load {
  /** The counters whose write was acknowledged, in the order of the acknowledgements. */
  readonly acknowledged: string[] = [];
  /** The number of writes that were sent. The others failed, or went to a server that was starting or stopping. */
  sent = 0;
  readonly #writers: Promise<void>[];
  readonly #stopped = new AbortController();

  constructor(project: Project, pauseMs: number) {
    this.#writers = Array.from({ length: WRITERS }, () => this.#write(project, pauseMs));
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#writers);
  }

  async #write(project: Project, pauseMs: number): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      const { running } = project;
      const name = `write-${this.sent}`;
      const id = running[this.sent % running.length];
      if (id !== undefined) {
        this.sent += 1;
        try {
          const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(5000)]);
          const response = await fetch(`${project.urlOf(id)}/${name}`, { method: 'POST', signal });
          if (response.ok) this.acknowledged.push(name);
          await response.text();
        } catch {
          // The write was not acknowledged, so the cluster owes it nothing.
        }
      }
      await sleep(pauseMs);
    }
  }
}

/** Throws unless each of the counters has the value `expected`, as read through the running servers in turn. */
export async function expectWrites(project: Project, names: readonly string[], expected = 1): Promise<void> {
  const urls = project.running.map((id) => project.urlOf(id));
  const queue = names.entries();
  const read = async (): Promise<void> => {
    for (const [at, name] of queue) {
      const value = await (await fetch(`${urls[at % urls.length]}/${name}`)).text();
      if (value !== `${expected}\n`) throw new Error(`expected ${name} to be ${expected}, found ${value}`);
    }
  };
  await Promise.all(Array.from({ length: READERS }, read));
}
