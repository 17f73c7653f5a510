import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize } from 'node:v8';
import type { NodeStatus } from 'kontiki';
import { callChild } from '../../bench/support/ipc.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';

/** The status of a replica, with the index that its database had when the process started. */
export type ReplicaStatus = NodeStatus & { readonly storedIndex: number };

const SECTOR_BYTES = 4096;
const WAL_HEADER_BYTES = 32;

/** Three processes of `crash-replica.mjs`. */
export class CrashCluster {
  readonly ids = ['n1', 'n2', 'n3'];
  readonly root: string;
  readonly members: readonly { readonly id: string; readonly address: string }[];
  readonly #snapshotEntries: number;
  readonly #children = new Map<string, ChildProcess>();

  private constructor(root: string, ports: readonly number[], snapshotEntries: number) {
    this.root = root;
    this.members = this.ids.map((id, position) => ({ id, address: `127.0.0.1:${ports[position]}` }));
    this.#snapshotEntries = snapshotEntries;
  }

  static async create(root: string, snapshotEntries: number): Promise<CrashCluster> {
    return new CrashCluster(root, await freePorts(3), snapshotEntries);
  }

  spawn(id: string): void {
    const settings = { id, members: this.members, root: this.root, snapshotEntries: this.#snapshotEntries };
    const program = fileURLToPath(new URL('./crash-replica.mjs', import.meta.url));
    this.#children.set(id, fork(program, [JSON.stringify(settings)], { execArgv: [] }));
  }

  /** Makes one request of a replica, which must have no other in progress. */
  async call<T>(id: string, kind: string, argument?: unknown): Promise<T> {
    const child = this.#children.get(id);
    if (!child?.connected) throw new Error(`${id} is not running`);
    const request = { kind, argument };
    const { value, error } = await callChild<typeof request, { value: T; error?: string }>(child, request);
    if (error !== undefined) throw new Error(`the ${kind} request to ${id} failed: ${error}`);
    return value;
  }

  status(id: string): Promise<ReplicaStatus> {
    return this.call(id, 'status');
  }

  /** @throws Error if the process had ended by itself. */
  async kill(id: string): Promise<void> {
    const child = this.#children.get(id);
    this.#children.delete(id);
    if (!child?.kill('SIGKILL')) throw new Error(`${id} had stopped before it was killed`);
    await once(child, 'exit');
  }

  async stop(): Promise<void> {
    await Promise.allSettled([...this.#children.keys()].map((id) => this.kill(id)));
  }

  /**
   * Returns a killed replica's database to its durable image, as a power cut could. The Raft log keeps all its
   * writes.
   *
   * @param keepsSector - Decides for each sector of the WAL whether its unsynced content survives.
   */
  discardUnsynced(id: string, keepsSector: () => boolean): void {
    const directory = join(this.root, 'sqlite', id);
    const walPath = join(directory, 'state.db-wal');
    const image = deserialize(readFileSync(join(this.root, `${id}.image`))) as Record<
      'database' | 'wal',
      Buffer
    >;
    const unsynced = existsSync(walPath) ? readFileSync(walPath) : Buffer.alloc(0);
    const wal = Buffer.alloc(Math.max(image.wal.length, unsynced.length));
    image.wal.copy(wal);
    // A WAL with another header was begun after a checkpoint or restore, and does not belong to the image.
    const isSameWal = wal.subarray(0, WAL_HEADER_BYTES).equals(unsynced.subarray(0, WAL_HEADER_BYTES));
    for (let offset = 0; isSameWal && offset < unsynced.length; offset += SECTOR_BYTES)
      if (keepsSector()) unsynced.copy(wal, offset, offset, offset + SECTOR_BYTES);
    rmSync(directory, { recursive: true });
    mkdirSync(directory);
    writeFileSync(join(directory, 'state.db'), image.database);
    writeFileSync(walPath, wal);
  }
}
