import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dialTiming } from '../../../../src/client/options.ts';
import type { Random } from '../../../../src/platform/random.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Dial } from '../../../../src/transport/client-channel.ts';
import { tcpDial } from '../../../../src/transport/tcp/dial.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import { replicaCheckers } from '../../checkers/scenario-checkers.ts';
import { type ExternalClient, machineOfClient } from '../../workload/external-clients.ts';
import { KvClients } from '../../workload/kv-clients.ts';
import { clientTarget } from '../client-target.ts';
import { Cluster } from '../cluster.ts';
import { externalClient } from '../external-client.ts';
import { SimulatedRandom } from '../simulated/engine/random.ts';
import type { Stage, StageHooks } from '../stage.ts';
import { ownBuild } from './builds.ts';
import type { ProcessDriver, ProcessFeature } from './extension.ts';
import { ProcessMachine } from './process-machine.ts';
import { RunChecker } from './recording/run-checker.ts';
import { RunLog } from './recording/run-log.ts';
import { watchSchedulingDelays } from './recording/scheduling-delay.ts';
import type { Sandbox } from './sandbox.ts';
import { oneProcess } from './second-start.ts';

export interface ProcessStageOptions extends StageHooks {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly features: readonly ProcessFeature[];
  readonly sandbox: Sandbox;
  /**
   * Returns the directories of the Kontiki versions that a machine runs, in order. Each graceful close of its
   * replica switches to the next version, as in a rolling upgrade.
   */
  readonly buildsOf: (machine: NodeId) => readonly string[];
}

const SLICE_MS = 20;

/**
 * Runs a scenario's cluster in real time, with each replica in its own process. The replicas record their
 * events in files, which are checked after the run.
 */
export class ProcessStage implements Stage {
  readonly cluster: Cluster<ProcessMachine>;
  readonly clients: KvClients;
  readonly features: readonly ProcessFeature[];
  readonly drivers: readonly ProcessDriver[];
  readonly otherGroups = [];
  readonly timelineRandom: Random;
  readonly checker: RunChecker;
  readonly #sandbox: Sandbox;
  readonly #log = new RunLog();
  readonly #stopWatching: () => void;
  #violation: Violation | null = null;
  #ended: Promise<void> | null = null;

