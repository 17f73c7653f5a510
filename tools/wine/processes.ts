/** Starts the processes of the platform check's clusters, and calls functions in them. */

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export const IDS = ['a', 'b', 'c'];
/** Wine is slow, and this check is not about timing. */
export const RAFT = { electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 6_000 };
const CALL_WITHIN_MS = 120_000;

interface ChildSettings {
  readonly id: string;
  readonly directory: string;
  readonly members: readonly { readonly id: string; readonly address: string }[];
}

type Calls = Record<string, (...args: never[]) => unknown>;
type Reply = { readonly value: unknown } | { readonly error: string };

/** A process that answers one call at a time. */
export class Child<Own extends Calls> {
  readonly id: string;
  readonly exited: Promise<unknown[]>;
  readonly #child: ChildProcess;

  constructor(program: string, settings: ChildSettings) {
    this.id = settings.id;
    this.#child = fork(new URL(program, import.meta.url), [JSON.stringify(settings)]);
    this.exited = once(this.#child, 'exit');
  }

  async ask<Name extends keyof Own & string>(
    name: Name,
    ...args: Parameters<Own[Name]>
  ): Promise<Awaited<ReturnType<Own[Name]>>> {
    this.#child.send([name, ...args]);
    const reply = await Promise.race([
      once(this.#child, 'message').then(([message]) => message as Reply),
      this.exited.then((): Reply => ({ error: 'the process exited' })),
      sleep<Reply>(CALL_WITHIN_MS, { error: `no answer within ${CALL_WITHIN_MS} ms` }),
    ]);
    if ('error' in reply) throw new Error(`${this.id}, ${name}: ${reply.error}`);
    return reply.value as never;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.exited;
  }
}

export const childSettings = (): ChildSettings => JSON.parse(process.argv[2] ?? '');

/** Answers the parent's calls. If `calls` rejects, each call reports that error. */
export function answerCalls(calls: Promise<Calls>): void {
  calls.catch(() => {});
  process.on('disconnect', () => process.exit());
  process.on('message', ([name, ...args]: [string, ...never[]]) => {
    calls
      .then((own) => own[name]?.(...args))
      .then(
        (value) => process.send?.({ value }),
        (error: unknown) => process.send?.({ error: String(error) }),
      );
  });
}

/** Waits until one of the processes leads. For a while they may still name a leader that was killed. */
export async function leaderOf<One extends { readonly id: string; ask(name: 'leader'): Promise<unknown> }>(
  children: readonly One[],
): Promise<One> {
  for (let attempt = 0; attempt < 600; attempt += 1) {
    for (const child of children) if ((await child.ask('leader')) === child.id) return child;
    await sleep(100);
  }
  throw new Error('no leader was elected');
}

export async function freeAddresses(): Promise<ChildSettings['members']> {
  const listeners = IDS.map((id) => ({ id, server: createServer().listen(0, '127.0.0.1') }));
  await Promise.all(listeners.map(({ server }) => once(server, 'listening')));
  const members = listeners.map(({ id, server }) => ({
    id,
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
  }));
  await Promise.all(listeners.map(({ server }) => once(server.close(), 'close')));
  return members;
}
