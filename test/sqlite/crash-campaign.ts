import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Client, connect } from 'kontiki/client';
import { restoreBackup } from 'kontiki/storage';
import { expect, onTestFinished } from 'vitest';
import { eventually } from '../examples/kv-cluster.ts';
import { seeded } from '../raft/seeded.ts';
import { temporaryFolder } from '../support/folders.ts';
import { CrashCluster } from './crash-cluster.ts';

interface Note {
  readonly id: number;
  readonly token: string;
}

/** A command that was applied in a session, and what is needed to repeat it. */
interface Repeatable {
  readonly command: string;
  readonly resume: unknown;
  readonly result: number;
}

const WAIT_MS = 120_000;
const NOTES = 'SELECT * FROM notes ORDER BY id';

/**
 * Kills SQLite replicas under load, and then restores a backup while their database files stay in place.
 *
 * @returns a summary of what was exercised.
 */
export async function runCrashCampaign({ kills, seed }: { kills: number; seed: number }): Promise<string> {
  const cluster = await CrashCluster.create(temporaryFolder(), 200);
  onTestFinished(() => cluster.stop());
  for (const id of cluster.ids) cluster.spawn(id);
  const writers = new Writers(cluster, 'first');
  const counts = await killRepeatedly(cluster, writers, kills, seed);
  await writers.stop();
  const notes = await agreedNotes(cluster);
  expect(notes).toEqual(writers.notes());
  await restoreOverOldDatabases(cluster, notes);
  const summary = Object.entries(counts).map(([name, count]) => `${count} ${name}`);
  return `seed ${seed}: ${notes.length} rows, ${summary.join(', ')}`;
}

/** The rounds take turns in what is killed, when, and what the database loses. */
async function killRepeatedly(
  cluster: CrashCluster,
  writers: Writers,
  kills: number,
  seed: number,
): Promise<Record<string, number>> {
  const { integer } = seeded(seed);
  const counts = {
    kills: 0,
    'of a leader': 0,
    'after a compaction': 0,
    'during a start': 0,
    'with lost commits': 0,
  };
  for (let round = 0; counts.kills < kills; round += 1) {
    await writers.progress();
    const victim = cluster.ids[integer(0, 3)] as string;
    // With all replicas down, the session table can come only from the disks.
    const victims = round % 4 === 0 ? cluster.ids : [victim];
    const first = await proposeInSession(cluster, victim, `session ${round}`, writers);
    const isAfterCompaction = round % 3 === 0;
    await (isAfterCompaction ? cluster.call(victim, 'compaction') : setTimeout(integer(0, 300)));
    const before = await Promise.all(victims.map((id) => cluster.status(id)));
    await Promise.all(victims.map((id) => cluster.kill(id)));
    const keptPercent = [0, 90, null, 0, null][round % 5] ?? null;
    for (const id of victims) {
      if (keptPercent !== null) cluster.discardUnsynced(id, () => integer(0, 100) < keptPercent);
      cluster.spawn(id);
    }
    if (round % 7 === 1) {
      await setTimeout(integer(100, 800));
      await cluster.kill(victim);
      cluster.spawn(victim);
      counts.kills += 1;
      counts['during a start'] += 1;
    }
    for (const { id, role, appliedIndex, floorIndex, snapshot } of before) {
      const { storedIndex } = await cluster.status(id);
      // A replica that is restoring the leader's snapshot is behind its log's start for a good reason.
      if (appliedIndex >= (snapshot?.index ?? 0))
        expect(storedIndex, `${id} was synced before its log was compacted`).toBeGreaterThanOrEqual(
          floorIndex,
        );
      counts.kills += 1;
      counts['of a leader'] += Number(role === 'leader');
      counts['after a compaction'] += Number(isAfterCompaction && id === victim);
      counts['with lost commits'] += Number(keptPercent !== null && storedIndex < appliedIndex);
    }
    const again = await cluster.call<Repeatable>(victim, 'session', first);
    expect(again.result, 'the result of a retry after the restart').toBe(first.result);
  }
  return counts;
}

async function proposeInSession(
  cluster: CrashCluster,
  id: string,
  command: string,
  writers: Writers,
): Promise<Repeatable> {
  const first = await cluster.call<Repeatable>(id, 'session', { command });
  writers.acknowledged.push({ id: first.result, token: command });
  return first;
}

/** The old databases are far ahead of the backup, so a replica that trusted their index would skip new writes. */
async function restoreOverOldDatabases(cluster: CrashCluster, backedUp: readonly Note[]): Promise<void> {
  const backup = join(cluster.root, 'backup');
  await cluster.call('n1', 'backup', backup);
  await writeSome(cluster, 'after the backup', 3);
  await cluster.stop();
  const out = join(cluster.root, 'raft');
  rmSync(out, { recursive: true });
  await restoreBackup({ backup, out, members: cluster.members });
  for (const id of cluster.ids) cluster.spawn(id);
  expect(await agreedNotes(cluster)).toEqual(backedUp);
  const later = await writeSome(cluster, 'after the restore', 1);
  expect(await agreedNotes(cluster)).toEqual([...backedUp, ...later]);
}

async function writeSome(cluster: CrashCluster, name: string, rounds: number): Promise<Note[]> {
  const writers = new Writers(cluster, name);
  for (let round = 0; round < rounds; round += 1) await writers.progress();
  await writers.stop();
  return writers.notes();
}

/** Returns the rows, after checking that all replicas have the same rows and digest, in intact files. */
async function agreedNotes(cluster: CrashCluster): Promise<Note[]> {
  const [first, ...others] = await Promise.all(
    cluster.ids.map(async (id) => ({
      digest: await cluster.call<string>(id, 'digest'),
      notes: await cluster.call<Note[]>(id, 'read', NOTES),
      integrity: await cluster.call(id, 'read', 'SELECT * FROM pragma_integrity_check'),
      divergence: (await cluster.status(id)).consistency.divergence,
    })),
  );
  expect(first).toMatchObject({ integrity: [{ integrity_check: 'ok' }], divergence: null });
  for (const other of others) expect(other).toEqual(first);
  return first?.notes ?? [];
}

/** Clients that insert rows without pause. They retry until each command is acknowledged. */
class Writers {
  readonly acknowledged: Note[] = [];
  readonly #clients: Client<string, number, never, never>[];
  readonly #done: Promise<unknown>;
  #isStopping = false;
  #failure: unknown = null;

  constructor({ members }: CrashCluster, name: string) {
    this.#clients = [0, 1].map(() => connect({ members, requestTimeoutMs: WAIT_MS }));
    onTestFinished(() => this.#close());
    const callers = this.#clients.flatMap((client) => [client, client]);
    this.#done = Promise.all(callers.map((client, number) => this.#write(client, `${name} ${number}`)));
  }

  /** The rows that the table must have, in their order. */
  notes(): Note[] {
    return this.acknowledged.toSorted((a, b) => a.id - b.id);
  }

  async progress(): Promise<void> {
    const target = this.acknowledged.length + 30;
    await eventually('writes are acknowledged', WAIT_MS, async () => {
      if (this.#failure !== null) throw this.#failure;
      return this.acknowledged.length >= target || null;
    });
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done;
    await this.#close();
    if (this.#failure !== null) throw this.#failure;
  }

  async #write(client: Client<string, number, never, never>, prefix: string): Promise<void> {
    try {
      for (let count = 0; !this.#isStopping; count += 1) {
        const token = `${prefix} ${count}`;
        this.acknowledged.push({ id: await client.propose(token), token });
      }
    } catch (error) {
      this.#failure ??= error;
    }
  }

  async #close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}