  constructor({
    scenario,
    seed,
    features,
    sandbox,
    buildsOf,
    observe,
    measure,
    checkers,
  }: ProcessStageOptions) {
    const drivers = new Map<string, ProcessDriver>();
    const modules: Record<string, string> = {};
    this.#sandbox = sandbox;
    const random = SimulatedRandom.fromSeed(seed);
    this.timelineRandom = random.stream('timeline');
    const nowMs = (): number => sandbox.nowMs();
    this.cluster = new Cluster<ProcessMachine>({
      scenario,
      nowMs,
      schedule: (...when) => this.schedule(...when),
      links: sandbox.links,
      build: (id, hooks) => {
        const folder = join(sandbox.folder, id);
        mkdirSync(folder);
        return new ProcessMachine({
          id,
          scenario,
          seed,
          builds: buildsOf(id),
          modules,
          folder,
          startedAtNs: sandbox.startedAtNs,
          nowMs,
          guardian: sandbox.guardian,
          addressOf: (machine) => sandbox.addressOf(machine),
          moved: async (machine) => {
            await sandbox.move(machine);
            for (const other of this.cluster.machines.values()) other.sendRoutes();
          },
          hideDisconnects: (isHidden) => sandbox.links.hideDisconnects(id, isHidden),
          routes: () => sandbox.links.routesOf(id),
          onRecordFile: (path) => this.#log.addRecordFile(id, path),
          schedulingDelay: (schedulingDelay) => this.checker.recordDelay(id, schedulingDelay),
          failed: (message) => this.found({ checker: 'no-failure', message, atMs: nowMs() }),
          onDoubleOpen:
            id === 'n1'
              ? () => {
                  const message = `two processes had the storage of ${id} open at the same time`;
                  this.found({ checker: oneProcess.name, message, atMs: nowMs() });
                }
              : null,
          ...hooks,
        });
      },
      observe: (replica, observation) => {
        const seen: WorldObservation = { atMs: nowMs(), replica, kind: 'replica', observation };
        observe(seen);
        this.cluster.checkStop(replica, observation);
      },
      onMachineEvent: (observation) => {
        this.#log.addMachineEvent(observation);
        observe(observation);
      },
      found: (violation) => this.found(violation),
      failed: (error) => sandbox.fail(error),
    });
    const connect = (client: number): ExternalClient => {
      const { clock } = sandbox;
      const clientMachine = machineOfClient(client, this.cluster.machineIds);
      const overTcp = tcpDial({ clock, tls: null, ...dialTiming });
      // Make the client dial through the fault-injecting proxies. An address that has no proxy is
      // unreachable.
      const dial: Dial = ({ id, address }, ...rest) =>
        overTcp({ id, address: sandbox.links.routesOf(clientMachine)[address] ?? 'no route' }, ...rest);
      const clientRandom = random.stream(`client ${client}`);
      return externalClient(scenario, (member) => sandbox.addressOf(member), {
        clock,
        random: clientRandom,
        dial,
      });
    };
    this.clients = new KvClients({
      clock: sandbox.clock,
      random: random.stream('clients'),
      spec: scenario.workload,
      target: clientTarget(this.cluster, scenario.workload.reads),
      connect,
    });
    for (const feature of features) {
      const { name } = feature;
      const driver = feature.runOnProcesses?.({
        scenario,
        cluster: this.cluster,
        clock: sandbox.clock,
        random,
        connect,
        record: (record) => {
          const atMs = nowMs();
          this.#log.notify(atMs, () => drivers.get(name)?.onRecord?.(record, atMs));
        },
        callReplica: (machine, argument) =>
          this.cluster.machine(machine).call((node) => node.callFeature(name, argument)),
      });
      if (driver !== undefined) drivers.set(name, driver);
      if (driver?.replicaModule !== undefined) modules[name] = driver.replicaModule;
    }
    this.features = features.filter(({ name }) => drivers.has(name));
    this.drivers = [...drivers.values()];
    this.checker = new RunChecker({
      log: this.#log,
      measure,
      scenario,
      history: this.clients.history,
      checkers: [...this.drivers.flatMap((driver) => driver.checkers ?? []), ...checkers],
      onFeatureRecord: (feature, record, atMs) => drivers.get(feature)?.onRecord?.(record, atMs),
      perReplica: replicaCheckers(
        scenario,
        { pendingRequests: () => 0, diskBytes: () => 0 },
        this.cluster.machineIds.some((id) => buildsOf(id).includes(ownBuild)),
      ),
      wasPaused: (machine, then) => this.cluster.machine(machine).wasPausedDuring(then),
    });
    sandbox.onProxyDelay = (late) => this.checker.recordDelay('the proxies', late);
    this.#stopWatching = watchSchedulingDelays(nowMs, (late) => this.checker.recordDelay('the runner', late));
  }

  get nowMs(): number {
    return this.#sandbox.nowMs();
  }

  get violation(): Violation | null {
    return this.#violation;
  }

  get results(): Stage['results'] {
    return [...this.checker.results, { ...oneProcess, passed: this.#violation?.checker !== oneProcess.name }];
  }

  schedule(delayMs: number, _label: string, callback: () => void): void {
    this.#sandbox.schedule(delayMs, callback);
  }

  note(line: string): void {
    const atMs = this.nowMs;
    this.notifyCheckers(() => this.checker.note(atMs, line));
  }

  notifyCheckers(notify: () => void): void {
    this.#log.notify(this.nowMs, notify);
  }

  found(violation: Violation): void {
    this.#violation ??= violation;
  }

  async runUntil(atMs: number, when: () => boolean, onSlice: () => void): Promise<void> {
    while (this.#violation === null && this.nowMs < atMs && !when()) {
      await sleep(Math.min(SLICE_MS, Math.max(0, atMs - this.nowMs)));
      if (this.#sandbox.failure !== null) throw this.#sandbox.failure;
      onSlice();
    }
  }

  async finish(): Promise<Violation | null> {
    const machines = [...this.cluster.machines.values()];
    await Promise.all(machines.map((machine) => machine.runFinalChecks()));
    await this.end();
    return this.checker.read() ?? this.checker.finish(this.nowMs);
  }

  /** Kills all processes, and resolves once they have exited. */
  end(): Promise<void> {
    this.#stopWatching();
    this.#ended ??= Promise.all([...this.cluster.machines.values()].map((machine) => machine.end())).then(
      () => {},
    );
    return this.#ended;
  }

  /**
   * Decides which violation to report if one was detected while the processes ran; call it after `end()`. If
   * replaying the replicas' recorded events reveals a violation, that one is reported instead. Otherwise, a
   * missed deadline is marked undecided if the computer was too overloaded to run the processes on time.
   */
  finalizeViolation(): void {
    const late = this.#violation;
    if (late !== null) this.#violation = this.checker.read() ?? this.checker.discountIfDelayed(late);
  }
}
