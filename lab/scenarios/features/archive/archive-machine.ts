import { adminSettings } from '../../../../src/client/admin/admin-options.ts';
import type { AdminServers, AdminSettings } from '../../../../src/client/admin/admin-servers.ts';
import type { Disk } from '../../../../src/platform/disk.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import { runArchive } from '../../../../src/service/archive/archive.ts';
import type { DialledReplica } from '../../../../src/transport/client-channel.ts';
import type { ArchiveSpec } from '../../../model/scenario/archive-spec.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { Hardware } from '../../../worlds/world/simulated/hardware.ts';
import { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../generators/families.ts';
import { AppliedLogs } from './applied-logs.ts';
import { Verdicts } from './verdicts.ts';
import { type ArchiveWorld, MomentWitness } from './written-moments.ts';

export const FOLDER = '/archive';

const BETWEEN_FAULTS = { fromUs: 100_000, toUs: 1_500_000 };
const FAULT_LASTS = { fromUs: 10_000, toUs: 2_000_000 };
const DATE_STEPS_MS = [-3_600_000, -5000, -1500, 1500, 5000, 90_000_000];
/** The kinds of change at which the machine may crash. A crash at a random time would hardly ever meet one. */
const CHANGES = [
  'append',
  'append',
  'sync',
  'sync',
  'create',
  'rename',
  'remove',
  'remove',
  'syncDirectory',
] as const;

export interface Followed {
  readonly members: readonly DialledReplica[];
  /** Undefined for a service. */
  readonly group: GroupId | undefined;
  connect(settings: AdminSettings): AdminServers;
}

interface Started {
  readonly process: SimulatedProcess;
  /** Resolves once the process has ended. */
  stop(): Promise<unknown>;
}

/** A machine of its own that runs the production archive, and has faults whatever the timeline says. */
export class ArchiveMachine {
  readonly hardware: Hardware;
  readonly world: ArchiveWorld;
  /** The number of changes to the folder so far. */
  changes = 0;
  readonly #run: SimulatedRun;
  readonly #spec: ArchiveSpec;
  readonly #followed: Followed;
  readonly #random: SimulatedRandom;
  /** All but one wait for the folder's lock. */
  readonly #started = new Set<Started>();
  #starts = 0;
  #runningSinceMs = 0;
  #ranMs = 0;
  #onChange: (kind: (typeof CHANGES)[number]) => void = () => {};

  constructor(run: SimulatedRun, spec: ArchiveSpec, followed: Followed) {
    const { simulation, scenario, cluster } = run;
    const random = simulation.random.stream('the archive');
    this.#run = run;
    this.#spec = spec;
    this.#followed = followed;
    this.#random = random;
    this.hardware = new Hardware({ simulation, name: 'archive', random: random.stream('disk') });
    const { clock } = this.hardware;
    const runningMs = (): number =>
      this.#ranMs + (this.#started.size > 0 ? cluster.nowMs - this.#runningSinceMs : 0);
    this.world = {
      verdicts: new Verdicts(run),
      logs: new AppliedLogs(clock),
      clock,
      memberIds: followed.members.map(({ id }) => id),
      moments: [],
      heldFrom: new Map(),
      ids: new Set(),
      losesReports: scenario.timeline.length > 0,
      get runningMs() {
        return runningMs();
      },
      steps: { ms: 0, count: 0 },
    };
  }

  start(): void {
    const { simulation, cluster } = this.#run;
    const { members, group, connect } = this.#followed;
    const process = new SimulatedProcess(simulation, `archive (start ${++this.#starts})`);
    const thread = new SimulatedThread(process, 'main', this.hardware.clock);
    const { clock, random } = thread;
    const dial = cluster.wiring.dial({
      process: thread,
      clock,
      sharesLinksOf: pick(random, members).id,
      random: random.stream('connections'),
      breaksPerMille: pick(random, [0, 0, 20]),
      caller: random.chance(500)
        ? { name: 'archive', grants: ['admin:read'], issuedAt: 0, expiresAt: null }
        : undefined,
    });
    const first = random.integer(0, members.length);
    const servers = connect(
      adminSettings({
        members: [...members.slice(first), ...members.slice(0, first)],
        platform: { clock, random, dial },
        requestTimeoutMs: 1000,
      }),
    );
    const witness = new MomentWitness(this.world);
    const call = servers.start.bind(servers);
    servers.start = (to, request, scope) => {
      witness.onCall(to.id, request);
      return call(to, request, scope);
    };
    const disk = this.#watched(this.hardware.disk.forProcess(thread), witness);
    const stopped = new AbortController();
    const log = { info() {}, warn() {} };
    const settings = {
      folder: FOLDER,
      disk,
      servers,
      group,
      keepMs: this.#spec.keepMs,
      signal: stopped.signal,
      log,
    };
    const ended = new Promise((resolve) => process.onKill(resolve));
    const stop = (): Promise<unknown> => {
      void thread.run(() => stopped.abort());
      return ended;
    };
    const started = { process, stop };
    if (this.#started.size === 0) this.#runningSinceMs = cluster.nowMs;
    this.#started.add(started);
    process.onKill(() => {
      this.#started.delete(started);
      if (this.#started.size === 0) this.#ranMs += cluster.nowMs - this.#runningSinceMs;
    });
    thread
      .run(() => runArchive(settings))
      .then(
        () => {
          witness.onRoundEnded();
          process.kill();
        },
        (error) => {
          // An archive refuses to start on a folder that it cannot use, and its supervisor starts it again.
          const isOfDisk = ['EIO', 'ENOSPC'].includes(Object(error).code);
          if (!isOfDisk) simulation.fail(error, process.name);
          process.kill();
        },
      );
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#started].map(({ stop }) => stop()));
  }

  /** Injects one fault after another until `healed`, and leaves an archive running. */
  async suffer(healed: AbortSignal, afterFault: () => Promise<void>): Promise<void> {
    const { simulation } = this.#run;
    const { device, clock } = this.hardware;
    const random = this.#random;
    const during = (end: () => void): Promise<void> =>
      simulation.sleep(random.duration(FAULT_LASTS)).then(end);
    const faults = {
      crash: () => this.#crash(random.chance(650)),
      stop: () => this.stop().then(() => during(() => {})),
      full: () => during(device.fill(pick(random, [0, 100, 1500]))),
      fail: () => during(device.failNext(pick(random, ['write', 'name'] as const), random.integer(1, 3))),
      hang: () => during(device.stall()),
      second: async () => this.start(),
      date: async () => {
        const [ms, { steps }] = [pick(random, DATE_STEPS_MS), this.world];
        clock.jumpWall(1000 * ms);
        this.world.steps = { ms: steps.ms + ms, count: steps.count + 1 };
      },
    };
    const kinds = [faults.crash, faults.crash, ...Object.values(faults).filter(() => random.chance(600))];
    for (;;) {
      if (this.#started.size === 0) this.start();
      await simulation.sleep(random.duration(BETWEEN_FAULTS));
      if (healed.aborted && this.#started.size > 0) return;
      if (this.#spec.faults && !healed.aborted) await pick(random, kinds)();
      await afterFault();
    }
  }

  async #crash(power: boolean): Promise<void> {
    const { simulation } = this.#run;
    const random = this.#random;
    const aim = pick(random, CHANGES);
    let skipped = random.integer(0, 3);
    await new Promise<void>((resolve) => {
      this.#onChange = (kind) => void (kind === aim && skipped-- === 0 && resolve());
      void simulation.sleep(random.duration(FAULT_LASTS)).then(resolve);
    });
    await simulation.sleep(pick(random, [0, 50, 150, 1500]));
    for (const { process } of [...this.#started]) process.kill(power);
    this.hardware.crashDisk({ power });
  }

  #watched(disk: Disk, witness: MomentWitness): Disk {
    const noting =
      <Args extends unknown[], Result>(kind: (typeof CHANGES)[number], change: (...args: Args) => Result) =>
      (...args: Args): Result => {
        this.changes += 1;
        this.#onChange(kind);
        return change(...args);
      };
    return {
      ...disk,
      rename: noting('rename', disk.rename),
      remove: noting('remove', disk.remove),
      syncDirectory: noting('syncDirectory', disk.syncDirectory),
      async open(path, options) {
        const file = await (options?.create ? noting('create', disk.open) : disk.open)(path, options);
        const append = (data: Uint8Array): Promise<void> =>
          file.append(data).then(witness.onAppend(path.slice(FOLDER.length + 1), data));
        return { ...file, append: noting('append', append), sync: noting('sync', file.sync) };
      },
    };
  }
}
