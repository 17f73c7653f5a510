import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type Deployment, PATIENTLY } from './deployment.ts';

const PAUSE_MS = 500;
const READERS = 16;
const WRITES_PER_STEP = 30;

/** An acknowledged write. Each name is written once, except that of a visit, whose count rises. */
export interface Write {
  readonly kind: 'orders' | 'flags' | 'visits';
  readonly by: string;
  readonly name: string;
  readonly answer: { readonly visits?: number; readonly revision?: number };
}

/** Writes rows, keys and counters under a lock through the template's routes, with one caller for each instance. */
export class Load {
  readonly acknowledged: Write[] = [];
  readonly failures: string[] = [];
  readonly #deployment: Deployment;
  readonly #callers: Promise<void>[];
  #isStopped = false;

  constructor(deployment: Deployment, ids: readonly string[]) {
    this.#deployment = deployment;
    this.#callers = ids.map((id) => this.#call(id));
  }

  /** Waits until each of these instances has acknowledged further writes of every kind. */
  async progress(ids: readonly string[]): Promise<void> {
    const from = this.acknowledged.length;
    const isBehind = (id: string): boolean => {
      const writes = this.acknowledged.slice(from).filter(({ by }) => by === id);
      return writes.length < WRITES_PER_STEP || new Set(writes.map(({ kind }) => kind)).size < 3;
    };
    await expect.poll(() => ids.filter(isBehind), PATIENTLY).toEqual([]);
  }

  /** Returns the orders and flags that an instance does not find. The flags come from its mirror. */
  async missingOn(id: string, writes: readonly Write[]): Promise<Write[]> {
    const flags = JSON.parse((await this.#deployment.request(id, 'GET', '/flags')).text);
    const missing = writes.filter(
      ({ kind, name }) => kind === 'flags' && flags[`flags/${name}`]?.item !== name,
    );
    const orders = writes.filter(({ kind }) => kind === 'orders').values();
    const read = async (): Promise<void> => {
      for (const write of orders) {
        const { status, text } = await this.#deployment.request(id, 'GET', `/orders/${write.name}`);
        expect([200, 404], text).toContain(status);
        if (JSON.parse(text).item !== write.name) missing.push(write);
      }
    };
    await Promise.all(Array.from({ length: READERS }, read));
    return missing;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
  }

  async #call(id: string): Promise<void> {
    for (let round = 0; !this.#isStopped; round += 1) {
      await this.#write(id, 'orders', `${id}-${round}`);
      await this.#write(id, 'flags', `${id}-${round}`);
      await this.#write(id, 'visits', id);
      await sleep(PAUSE_MS);
    }
  }

  async #write(by: string, kind: Write['kind'], name: string): Promise<void> {
    const method = kind === 'visits' ? 'POST' : 'PUT';
    const { status, text } = await this.#deployment.request(by, method, `/${kind}/${name}`, { item: name });
    if (status === 200) this.acknowledged.push({ kind, by, name, answer: JSON.parse(text) });
    else if (status !== 0) this.failures.push(`${by} ${kind}: ${text}`);
  }
}
