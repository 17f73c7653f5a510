import { CommandRefused } from '../../../../src/common/errors.ts';
import { BASE_BYTES } from '../../../../src/common/memory-factors.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import { type DefinedHooks, definedHooksOf } from '../../../../src/definition/replica/plugin/internals.ts';
import type { EvaluationHooks } from '../../../../src/definition/replica/writes/evaluation.ts';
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
import { backlogOf } from './backlog.ts';
import { defineDepot, depotWithoutQueue } from './depot.ts';
import type { Shared } from './holder-program.ts';
import { Holdings, leaseName } from './holdings.ts';
import { QueueOperator } from './operator.ts';
import { produce } from './producer.ts';
import { QueueHistory } from './queue-history.ts';
import { DELAY_MS_MAX, StepSource } from './step-source.ts';
import { type CheckerName, Verdicts } from './verdicts.ts';
import { GROUP, WorkerProcesses } from './worker-processes.ts';

/** The guard ignores a state below 4 MiB, which is about the capacity of this heap. */
const SMALL_HEAP_BYTES = BASE_BYTES + 10 * 2 ** 20;
const DRAINS_WITHIN_MS = 45_000;
/** The workload goes on for about this long between a backup and its restore, and after that. */
const AFTER_BACKUP = { fromUs: 1000, toUs: 200_000 };
const AFTER_RESTORE_US = 1_000_000;
/** A worker opens a failed watch again within this time. */
const WATCHES_RECOVER_US = 2_000_000;
const POLL_MS = 100;

/** `workload.queues`: a producer, an operator, workers and the holders of leases use a definition during the faults. */
export class SimulatedQueues implements Extension {
  readonly #run: SimulatedRun;
  readonly #spec: QueuesSpec;
  readonly #hosts: OwnHosts;
  readonly #random: SimulatedRandom;
  readonly #shared: Shared;
  readonly #processes: WorkerProcesses;
  readonly #healed = new AbortController();
  readonly #drained = new AbortController();
  readonly #withoutQueue = new Set<NodeId>();
  #isClusterLost = false;
  #calmFromMs = Infinity;
  #producer: Promise<unknown> = Promise.resolve();
  #workers: Promise<unknown> = Promise.resolve();

