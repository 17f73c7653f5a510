import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replicaDirectory } from '../../../lab/index.ts';
import {
  CommandRefused,
  hooks,
  type Persistence,
  type RestoreMeta,
  type StateCommit,
  type StateMachineHooks,
  type StatePosition,
  type StoredState,
} from '../../../src/index.ts';
import { textOf } from '../../support/chunks.ts';

export interface Content {
  counts: Record<string, number>;
  position: StatePosition | null;
  records: Record<string, string>;
}

const empty = (): Content => ({ counts: {}, position: null, records: {} });

/** A correct persistent state machine, which replaces one JSON file at every commit. The tests add mistakes to it. */
export class FileCounters implements Persistence {
  readonly directory = replicaDirectory();
  readonly [hooks]: StateMachineHooks = { persistence: this };
  content = empty();

  apply(name: string): number | Promise<number> {
    if (name === '') throw new CommandRefused('a counter needs a name');
    const count = (this.content.counts[name] ?? 0) + 1;
    this.content.counts[name] = count;
    return count;
  }

  query(): unknown {
    return { ...this.content.counts };
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(JSON.stringify(this.content.counts))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    this.content = { ...empty(), counts: await countsOf(chunks) };
    await this.commit(meta as StateCommit);
  }

  async open(): Promise<StoredState | null> {
    this.content = await this.load();
    const { position, records } = this.content;
    return (
      position && {
        position,
        records: Object.entries(records).map(([key, hex]) => [key, Buffer.from(hex, 'hex')]),
      }
    );
  }

  async commit({ position, records }: StateCommit): Promise<void> {
    this.content.position = { ...position };
    for (const [key, bytes] of records) {
      if (bytes === null) delete this.content.records[key];
      else this.content.records[key] = Buffer.from(bytes).toString('hex');
    }
    await this.save();
  }

  sync(): void | Promise<void> {}

  async discard(): Promise<void> {
    this.content = empty();
    await rm(join(this.directory, 'state'), { force: true });
  }

  close(): void | Promise<void> {}

  load(): Promise<Content> {
    return this.read('state', empty());
  }

  save(): Promise<void> {
    return this.write('state', this.content);
  }

  async read<T>(name: string, missing: T): Promise<T> {
    const text = await readFile(join(this.directory, name), 'utf8').catch(() => null);
    return text === null ? missing : JSON.parse(text);
  }

  async write(name: string, value: unknown): Promise<void> {
    await writeFile(join(this.directory, 'next'), JSON.stringify(value));
    await rename(join(this.directory, 'next'), join(this.directory, name));
  }
}

export async function countsOf(chunks: AsyncIterable<Uint8Array>): Promise<Record<string, number>> {
  return JSON.parse(await textOf(chunks));
}
