import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';

/** A frozen server never answers, and nginx would wait for it for 60 s. */
const TIMEOUT_MS = 2000;

export interface Write {
  readonly total: number;
  readonly acknowledgedAt: number;
}

/** Adds 1 to the guide's counter again and again, until it is paused or the test ends. */
export class Writer {
  readonly acknowledged: Write[] = [];
  attempts = 0;
  readonly #url: string;
  #isPaused = true;
  #running = Promise.resolve();

  constructor(url: string) {
    this.#url = url;
    onTestFinished(() => this.pause());
  }

  /** The highest total that has been acknowledged. */
  get total(): number {
    return this.acknowledged.at(-1)?.total ?? 0;
  }

  resume(): void {
    this.#isPaused = false;
    this.#running = this.#run();
  }

  pause(): Promise<void> {
    this.#isPaused = true;
    return this.#running;
  }

  post(amount: number): Promise<Response> {
    return fetch(`${this.#url}total`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: String(amount),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
  }

  /** Returns the new total, or null if the outcome is unknown. */
  async add(amount: number): Promise<number | null> {
    try {
      const response = await this.post(amount);
      const text = await response.text();
      return response.ok ? Number(text) : null;
    } catch {
      return null;
    }
  }

  async #run(): Promise<void> {
    for (; !this.#isPaused; await sleep(200)) {
      this.attempts += 1;
      const total = await this.add(1);
      if (total !== null) this.acknowledged.push({ total, acknowledgedAt: Date.now() });
    }
  }
}