  constructor(run: SimulatedRun, spec: QueuesSpec) {
    const random = run.simulation.random.stream('the queues');
    const ordered = random.chance(400);
    const options = {
      attemptsMax: pick(random, [1, 3, 6]),
      retryMs: pick(random, [1, 50]),
      timeoutMs: pick(random, [500, 2000]),
      ordered,
      groupConcurrency: ordered || random.chance(300) ? undefined : pick(random, [1, 2]),
    };
    // In a lasting shortage, `taskEnded` could never store its record.
    const hasTaskEnded = !spec.shortage && random.chance(750);
    const failures = [null, new Error('flaky'), new CommandRefused('flaky')];
    const ends = random.stream('ends');
    const failureOfEnd = (): Error | null => (this.#healed.signal.aborted ? null : pick(ends, failures));
    const verdicts = new Verdicts(run);
    const holdings = new Holdings(verdicts);
    const history = new QueueHistory(run, verdicts, holdings, { ...options, hasTaskEnded });
    this.#run = run;
    this.#spec = spec;
    this.#hosts = new OwnHosts(run, 'queues', [GROUP]);
    this.#random = random;
    this.#shared = {
      depot: defineDepot(options, hasTaskEnded ? failureOfEnd : undefined),
      verdicts,
      holdings,
      history,
      steps: new StepSource(run, history, random.stream('steps')),
      timeoutMs: options.timeoutMs,
      isClusterLost: () => this.#isClusterLost,
      calmMsSince: (timeMs) => run.cluster.nowMs - Math.max(timeMs, this.#calmFromMs),
      healed: this.#healed.signal,
      drained: this.#drained.signal,
    };
    this.#processes = new WorkerProcesses(run, this.#hosts, this.#shared);
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    this.#hosts.start(machine, process, () => this.#optionsOf(machine));
  }

  drive(): GroupDriver {
    return { checkers: this.#shared.verdicts.checkers, start: () => this.#start() };
  }

  async heal(): Promise<void> {
    const { verdicts, history } = this.#shared;
    const { simulation, cluster } = this.#run;
    const { clock } = cluster.machine(cluster.bootstrapIds[0] as NodeId);
    if (!this.#spec.restore) this.#healed.abort();
    const missed = await runToEnd(this.#run, async () => {
      if (this.#spec.restore) await this.#restore();
      this.#healed.abort();
      for (const id of [...this.#withoutQueue]) await this.#hosts.restart(id, () => this.#optionsOf(id));
      await this.#producer;
      await simulation.sleep(1000 * DELAY_MS_MAX);
      await this.#awaitEmpty('backlog-drains', () => backlogOf(history, clock.wallMs));
      await this.#cancelInCalm();
      await this.#awaitEmpty('backlog-drains', () => backlogOf(history, clock.wallMs));
      this.#drained.abort();
      await this.#workers;
      await this.#awaitEmpty('backlog-drains', () => [...history.leases.keys()].map(leaseName));
      await this.#awaitEmpty('ends-reported', () =>
        history.model.state.ends.map(({ id }) => `the call of \`taskEnded\` for the task ${id}`),
      );
      await this.#hosts.close();
    });
    verdicts.require('backlog-drains', missed === null, () => `the workers did not close ${missed}`);
  }

  /** The workload goes on meanwhile, so the workers bring the claims of the former cluster to the new one. */
  async #restore(): Promise<void> {
    const { history } = this.#shared;
    const { simulation } = this.#run;
    const isBusy = (): boolean => history.rows.values().some(({ state }) => state === 'running');
    for (let polls = 0; polls < 10 && !isBusy(); polls += 1) await simulation.sleep(1000 * POLL_MS);
    // Workers that are cut off keep their reports for the new cluster.
    this.#isClusterLost = this.#random.chance(700);
    const backup = await this.#hosts.backUp(GROUP);
    await simulation.sleep(this.#random.duration(AFTER_BACKUP));
    await this.#hosts.restore(
      backup,
      (index) => history.onRestored(index),
      (id) => this.#optionsOf(id),
    );
    this.#isClusterLost = false;
    await simulation.sleep(AFTER_RESTORE_US);
  }

  /** A fault may delay a watch for any time, so only this last task shows whether a stop aborts a signal promptly. */
  async #cancelInCalm(): Promise<void> {
    const { depot, steps, verdicts } = this.#shared;
    await this.#run.simulation.sleep(WATCHES_RECOVER_US);
    this.#calmFromMs = this.#run.cluster.nowMs;
    const client = this.#processes.connect('canceller', this.#random.stream('canceller')).newClient();
    const job = { serial: steps.serial(), kind: 'cancels', padding: '' } as const;
    await depot
      .bind(client as CallTarget)
      .change([{ do: 'add', job, options: {} }])
      .catch((error: unknown) => verdicts.onError('add', error));
    await client.close();
  }

  #start(): void {
    const [run, shared, processes] = [this.#run, this.#shared, this.#processes];
    const random = this.#random.stream('producer');
    const { newClient, options } = processes.connect('producer', random);
    const client = newClient();
    this.#producer = Promise.all([
      produce(run, shared, client as CallTarget, random).then(() => client.close()),
      new QueueOperator(shared, options, this.#random.stream('operator')).run(),
    ]);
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
    const perMille = history.rows.size === 0 ? 200 : 600;
    const lacksQueue = deploys && !healed.aborted && this.#random.chance(perMille);
    if (lacksQueue) this.#withoutQueue.add(id);
    else this.#withoutQueue.delete(id);
    const stateMachine = (lacksQueue ? depotWithoutQueue : depot).create();
    const { database, evaluation } = definedHooksOf(stateMachine[hooks]) as DefinedHooks;
    history.calls.attach(evaluation as EvaluationHooks);
    return {
      ...(shortage && { heap: heapWithLimit(SMALL_HEAP_BYTES) }),
      serveAdmin: { insecure: true },
      groups: () => ({
        stateMachine,
        serveClients: true,
        commandBytesMax: commandBytes,
        observer(observation) {
          if (observation.kind === 'applied') history.onApplied(observation.entry, database);
        },
      }),
    };
  }

  async #awaitEmpty(checker: CheckerName, list: () => readonly string[]): Promise<void> {
    for (let leftMs = DRAINS_WITHIN_MS; leftMs > 0 && list().length > 0; leftMs -= POLL_MS)
      await this.#run.simulation.sleep(1000 * POLL_MS);
    const left = list();
    this.#shared.verdicts.require(
      checker,
      left.length === 0,
      () => `${left[0]} is left after ${DRAINS_WITHIN_MS} ms without faults, with ${left.length - 1} more`,
    );
  }
}
