import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dialTiming } from '../../../src/client/options.ts';
import type { Random } from '../../../src/doors/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Dial } from '../../../src/transport/client-channel.ts';
import { tcpDial } from '../../../src/transport/tcp-dial.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import { replicaCheckers } from '../../checkers/of-run.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { KvClients } from '../../workload/kv-clients.ts';
import { placeOf } from '../../workload/outside.ts';
import { clientTarget } from '../client-target.ts';
import { Cluster } from '../cluster.ts';
import { outsideClient } from '../outside-client.ts';
import { SimulatedRandom } from '../simulated/random.ts';
import type { Stage, StageHooks } from '../stage.ts';
import { watchLateness } from './lateness.ts';
import { ownBuild } from './own-build.ts';
import type { Place } from './place.ts';
import { ProcessMachine } from './process-machine.ts';
import { RunJudge } from './run-judge.ts';
import { RunLog } from './run-log.ts';
import { oneProcess } from './second-start.ts';

export interface ProcessStageOptions extends StageHooks {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly place: Place;
  /**
   * Returns the directories of the builds that a machine runs. It moves on to the next build each time its
   * replica is closed.
   */
  readonly buildsOf: (machine: NodeId) => readonly string[];
}

const SLICE_MS = 20;

/**
 * Runs each replica in its own process, in real time. The recorded observations are checked after the run.
 */
export class ProcessStage implements Stage {
  readonly cluster: Cluster<ProcessMachine>;
  readonly clients: KvClients;
  readonly furtherGroups = [];
  readonly timelineRandom: Random;
  readonly judge: RunJudge;
  readonly #place: Place;
  readonly #log = new RunLog();
  readonly #stopWatching: () => void;
  #violation: Violation | null = null;
  #ended: Promise<void> | null = null;

  constructor({ scenario, seed, place, buildsOf, observe, checkers }: ProcessStageOptions) {
    this.#place = place;
    const random = SimulatedRandom.fromSeed(seed);
    this.timelineRandom = random.stream('timeline');
    const nowMs = (): number => place.nowMs();
    const schedule = (delayMs: number, _label: string, callback: () => void): void => {
      place.schedule(delayMs, callback);
    };
    this.cluster = new Cluster<ProcessMachine>({
      scenario,
      nowMs,
      schedule,
      links: place.links,
      build: (id, hooks) => {
        const folder = join(place.folder, id);
        mkdirSync(folder);
        return new ProcessMachine({
          id,
          scenario,
          seed,
          builds: buildsOf(id),
          folder,
          startedAtNs: place.startedAtNs,
          nowMs,
          guardian: place.guardian,
          addressOf: (machine) => place.addressOf(machine),
          moved: async (machine) => {
            await place.move(machine);
            for (const other of this.cluster.machines.values()) other.tellRoutes();
          },
          silence: (isSilent) => place.links.silence(id, isSilent),
          routes: () => place.links.routesOf(id),
          records: (path) => this.#log.begins(id, path),
          withheld: (withheld) => this.judge.withhold(id, withheld),
          failed: (sentence) => this.found({ checker: 'no-failure', sentence, atMs: nowMs() }),
          startedTwice:
            id === 'n1'
              ? () => {
                  const sentence = `two processes had the storage of ${id} open at the same time`;
                  this.found({ checker: oneProcess.name, sentence, atMs: nowMs() });
                }
              : null,
          ...hooks,
        });
      },
      observe: (replica, observation) => {
        const seen: WorldObservation = { atMs: nowMs(), replica, kind: 'replica', observation };
        observe(seen);
        const violation = this.cluster.unexpectedStop(replica, observation);
        if (violation !== null) this.found(violation);
      },
      befalls: (observation) => {
        this.#log.befalls(observation);
        observe(observation);
      },
      found: (violation) => this.found(violation),
      failed: (error) => place.fail(error),
    });
    this.clients = new KvClients({
      clock: place.clock,
      random: random.stream('clients'),
      spec: scenario.workload,
      target: clientTarget(this.cluster, scenario.workload.reads),
      connect: (client) => {
        const { clock } = place;
        const beside = placeOf(client, this.cluster.machineIds);
        const overTcp = tcpDial({ clock, tls: null, ...dialTiming });
        // Dial through the proxies. An address without a proxy is unreachable.
        const dial: Dial = ({ id, address }, ...rest) =>
          overTcp({ id, address: place.links.routesOf(beside)[address] ?? 'no route' }, ...rest);
        const chances = random.stream(`client ${client}`);
        return outsideClient(scenario, (founder) => place.addressOf(founder), {
          clock,
          random: chances,
          dial,
        });
      },
    });
    this.judge = new RunJudge({
      log: this.#log,
      scenario,
      history: this.clients.history,
      checkers,
      ofReplicas: replicaCheckers(
        scenario,
        { pendingRequests: () => 0, diskBytes: () => 0 },
        this.cluster.machineIds.some((id) => buildsOf(id).includes(ownBuild)),
      ),
      stoodStill: (machine, then) => this.cluster.machine(machine).stoodStillIn(then),
    });
    place.onLateProxies = (late) => this.judge.withhold('the proxies', late);
    this.#stopWatching = watchLateness(nowMs, (late) => this.judge.withhold('the runner', late));
  }

  get nowMs(): number {
    return this.#place.nowMs();
  }

  get violation(): Violation | null {
    return this.#violation;
  }

  get results(): Stage['results'] {
    return [...this.judge.results, { ...oneProcess, passed: this.#violation?.checker !== oneProcess.name }];
  }

  schedule(delayMs: number, _label: string, callback: () => void): void {
    this.#place.schedule(delayMs, callback);
  }

  note(line: string): void {
    const atMs = this.nowMs;
    this.tellCheckers(() => this.judge.note(atMs, line));
  }

  tellCheckers(tell: () => void): void {
    this.#log.tell(this.nowMs, tell);
  }

  found(violation: Violation): void {
    this.#violation ??= violation;
  }

  async runUntil(atMs: number, when: () => boolean, onSlice: () => void): Promise<void> {
    while (this.#violation === null && this.nowMs < atMs && !when()) {
      await sleep(Math.min(SLICE_MS, Math.max(0, atMs - this.nowMs)));
      if (this.#place.failure !== null) throw this.#place.failure;
      onSlice();
    }
  }

  async finish(): Promise<Violation | null> {
    const machines = [...this.cluster.machines.values()];
    await Promise.all(machines.map((machine) => machine.judge()));
    await this.end();
    return this.judge.read() ?? this.judge.finish(this.nowMs);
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
   * Revises the violation after `end()`. A violation in the replicas' records takes precedence over one found
   * during the run, and a missed deadline becomes undecided if the host was overloaded.
   */
  settle(): void {
    const late = this.#violation;
    if (late !== null) this.#violation = this.judge.read() ?? this.judge.excuse(late);
  }
}
