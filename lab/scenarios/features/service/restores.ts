import { messageOf } from '../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Service } from '../../../../src/service/service.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import { effective, type FaultHandle, skipped } from '../../../worlds/faults/active-fault.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { type DiskCopy, Hardware } from '../../../worlds/world/simulated/hardware.ts';
import {
  type Boot,
  type Running,
  ServiceInstance,
} from '../../../worlds/world/simulated/service/instance.ts';
import {
  SERVICE_DIRECTORY,
  type SimulatedServiceOptions,
  serviceAddress,
} from '../../../worlds/world/simulated/service/service-process.ts';
import { SqlFiles } from '../../../worlds/world/simulated/service/sql-files.ts';
import { pick } from '../../generators/families.ts';
import { folderOf, runTool } from '../drills/workbench.ts';
import { LOSS_HANDLED_WITHIN_MS } from './data-losses.ts';
import { markLockUse } from './grants.ts';
import { GroupRestores } from './group-restores.ts';
import { type RestoreSource, survivorOn, takeBackup } from './restore-sources.ts';
import { RestoresWhole } from './restores-whole.ts';

/** The parts of `Services` that a restore uses. */
export interface RestoreHost {
  readonly hasSql: boolean;
  /** Returns the true date. */
  wall(): number;
  /** Returns the options of the last release. */
  options(boot: Boot): SimulatedServiceOptions;
  step(what: string, work: () => Promise<unknown>): Promise<void>;
  until(condition: () => boolean | Promise<boolean>): Promise<void>;
}

const OUT = '/restored';

/**
 * Carries out the `restore` steps. Each takes its data during the faults. Once the service has closed, the operator restores
 * them one after another onto new disks at the same addresses, while one client instance keeps running.
 */
export class Restores {
  readonly checker: RestoresWhole;
  /** Whether the restored members suffer faults while they start. */
  hasFaults = false;
  readonly #run: SimulatedRun;
  readonly #host: RestoreHost;
  readonly #sources: RestoreSource[] = [];
  readonly #started: ServiceInstance[] = [];
  #client: ServiceInstance | null = null;
  #wantsLastCopy = false;

  constructor(run: SimulatedRun, host: RestoreHost) {
    this.#run = run;
    this.#host = host;
    this.checker = new RestoresWhole(host.hasSql);
  }

