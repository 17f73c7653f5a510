// Measures the transfer of a large snapshot. One process writes it and sends it over TCP; another stores and
// restores it.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import type { ParentRequest, Reply } from './processes/snapshot-process.ts';
import { callChild } from './support/ipc.ts';
import { row } from './support/table.ts';

const MIB = 1024 * 1024;

/**
 * Runs the `snapshot` benchmark. It writes twice the snapshot's size under `scratch`, and removes the data
 * afterwards.
 */
export async function benchSnapshot(scratch: string, mebibytes: number): Promise<void> {
  await mkdir(scratch, { recursive: true });
  const directory = await mkdtemp(join(scratch, 'snapshot-'));
  console.log(`\nA snapshot of ${mebibytes} MiB, from one process to another over TCP`);
  const [leader, learner] = [new ReplicaProcess(), new ReplicaProcess()];
  try {
    const [leaderPort, learnerPort] = await freePorts(2);
    const stateBytes = mebibytes * MIB;
    const seed = { id: 'n1', address: `127.0.0.1:${leaderPort}` };
    await leader.open({ ...seed, directory: join(directory, 'n1'), stateBytes, seed: null });
    await learner.open({
      id: 'n2',
      address: `127.0.0.1:${learnerPort}`,
      directory: join(directory, 'n2'),
      stateBytes,
      seed,
    });

    const writtenMs = await leader.run({ kind: 'snapshot' });
    row('written', rate(mebibytes, writtenMs));
    const restored = learner.run({ kind: 'restored' });
    const admitted = leader.run({ kind: 'admit', id: 'n2' });
    // Wait for the restore, but fail at once if the membership change fails.
    await Promise.race([restored, admitted.then(() => restored)]);
    row('transferred and restored', rate(mebibytes, await restored));
    await admitted;

    for (const [name, replica] of [
      ['leader', leader],
      ['learner', learner],
    ] as const) {
      const { idle, peak } = await replica.memory();
      row(
        `memory of the ${name}`,
        `idle ${Math.round(idle / MIB)} MiB`,
        `peak ${Math.round(peak / MIB)} MiB`,
        `${Math.round((peak - idle) / MIB)} MiB above idle`,
      );
    }
    await Promise.all([leader.close(), learner.close()]);
  } finally {
    leader.kill();
    learner.kill();
    await rm(directory, { recursive: true, force: true });
  }
}

class ReplicaProcess {
  readonly #child = fork(fileURLToPath(new URL('./processes/snapshot-process.js', import.meta.url)));
  #idleBytes = 0;

  async open(request: Omit<Extract<ParentRequest, { kind: 'open' }>, 'kind'>): Promise<void> {
    await this.run({ kind: 'open', ...request });
    const memory = await callChild<ParentRequest, Reply>(this.#child, { kind: 'memory' });
    if (memory.kind === 'memory') this.#idleBytes = memory.rssBytes;
  }

  /** Sends a request and returns how many milliseconds it took, as measured by the child process. */
  async run(request: Exclude<ParentRequest, { kind: 'memory' }>): Promise<number> {
    const reply = await callChild<ParentRequest, Reply>(this.#child, request);
    if (reply.kind !== 'done') throw new Error(`expected a "done" reply to the ${request.kind} request`);
    return reply.ms;
  }

  /** Returns the resident memory in bytes, right after opening (`idle`) and at its peak. */
  async memory(): Promise<{ idle: number; peak: number }> {
    const reply = await callChild<ParentRequest, Reply>(this.#child, { kind: 'memory' });
    if (reply.kind !== 'memory') throw new Error('expected a "memory" reply');
    return { idle: this.#idleBytes, peak: reply.peakRssBytes };
  }

  async close(): Promise<void> {
    const exited = once(this.#child, 'exit');
    await this.run({ kind: 'close' });
    await exited;
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }
}

function rate(mebibytes: number, ms: number): string {
  return `${(ms / 1000).toFixed(2)} s, ${Math.round((mebibytes * MIB) / 1000 / ms).toLocaleString('en')} MB/s`;
}
