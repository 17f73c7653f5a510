import { OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { AnyGroupOptions, RaftHostOptions } from '../../../../src/host/host-options.ts';
import { RaftHost } from '../../../../src/host/raft-host.ts';
import type { RaftNode } from '../../../../src/node/raft-node.ts';
import { type Heap, simulatedHeap } from '../../../../src/platform/heap.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import type { BackupSource } from '../../../../src/storage/offline/backup-file.ts';
import { restorePrepared, restoreSource } from '../../../../src/storage/offline/restore-backup.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import { nodeSettings } from '../../../worlds/world/node-settings.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';

export type HostedNode = RaftNode<unknown, unknown, unknown, unknown>;

/** The options of one start of a host. Its groups also get the scenario's settings for Raft and snapshots. */
export interface OwnHostOptions {
  /** Default: the memory guard does not run. */
  readonly heap?: Heap;
  /** Is added to the monotonic clock of the host, but not to those of its machine and its timers. */
  readonly skippedMs?: () => number;
  readonly serveAdmin?: RaftHostOptions['serveAdmin'];
  readonly groups: (group: GroupId) => AnyGroupOptions;
}

interface Running {
  readonly host: RaftHost;
  readonly thread: SimulatedThread;
}

const POLL_US = 50_000;
const BACKUP = '/own-hosts.backup';
const RESTORED = '/restored';
const addressOf = (id: NodeId): string => `${id}:7200`;

/** Runs a host with a feature's own groups in a thread of each machine's process, beside the key-value replica. */
export class OwnHosts {
  readonly groups: readonly GroupId[];
  readonly #run: SimulatedRun;
  readonly #name: string;
  readonly #running = new Map<NodeId, Running>();
  #isRestored = false;

  /** @param name - Names the threads and the data directories. */
  constructor(run: SimulatedRun, name: string, groups: readonly GroupId[]) {
    this.groups = groups;
    this.#run = run;
    this.#name = name;
  }

  get members(): { readonly id: NodeId; readonly address: string }[] {
    return this.#run.cluster.bootstrapIds.map((id) => ({ id, address: addressOf(id) }));
  }

  start(id: NodeId, process: SimulatedProcess, optionsOf: (thread: SimulatedThread) => OwnHostOptions): void {
    const thread = new SimulatedThread(process, this.#name, this.#run.cluster.machine(id).clock);
    thread.onKill(() => this.#running.delete(id));
    this.#startOn(id, thread, optionsOf);
  }

  /** Closes a host and opens it with other options, as a deploy does. Its process must not die meanwhile. */
  async restart(id: NodeId, optionsOf: (thread: SimulatedThread) => OwnHostOptions): Promise<void> {
    this.#startOn(id, await this.#stop(id), optionsOf);
  }

  /** Asks one member after another, until one returns a backup. */
  async backUp(group: GroupId): Promise<Uint8Array> {
    const { scenario, simulation } = this.#run;
    for (;;)
      for (const { id } of this.members)
        try {
          return await this.call(id, group, (node) => bytesOf(node.backup()));
        } catch (error) {
          // A member that has just started has applied nothing yet.
          if (!isExcused(scenario, error, ['KONTIKI_BACKUP_FAILED'])) throw error;
          await simulation.sleep(POLL_US);
        }
  }

  /**
   * Replaces the hosts of a single group by a new cluster at the same addresses. No process must die meanwhile.
   *
   * @param onRestored - Gets the index of the backup, while no host runs.
   */
  async restore(
    backup: Uint8Array | BackupSource,
    onRestored: (index: Index) => void,
    optionsOf: (id: NodeId) => OwnHostOptions,
  ): Promise<void> {
    const { cluster, simulation } = this.#run;
    const { members } = this;
    const stopped = await Promise.all(members.map(async ({ id }) => ({ id, thread: await this.#stop(id) })));
    // With one seed, every machine writes the directories of the same new cluster, so none needs copying.
    const seed = simulation.random.stream('the restore').integer(1, 2 ** 31);
    let index = 0;
    for (const { id, thread } of stopped)
      await thread.run(async () => {
        const platform = {
          ...cluster.machine(id).platformFor(thread),
          random: SimulatedRandom.fromSeed(seed),
        };
        const options = { backup: BACKUP, out: RESTORED, members, platform };
        if (typeof backup === 'function') {
          ({ index } = (await restoreSource(backup, options, async (state) => state)).backup);
          return;
        }
        const file = await platform.disk.open(BACKUP, { create: true });
        await file.append(backup);
        await file.close();
        ({ index } = (await restorePrepared(options)).backup);
      });
    this.#isRestored = true;
    onRestored(index);
    for (const { id, thread } of stopped) this.#startOn(id, thread, () => optionsOf(id));
  }

  /** Calls a replica on its own thread. The call rejects if its process is down, or dies. */
  call<Result>(
    id: NodeId,
    group: GroupId,
    make: (node: HostedNode, thread: SimulatedThread) => Promise<Result>,
  ): Promise<Result> {
    const { host, thread } = this.#running.get(id) ?? {};
    const node = host?.nodes.get(group);
    return new Promise((resolve, reject) => {
      const onDown = (): void => reject(new OutcomeUnknown(`${id} is down`));
      if (thread === undefined || node === undefined) return onDown();
      thread.onKill(onDown);
      thread.run(() => make(node as HostedNode, thread)).then(resolve, reject);
    });
  }

  async close(): Promise<void> {
    for (const { host, thread } of this.#running.values()) await thread.run(() => host.close());
  }

  async #stop(id: NodeId): Promise<SimulatedThread> {
    while (!this.#running.has(id)) await this.#run.simulation.sleep(POLL_US);
    const { host, thread } = this.#running.get(id) as Running;
    this.#running.delete(id);
    await thread.run(() => host.close());
    return thread;
  }

  #startOn(
    id: NodeId,
    thread: SimulatedThread,
    optionsOf: (thread: SimulatedThread) => OwnHostOptions,
  ): void {
    thread
      .run(async () =>
        this.#running.set(id, { host: await this.#open(id, thread, optionsOf(thread)), thread }),
      )
      .catch((error) => this.#run.simulation.fail(error, `the start of ${thread.name}`));
  }

  #open(id: NodeId, thread: SimulatedThread, options: OwnHostOptions): Promise<RaftHost> {
    const { cluster, simulation, scenario } = this.#run;
    const { clock, random } = thread;
    const { skippedMs } = options;
    const { members } = this;
    const { raft, snapshots } = nodeSettings(scenario.cluster);
    return RaftHost.open({
      id,
      platform: {
        clock: skippedMs ? { ...clock, now: () => clock.now() + skippedMs() } : clock,
        random,
        ...(options.heap && { [simulatedHeap]: options.heap }),
      },
      storage: fileStorage({
        directory: this.#isRestored ? `${RESTORED}/${id}` : `/${this.#name}`,
        platform: cluster.machine(id).platformFor(thread),
      }),
      transport: cluster.wiring.transport(thread, clock, id, addressOf(id)),
      serveAdmin: options.serveAdmin,
      initialGroups: this.groups.map((name) => ({ name, members })),
      groups(group) {
        const own = options.groups(group);
        return {
          raft,
          snapshots,
          ...own,
          observer(observation) {
            own.observer?.(observation);
            if (observation.kind === 'stopped' && observation.error !== null)
              simulation.fail(observation.error, `the group ${group} on ${id}`);
          },
        };
      },
    });
  }
}

async function bytesOf(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

const WORK_WITHIN_MS = 120_000;

/** Runs the simulation until `work` has ended. Resolves with a phrase about its time limit if it took too long, and else with null. */
export async function runToEnd(run: SimulatedRun, work: () => Promise<unknown>): Promise<string | null> {
  const { simulation, cluster, runUntil, isOver } = run;
  let isDone = false;
  simulation
    .sleep(0)
    .then(work)
    .then(
      () => (isDone = true),
      (error) => simulation.fail(error, 'the work after the faults'),
    );
  await runUntil(cluster.nowMs + WORK_WITHIN_MS, () => isDone);
  return isDone || isOver() ? null : `within ${WORK_WITHIN_MS} ms`;
}