  /** Call it on the application's thread when an instance has started, so that most sources know of a lock. */
  onStarted({ service }: Running): void {
    // The other workloads judge the errors of these calls.
    if (hasFault(this.#run.scenario, 'restore')) markLockUse(service).catch(() => {});
  }

  backUp(running: Running | undefined): FaultHandle {
    if (running === undefined) return skipped('no instance was ready');
    let whyNoEffect: string | null = 'a fault prevented the backup';
    running.threads.app
      .run(() => takeBackup(running, this.checker))
      .then(
        (source) => {
          if (source === null) return;
          // The second restore knows nothing of the tokens of the first.
          this.#sources.push(source, source);
          whyNoEffect = null;
        },
        (error) => this.#run.report(this.checker.name, `a backup failed: ${messageOf(error)}`),
      );
    return { ...effective(), whyNoEffect: () => whyNoEffect };
  }

  keepSurvivor(id: NodeId | undefined): FaultHandle {
    if (id === undefined) return skipped('no member was ready');
    this.#sources.push(survivorOn(this.#run.cluster.machine(id).copyDisk()));
    return effective();
  }

  planLastCopy(): FaultHandle {
    this.#wantsLastCopy = true;
    return effective();
  }

  /** Deletes the directories one after another while work goes on. The members must stay live, and give a complete backup. */
  async takeLastCopy(instances: readonly Running[], deleteDirectory: (id: NodeId) => void): Promise<void> {
    if (!this.#wantsLastCopy) return;
    const { simulation, report } = this.#run;
    const { checker } = this;
    const random = simulation.random.stream('last copy');
    const members = instances.filter(({ threads }) => threads.host !== null);
    await this.#host.step('give a backup without its directories', async () => {
      const { service, threads } = members.at(-1) as Running;
      const workUntilFailure = (): Promise<void> =>
        checker.work(service).then(
          () => sleep(threads.app.clock, 50).then(workUntilFailure),
          () => {},
        );
      void threads.app.run(workUntilFailure);
      for (const member of members) {
        deleteDirectory(member.service.id);
        await simulation.sleep(random.integer(0, 900_000));
      }
      await simulation.sleep(LOSS_HANDLED_WITHIN_MS * 1000);
      for (const member of members) {
        if (member.signal.aborted) throw new Error(`${member.service.id} gave up what may be the last copy`);
        if ((await member.service.readiness()).ok) throw new Error(`${member.service.id} is still ready`);
      }
      const taker = instances[random.integer(0, instances.length)] as Running;
      const source = await taker.threads.app.run(() => takeBackup(taker, checker, false));
      if (source === null) report(checker.name, `${taker.service.id} gave no backup of the last copy`);
      else this.#sources.push(source);
    });
  }

  /** Takes a token that none of the sources knows. Call it before the service closes. */
  async takeLastToken(running: () => Running): Promise<void> {
    if (this.#sources.length > 0)
      await this.#host.step('grant a lock', () =>
        this.checker.checkGrant(running().service, this.#nowMs, false),
      );
  }

  async restoreAll(): Promise<void> {
    const { step, until, wall } = this.#host;
    for (const source of this.#sources) {
      await step('reach the date of its backup', () => until(() => wall() >= source.notBefore));
      const disk = this.#run.isOver() ? null : await this.#create(source);
      if (disk !== null) await step('work after a restore', () => this.#check(source, disk));
    }
    const client = this.#client;
    if (client !== null) await step('close after a restore', () => client.stop());
  }

  dispose(): void {
    for (const instance of this.#started) instance.dispose();
  }

  /** Runs the offline tool, lets as much time pass as it took, and returns its disk after a power cut. */
  async #create(source: RestoreSource): Promise<DiskCopy | null> {
    const { cluster, simulation, scenario, report } = this.#run;
    const members = cluster.bootstrapIds.map((id) => ({ id, address: serviceAddress(id) }));
    const { backend, shards } = scenario.cluster;
    // Each restore needs a stream of its own, or two restored clusters would get the same id.
    const random = simulation.random.stream(`restore after ${this.#started.length} starts`);
    const { outcome, disk, durationUs } = await runTool(source.disk, random, (own) => {
      const platform = { ...own, clock: { ...own.clock, wall: this.#host.wall } };
      return source.create({ out: OUT, members, backend, shards, platform });
    });
    if (outcome?.status === 'fulfilled') {
      if (source.due === null) await this.#checkSingleGroup(source.disk, random);
      await this.#run.runUntil(cluster.nowMs + durationUs / 1000, () => false);
      return disk;
    }
    const mayHaveLostData =
      source.due === null && hasFault(scenario, 'disk', 'old-volume', 'delete-directory');
    if (!mayHaveLostData || !['damaged', 'nothing-to-recover'].includes(outcome?.reason?.reason))
      report(this.checker.name, `the tool failed: ${messageOf(outcome?.reason ?? 'it did not end')}`);
    return null;
  }

  async #checkSingleGroup(survivor: DiskCopy, random: SimulatedRandom): Promise<void> {
    const { scenario, report } = this.#run;
    const { lastGrant: grant, name } = this.checker;
    if (grant === null) return;
    const { backend, shards } = scenario.cluster;
    const outset = { layout: { backend, shards }, grant, nowMs: this.#nowMs(), wall: this.#host.wall() };
    report(name, await new GroupRestores(outset, random).check(survivor));
  }

  readonly #nowMs = (): number => this.#run.cluster.nowMs;

  async #check({ due }: RestoreSource, disk: DiskCopy): Promise<void> {
    const { cluster, report } = this.#run;
    const { checker } = this;
    const members = cluster.bootstrapIds.map((id) =>
      this.#start(id, folderOf(disk, `${OUT}/${id}/raft`, SERVICE_DIRECTORY)),
    );
    this.#client ??= this.#start('lasting-client', null);
    if (this.hasFaults) await this.#disturb(members);
    for (const member of members) {
      const service = await this.#whenReady(member);
      report(checker.name, await checker.checkGrant(service, this.#nowMs, member === members[0]));
      report(checker.name, await checker.checkData(service, due));
    }
    const client = await this.#whenReady(this.#client);
    // A write that is sent before the client has noticed the new cluster rightly ends with an unknown outcome.
    report(checker.name, await checker.checkData(client, due));
    await checker.work(client);
    await Promise.all(members.map((member) => member.stop()));
  }

  /** Cuts the power or the links of members, often before they have read their new directories to the end. */
  async #disturb(members: readonly ServiceInstance[]): Promise<void> {
    const { simulation, cluster } = this.#run;
    const random = simulation.random.stream(`faults after ${this.#started.length} starts`);
    const wait = (): Promise<void> =>
      simulation.sleep(random.integer(1, pick(random, [20_000, 200_000, 1_500_000])));
    for (let faults = random.integer(1, 5); faults > 0; faults -= 1) {
      await wait();
      const victims = random.chance(300) ? members : [pick(random, members)];
      const isPartition = random.chance(300);
      const heal = cluster.network.cut(
        isPartition ? victims.flatMap(({ id }) => members.map((to) => ({ from: id, to: to.id }))) : [],
      );
      if (!isPartition) for (const victim of victims) victim.kill(true);
      await wait();
      heal();
      for (const victim of victims) victim.start();
    }
  }

  async #whenReady(instance: ServiceInstance): Promise<Service> {
    await this.#host.until(() => instance.isReady());
    return (instance.running as Running).service;
  }

  /** Starts a member on a new machine with this disk, or a client if it is null. */
  #start(id: NodeId, disk: DiskCopy | null): ServiceInstance {
    const { cluster, simulation, report } = this.#run;
    const { bootstrapIds: members, network } = cluster;
    const name = `${id} after restore ${this.#started.length}`;
    const hardware = new Hardware({ simulation, name, random: simulation.random.stream(`disk of ${name}`) });
    if (disk !== null) hardware.replaceDisk(disk);
    const role = disk === null && { clientOn: members[0] as NodeId };
    const instance = new ServiceInstance<unknown>(
      {
        id,
        name,
        members,
        hardware,
        network,
        wiring: () => cluster.wiring,
        sqlFiles: new SqlFiles(),
        ...role,
      },
      null,
      {
        load: async (_, boot) => ({
          options: this.#host.options(boot),
          app: () => {},
          onFailed: (error) =>
            report(this.checker.name, `after a restore, the service on ${id} failed: ${messageOf(error)}`),
        }),
      },
    );
    this.#started.push(instance);
    instance.start();
    return instance;
  }
}
