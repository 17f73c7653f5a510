import { hooks, RaftNode } from 'kontiki';
import { SqlClient, type SqlDatabaseOptions, type SqlMigration } from 'kontiki/sqlite';
import { memoryStorage, type Storage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { SimulatedDevice } from '../../../lab/worlds/world/simulated/disk/device.ts';
import { SimulatedClock } from '../../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import { SqlFiles } from '../../../lab/worlds/world/simulated/service/sql-files.ts';
import { SimulatedThread } from '../../../lab/worlds/world/simulated/service/thread.ts';
import { pluginHook } from '../../../src/node/runtime/plugin.ts';
import { statementsHashOf } from '../../../src/sqlite/migrations/steps/edits.ts';
import { listOf, stepsInFolder } from '../../../src/sqlite/migrations/steps/folder.ts';
import { leaderOf, membersOf } from '../../support/replicas.ts';
import { sleepOn } from '../../support/waiting.ts';
import { type SqlNode, valuesOf } from '../database/sql-cluster.ts';

export type Folder = Record<string, string | Buffer>;
type Release = Folder | SqlMigration[] | undefined;

export const FIRST = 'CREATE TABLE runs (step)';
export const step = (id: string | number) => `INSERT INTO runs VALUES ('${id}');\n`;
export const accepted = (text: string) =>
  `-- kontiki: accept edit ${statementsHashOf(text).slice(0, 8)}\n${text}`;
export const stepsIn = (folder: Folder) =>
  stepsInFolder(Object.keys(folder), (name) => Buffer.from(folder[name]));

/** Members of `sqlDatabase` in virtual time, which apply migrations by themselves as those of a service do. */
export class Deployments {
  ids = ['n1', 'n2', 'n3'];
  /** If true, members start without their plugin, and so use command format 1 as release 0.3.0 does. */
  isEarlierRelease = false;
  options: Partial<SqlDatabaseOptions> = {};
  readonly nodes = new Map<string, SqlNode>();
  readonly messages: string[] = [];
  readonly thread: SimulatedThread;
  readonly disks = new Map<string, { storage: Storage; files: SqlFiles }>();
  readonly devices = new Map<string, SimulatedDevice>();
  readonly network;

  private constructor(simulation: Simulation) {
    const clock = new SimulatedClock({ simulation, name: 'all' });
    this.thread = new SimulatedThread(new SimulatedProcess(simulation, 'all'), 'main', clock);
    this.network = memoryNetwork({ clock: this.thread.clock, latencyMs: 1 });
  }

  static async play(script: (cluster: Deployments) => Promise<unknown>, seed = 1): Promise<void> {
    const simulation = new Simulation({ seed });
    const cluster = new Deployments(simulation);
    let hasEnded = false;
    const outcome = script(cluster).finally(async () => {
      for (const id of cluster.ids) await cluster.wipe(id);
      hasEnded = true;
    });
    outcome.catch(() => {});
    await simulation.run({ when: () => hasEnded });
    await outcome;
  }

  get leader(): SqlNode {
    return leaderOf([...this.nodes.values()]);
  }

  get status() {
    return this.leader.status().versions.migrations;
  }

  /** Restarts these members one at a time, and leaves them the time to apply what they can. */
  async deploy(release: Release, ids = this.ids): Promise<void> {
    const isNew = this.nodes.size === 0;
    for (const id of ids) {
      const node = await this.restart(id, release);
      if (!isNew) await node.ready({ timeoutMs: 60_000 });
    }
    await Promise.all([...this.nodes.values()].map((node) => node.ready({ timeoutMs: 60_000 })));
    await this.sleep(5000);
  }

  /** Sets the size of the disk of a member's database. The first call must precede the member's start. */
  limitDisk(id: string, bytes: number): void {
    const { simulation, random } = this.thread;
    if (!this.devices.has(id)) this.devices.set(id, new SimulatedDevice({ simulation, random, name: id }));
    this.devices.get(id).resize(bytes);
  }

  sleep(ms: number): Promise<void> {
    return sleepOn(this.thread.clock, ms);
  }

  async wipe(id: string): Promise<void> {
    await this.nodes.get(id)?.close();
    this.disks.get(id)?.files.delete();
    this.disks.delete(id);
  }

  async lead(id: string): Promise<void> {
    if (this.leader.id !== id) await this.leader.transferLeadership(id);
    await this.sleep(2000);
  }

  client(node = this.leader): SqlClient {
    return new SqlClient(node, { platform: { clock: this.thread.clock } });
  }

  /** Returns the steps that have run, after checking that all members have the same state. */
  async runs(): Promise<unknown[]> {
    if (this.ids.length > 1)
      expect(await this.leader.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    return (await valuesOf(this.client(), 'SELECT step FROM runs ORDER BY rowid')).flat();
  }

  async restart(id: string, release: Release): Promise<SqlNode> {
    await this.nodes.get(id)?.close();
    const disk = this.disks.get(id) ?? { storage: memoryStorage(), files: new SqlFiles() };
    this.disks.set(id, disk);
    if (this.devices.has(id)) {
      disk.files.storeOn(this.devices.get(id));
      disk.files.checkpointBytes = 64 * 1024;
    }
    const migrations = release === undefined || Array.isArray(release) ? release : listOf(stepsIn(release));
    const stateMachine = disk.files.open(this.thread, { driver, ...this.options, directory: id, migrations });
    if (this.isEarlierRelease) for (const key of [pluginHook, 'tryMigrate']) delete stateMachine[hooks][key];
    const node = await RaftNode.open({
      id,
      stateMachine,
      bootstrap: { members: membersOf(this.ids) },
      storage: disk.storage,
      transport: this.network.transport(id),
      versionActivation: 'automatic',
      platform: {
        clock: this.thread.clock,
        random: this.thread.random.stream(`${id} ${this.thread.clock.now()}`),
      },
    });
    node.on('migration-warning', ({ message }) => this.messages.push(message));
    node.on('activation-failed', ({ error }) => this.messages.push(error.message));
    this.nodes.set(id, node);
    return node;
  }
}
