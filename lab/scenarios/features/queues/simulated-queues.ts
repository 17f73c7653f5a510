import { BASE_BYTES } from '../../../../src/common/memory-factors.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { TaskRow } from '../../../../src/definition/declaration/task-row.ts';
import { type DefinedHooks, definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import { hooks } from '../../../../src/node/base/state-machine.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { QueuesSpec } from '../../../model/scenario/feature-specs.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import { heapWithLimit } from '../../../worlds/world/simulated/engine/heap.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { pick } from '../../generators/families.ts';
import { type OwnHostOptions, OwnHosts, runToEnd } from '../own-hosts/own-hosts.ts';
import { defineDepot, depotWithoutQueue } from './depot.ts';
import type { Shared } from './holder-program.ts';
import { Holdings, leaseName } from './holdings.ts';
import { DELAY_MS_MAX, produce } from './producer.ts';
import { describe, QueueHistory } from './queue-history.ts';
import { Verdicts } from './verdicts.ts';
import { GROUP, WorkerProcesses } from './worker-processes.ts';

/** The guard ignores a state below 4 MiB, which is about the capacity of this heap. */
const SMALL_HEAP_BYTES = BASE_BYTES + 10 * 2 ** 20;
const DRAINS_WITHIN_MS = 45_000;
const RETRY_WAITS_MS_MAX = 300_000;
const POLL_MS = 100;

/** `workload.queues`: a producer, workers and the holders of leases use a definition during the faults. */
export class SimulatedQueues implements Extension {
  readonly #run: SimulatedRun;
  readonly #spec: QueuesSpec;
  readonly #hosts: OwnHosts;
  readonly #random: SimulatedRandom;
  readonly #shared: Shared;
  readonly #healed = new AbortController();
  readonly #drained = new AbortController();
  readonly #withoutQueue = new Set<NodeId>();
  #producer: Promise<unknown> = Promise.resolve();
  #workers: Promise<unknown> = Promise.resolve();

  constructor(run: SimulatedRun, spec: QueuesSpec) {
    const random = run.simulation.random.stream('the queues');
    const attemptsMax = pick(random, [1, 3, 6]);
    const verdicts = new Verdicts(run);
    const holdings = new Holdings(verdicts);
    this.#run = run;
    this.#spec = spec;
    this.#hosts = new OwnHosts(run, 'queues', [GROUP]);
    this.#random = random;
    this.#shared = {
      depot: defineDepot({
        attemptsMax,
        retryMs: pick(random, [1, 50]),
        timeoutMs: pick(random, [500, 2000]),
      }),
      verdicts,
      holdings,
      history: new QueueHistory(run, verdicts, holdings, attemptsMax),
      healed: this.#healed.signal,
      drained: this.#drained.signal,
    };
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    this.#hosts.start(machine, process, () => this.#optionsOf(machine));
  }

  drive(): GroupDriver {
    return { checkers: this.#shared.verdicts.checkers, start: () => this.#start() };
  }

  async heal(): Promise<void> {
    const { verdicts, history, holdings } = this.#shared;
    this.#healed.abort();
    const missed = await runToEnd(this.#run, async () => {
      for (const id of [...this.#withoutQueue]) await this.#hosts.restart(id, () => this.#optionsOf(id));
      await this.#producer;
      await this.#run.simulation.sleep(1000 * DELAY_MS_MAX);
      await this.#awaitEmpty(() =>
        [...history.tasks.values()].filter((task) => this.#isOwed(task)).map(describe),
      );
      this.#drained.abort();
      await this.#workers;
      await this.#awaitEmpty(() =>
        [...history.granted].map(leaseName).filter((name) => !holdings.isReleased(name)),
      );
      await this.#hosts.close();
    });
    verdicts.require('backlog-drains', missed === null, () => `the workers did not close ${missed}`);
  }

  #start(): void {
    const [run, shared] = [this.#run, this.#shared];
    const processes = new WorkerProcesses(run, this.#hosts, shared);
    const random = this.#random.stream('producer');
    const { client } = processes.connect('producer', random);
    this.#producer = produce(run, this.#spec, shared, client as CallTarget, random).then(() =>
      client.close(),
    );
    this.#workers = Promise.all(
      Array.from({ length: this.#spec.workers }, (_, at) =>
        processes.keepRunning(at + 1, this.#random.stream(`worker ${at + 1}`)),
      ),
    );
  }

  #optionsOf(id: NodeId): OwnHostOptions {
    const { depot, history, healed } = this.#shared;
    const { deploys, shortage, commandBytes } = this.#spec;
    // A leader that lacks the queue matters most once tasks are running.
    const perMille = history.tasks.size === 0 ? 200 : 600;
    const lacksQueue = deploys && !healed.aborted && this.#random.chance(perMille);
    if (lacksQueue) this.#withoutQueue.add(id);
    else this.#withoutQueue.delete(id);
    const stateMachine = (lacksQueue ? depotWithoutQueue : depot).create();
    const { database } = definedHooksOf(stateMachine[hooks]) as DefinedHooks;
    return {
      ...(shortage && { heap: heapWithLimit(SMALL_HEAP_BYTES) }),
      groups: () => ({
        stateMachine,
        serveClients: true,
        commandBytesMax: commandBytes,
        observer(observation) {
          if (observation.kind === 'applied') history.onApplied(observation.entry.index, database);
        },
      }),
    };
  }

  /** A task that was dated by a clock that was ahead waits for that date. A retry does so only if the date is near. */
  #isOwed({ state, attempts, addedAt, dueAt }: TaskRow): boolean {
    const { cluster } = this.#run;
    const dateMs = cluster.machine(cluster.bootstrapIds[0] as NodeId).clock.wallMs;
    if (state !== 'waiting' || dueAt < dateMs + 2 * DELAY_MS_MAX) return state !== 'dead';
    return attempts === 0 ? dueAt === addedAt : dueAt > dateMs + RETRY_WAITS_MS_MAX;
  }

  async #awaitEmpty(list: () => readonly string[]): Promise<void> {
    for (let leftMs = DRAINS_WITHIN_MS; leftMs > 0 && list().length > 0; leftMs -= POLL_MS)
      await this.#run.simulation.sleep(1000 * POLL_MS);
    const left = list();
    this.#shared.verdicts.require(
      'backlog-drains',
      left.length === 0,
      () => `${left[0]} is left after ${DRAINS_WITHIN_MS} ms without faults, with ${left.length - 1} more`,
    );
  }
}
