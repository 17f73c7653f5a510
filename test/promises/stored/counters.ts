import type { StateMachine } from 'kontiki';

// The state machine whose clusters are recorded in test/fixtures/0.1.0-1.

export interface Add {
  readonly name: string;
  readonly by: number;
}

/** The number of changes shows whether a retried command was applied twice. */
export interface Counted {
  readonly value: number;
  readonly changes: number;
}

export class Counters implements StateMachine<Add, Counted, string, number | null> {
  counters = new Map<string, Counted>();

  apply({ name, by }: Add): Counted {
    const { value, changes } = this.counters.get(name) ?? { value: 0, changes: 0 };
    const next = { value: value + by, changes: changes + 1 };
    this.counters.set(name, next);
    return next;
  }

  query(name: string): number | null {
    return this.counters.get(name)?.value ?? null;
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(JSON.stringify([...this.counters]))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.counters = new Map(JSON.parse(Buffer.concat(parts).toString()) as [string, Counted][]);
  }
}
