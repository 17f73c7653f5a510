import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { vi } from 'vitest';

/** A definition that stores any value. The query `version` tells the evaluations of a module apart. */
export const boxMachine = (version = 1) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { box: cell<{ content?: unknown }>({ content: 0 }) },
    commands: { put: (db, content: unknown) => void db.box.set({ content }) },
    queries: {
      content: (db) => db.box.get().content,
      version: () => version,
      text: (_db, [length]: number[]) => 'x'.repeat(length),
      /** Returns what a table cannot store, once the box is not empty. */
      odd: (db, kind: 'map' | 'date') =>
        db.box.get().content && { odd: kind === 'map' ? new Map() : new Date(Number.NaN) },
      matching(db, expected: unknown) {
        if (db.box.get().content !== expected) throw new CommandRefused('it does not match');
        return expected;
      },
    },
  });

export function recordingLogger() {
  const lines: string[] = [];
  const write = (first: unknown, text?: string) => void lines.push(text ?? String(first));
  return { lines, logger: { info() {}, warn: write, error: write } };
}

const DONE = { done: true, value: undefined } as const;

/** A query whose watch the test drives. `emit` and `fail` resolve once the stream has handled the result. */
export function fakeQuery() {
  let pending: { resolve(next: IteratorResult<unknown>): void; reject(error: unknown): void } | undefined;
  let isEnded = false;
  const watch = {
    next: vi.fn(
      () =>
        new Promise((resolve, reject) => {
          pending = { resolve, reject };
          if (isEnded) resolve(DONE);
        }),
    ),
    return: vi.fn(async () => {
      isEnded = true;
      pending?.resolve(DONE);
    }),
  };
  async function settle(action: () => void): Promise<void> {
    await microtasks();
    action();
    await microtasks();
  }
  return {
    query: { watch: vi.fn(() => watch) },
    watch,
    emit: (value: unknown) => settle(() => pending?.resolve({ done: false, value })),
    fail: (error: unknown) => settle(() => pending?.reject(error)),
  };
}

async function microtasks(): Promise<void> {
  for (let count = 0; count < 20; count += 1) await null;
}

export const withoutTimes = (text: string): string => text.replace(/^:\d+\n/gm, '');

/** Returns the function that reads the next chunk of a response as text without times, which is undefined at the end. */
export function readerOf(response: Response) {
  const reader = response.body.getReader();
  const next = async () => {
    const { value } = await reader.read();
    return value && withoutTimes(Buffer.from(value).toString());
  };
  return Object.assign(next, { cancel: () => reader.cancel() });
}
