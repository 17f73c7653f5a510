// Measures replicas whose state is an SQLite database: restarts, memory, stalls and the rate of inserts.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import type { ParentRequest, Reply } from './processes/disk-state-process.ts';
import { callChild } from './support/ipc.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { sqliteDriverName } from './support/sqlite-driver.ts';
import { measureLocalInserts } from './support/sqlite-rows.ts';
import { row } from './support/table.ts';

/** The number of entries after the snapshot at each restart. */
const TAIL_ENTRIES = 10_000;
const RESTARTS = 5;
const RATE_ROUNDS = 3;

/** Runs the `disk-state` benchmark. It writes up to eight times the state's size under `scratch`. */
export async function benchDiskState(scratch: string, megabytes: number): Promise<void> {
  console.log(`\nAn SQLite state of ${megabytes.toLocaleString('en')} MB, with ${sqliteDriverName}`);
  const bytes = megabytes * 1e6;
  await inScratchDirectory({ scratch, name: 'disk-state', bytesFree: 8 * bytes + 1e9 }, async (directory) => {
    const ports = await freePorts(3);
    const [first, ...others] = ports.map((_, position) => new Replica(directory, ports, position)) as [
      Replica,
      ...Replica[],
    ];
    try {
      await first.start();
      await first.call({ kind: 'fill', bytes });
      await measureRestarts(first);
      await measureSnapshot(first);
      for (const newcomer of others)
        await measureCatchUp(first, newcomer, others.slice(0, others.indexOf(newcomer)));
      await measureInserts(first, join(directory, 'local.db'));
    } finally {
      await Promise.all([first, ...others].map((replica) => replica.kill()));
    }
  });
}

/** A restart is timed from `RaftNode.open` to the first linearizable read, after a `kill -9`. */
async function measureRestarts(replica: Replica): Promise<void> {
  const { ms } = await replica.call({ kind: 'snapshot', callers: 0 });
  row('snapshot and digest, idle', seconds(ms));
  await replica.call({ kind: 'insert', count: TAIL_ENTRIES });
  const restartsMs: number[] = [];
  for (let round = 0; round < RESTARTS; round += 1) {
    await replica.kill();
    restartsMs.push((await replica.start()).ms);
  }
  await replica.kill();
  await rm(join(replica.directory, 'sqlite'), { recursive: true });
  const rebuild = await replica.start();
  const restartMs = median(restartsMs);
  row('restart', seconds(restartMs), `slowest ${seconds(Math.max(...restartsMs))}`);
  row(
    'rebuild',
    seconds(rebuild.ms),
    `${(rebuild.ms / restartMs).toFixed(1)} times a restart`,
    memory(rebuild),
  );
}

async function measureSnapshot(replica: Replica): Promise<void> {
  const taken = await replica.call({ kind: 'snapshot', callers: 64 });
  // The checkpoint that the snapshot has postponed follows the next insert.
  const after = await replica.call({ kind: 'insert', count: 1000 });
  const stallMs = Math.max(taken.stallMs, after.stallMs);
  row('the same under load', seconds(taken.ms), rate(taken.perSecond), stall({ stallMs }), memory(after));
}

async function measureCatchUp(leader: Replica, newcomer: Replica, others: readonly Replica[]): Promise<void> {
  await newcomer.start();
  const admitted = await leader.call({ kind: 'admit', id: newcomer.id });
  const [received, sent] = (await Promise.all(
    [newcomer, leader, ...others].map((replica) => replica.call({ kind: 'settle' })),
  )) as [Reply, Reply];
  row(
    `catch-up of ${newcomer.id}`,
    seconds(admitted.ms),
    stall(received),
    memory(received),
    `leader's ${memory(sent)}`,
  );
}

async function measureInserts(leader: Replica, localPath: string): Promise<void> {
  await leader.call({ kind: 'measure', callers: 64, seconds: 5 });
  const [replicated, local]: [number[], number[]] = [[], []];
  for (let round = 0; round < RATE_ROUNDS; round += 1) {
    replicated.push((await leader.call({ kind: 'measure', callers: 64, seconds: 3 })).perSecond);
    local.push(measureLocalInserts(localPath, 2));
  }
  row('local inserts, FULL', rate(median(local)));
  row(
    '3 replicas, 64 callers',
    rate(median(replicated)),
    `${(median(replicated) / median(local)).toFixed(2)} times local`,
  );
}

class Replica {
  readonly id: string;
  readonly directory: string;
  readonly #open: ParentRequest;
  #child: ChildProcess | null = null;

  constructor(root: string, ports: readonly number[], position: number) {
    const member = (at: number): { id: string; address: string } => ({
      id: `n${at + 1}`,
      address: `127.0.0.1:${ports[at]}`,
    });
    this.id = member(position).id;
    this.directory = join(root, this.id);
    this.#open = { kind: 'open', self: member(position), seed: member(0), directory: this.directory };
  }

  start(): Promise<Reply> {
    this.#child = fork(fileURLToPath(new URL('./processes/disk-state-process.js', import.meta.url)));
    return this.call(this.#open);
  }

  call(request: ParentRequest): Promise<Reply> {
    if (this.#child === null) throw new Error(`${this.id} is not running`);
    return callChild<ParentRequest, Reply>(this.#child, request);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = null;
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(ms < 1000 ? 3 : 1)} s`;
const rate = (perSecond: number): string => `${Math.round(perSecond).toLocaleString('en')}/s`;
const stall = ({ stallMs }: Pick<Reply, 'stallMs'>): string => `longest stall ${Math.round(stallMs)} ms`;
const memory = ({ peakRssBytes }: Reply): string => `peak RSS ${Math.round(peakRssBytes / 1e6)} MB`;
