import { sleep } from '../../../../../src/platform/timer.ts';
import { statementsIn } from '../../../../../src/sqlite/database/commands/commands.ts';
import { type FeatureFault, hasFault } from '../../../../model/scenario/fault-traits.ts';
import type { ServiceLoad } from '../../../../model/scenario/feature-specs.ts';
import type { Fault } from '../../../../model/scenario/scenario.ts';
import { duration, integer, section, selector } from '../../../../model/scenario/settings.ts';
import {
  effective,
  type FaultHandle,
  skipped,
  type Targets,
} from '../../../../worlds/faults/active-fault.ts';
import { addUntilHealed } from '../../../../worlds/world/fault-effects/holds.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import type { ScenarioDocument, Settings } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import { RateRecovers } from '../../overload/rate-recovers.ts';
import type { Running, ServiceDriver, ServiceInstance, ServicePart, ServiceRun } from './contract.ts';
import { followWriters, workDoneBy } from './writer-calls.ts';

/** The other users of the table `tally` stay below this number. */
const FIRST_NUMBER = 1_000_000_000;
const ENDLESS_MS = 3_600_000;
/**
 * After a partition, TCP can resume one direction of a connection seconds before the other. A client waits this long on a
 * connection that has just recovered (docs/reference/clients.md#connections).
 */
const RECOVERED_CONNECTION_MS = 4000;
const insertTaking = (ms: number): string => `INSERT INTO tally /* takes ${ms} ms */ SELECT ?, 0`;
const COST = /\/\* takes ([\d.]+) ms \*\//;

const load = section({
  'writes-per-second': integer(1, 10_000).describe(
    'The rate of all callers together. They run on the client instances, or on the members if there are none.',
  ),
  cost: duration({ positive: true }).describe('How long each write keeps a writer busy, also in its trial.'),
  timeout: duration({ positive: true }).describe('When a caller gives up.'),
})
  .transform(
    (given): ServiceLoad => ({
      writesPerSecond: given['writes-per-second'],
      costMs: given.cost,
      timeoutMs: given.timeout,
    }),
  )
  .optional()
  .describe('SQL writes that arrive at a fixed rate, whether or not earlier ones have ended.');

const surge = section({
  on: selector.describe('The machines whose instances make the extra calls.'),
  times: integer(1, 100).default(1).describe('The factor by which their rate grows.'),
  'endless-writes': integer(0, 100)
    .default(0)
    .describe('The number of writes that never end, which one of them sends at the start.'),
})
  .transform(
    ({ 'endless-writes': endlessWrites, ...rest }): Fault => ({ kind: 'surge', endlessWrites, ...rest }),
  )
  .optional()
  .describe('Adds to `workload.service.load`.');

/** `workload.service.load` and `surge` steps. */
export const loadPart: ServicePart = {
  name: 'load',
  settings: { load },
  steps: { surge },
  situations: {
    'src/sqlite/database/client/write-groups.js': {
      'a group of writes stays open behind a backlog': 'this.#lingering.start(LINGER_MS, this.flush);',
    },
    'src/node/proposals/batcher.js': {
      'a trial ends in the middle of a batch': ['const isCut = admitted < offered;', 'admitted < offered'],
      'a call is dropped from a backlog': 'proposal.request.fail(error);',
    },
    'src/node/proposals/proposal-queue.js': {
      'a write is appended after its caller has left': [
        'this.#proposeAll(admitted, false, propose, leader);',
        'admitted.some((one) => one.request.settled)',
      ],
    },
  },
  generate(random, document) {
    if (random.chance(200)) return generateBacklog(random, document);
    if (!random.chance(100)) return document;
    const service = {
      ...Object(document.workload.service),
      load: { 'writes-per-second': 4, cost: '60ms', timeout: '3s' },
    };
    const step = { at: random.integer(0, 5000), for: 1000, fault: { surge: { on: 'all', times: 8 } } };
    return {
      ...document,
      workload: { ...document.workload, service },
      timeline: [...document.timeline, step],
    };
  },
  simulate: (context) => (context.spec.load ? new Load(context, context.spec.load) : undefined),
};

/** The load keeps the leader's writer busy for up to two thirds of the time, and one fault lets calls pile up. */
function generateBacklog(random: SimulatedRandom, document: ScenarioDocument): ScenarioDocument {
  const on = pick(random, ['leader of sql', 'leader of sql', 'all', 'n1']);
  const fault = pick<Settings>(random, [
    { surge: { on: 'all', times: random.integer(3, 6) } },
    { surge: { on, times: pick(random, [1, 4]), 'endless-writes': random.integer(2, 6) } },
    { hang: { on } },
    { hang: { on: 'leader of sql' } },
    pick<Settings>(random, [{ disk: { on, hang: true } }, { partition: 'leader of sql' }]),
  ]);
  const steady = { 'writes-per-second': 15, cost: pick(random, ['10ms', '20ms', '20ms']), timeout: '1500ms' };
  return {
    ...document,
    cluster: {
      replicas: 3,
      options: { node: { applyStallMs: 1000, sessionWindow: pick(random, [8, 256, 256]) } },
    },
    network: {},
    disk: {},
    workload: {
      clients: 1,
      'operations-per-second': 1,
      keys: 1,
      service: { alone: true, jobs: false, clients: pick(random, [0, 1]), load: steady },
    },
    duration: 'partition' in fault ? 10 + RECOVERED_CONNECTION_MS / 1000 : 10,
    timeline: [{ at: 1500, for: random.integer(2500, 4000), fault }],
    expect: { 'recovery-within': '30s', 'rate-recovers': true },
  };
}

interface Write {
  readonly atMs: number;
  outcome: 'ok' | 'failed' | 'unknown';
}

class Load implements ServiceDriver {
  readonly checkers: readonly RateRecovers[];
  readonly #context: ServiceRun;
  readonly #spec: ServiceLoad;
  readonly #writes: Write[] = [];
  readonly #surges: { readonly on: readonly string[]; readonly times: number }[] = [];
  /** The writes in progress, and the threads of their callers. */
  readonly #pending = new Map<Write, Running['threads']['app']>();
  #hasStarted = false;
  #isStopped = false;

  constructor(context: ServiceRun, spec: ServiceLoad) {
    const { scenario, faultTimes } = context.run;
    const lingers = Boolean(context.spec.clients) && hasFault(scenario, 'partition');
    const effectTimes = (): readonly number[] =>
      faultTimes().flatMap((atMs) => (lingers ? [atMs, atMs + RECOVERED_CONNECTION_MS] : atMs));
    const checker = new RateRecovers(effectTimes, spec.timeoutMs, () =>
      this.#writes.map(({ atMs, outcome }) => ({ atMs, hasSucceeded: outcome === 'ok' })),
    );
    this.#context = context;
    this.#spec = spec;
    this.checkers = scenario.expect.rateRecovers ? [checker] : [];
  }

  options(options: SimulatedServiceOptions, { worker }: Running['threads']): SimulatedServiceOptions {
    followWriters(worker, (writer) => ({
      onResult(call, result) {
        for (const [text] of workDoneBy(call, result).flatMap(({ sql }) => statementsIn(sql)))
          writer.spend(Number(COST.exec(text)?.[1] ?? 0));
      },
    }));
    if (this.#isStopped || !options.sql) return options;
    const sql = Object(options.sql);
    return { ...options, sql: { ...sql, client: { ...sql.client, timeoutMs: this.#spec.timeoutMs } } };
  }

  onReady(running: Running): void {
    if (this.#context.hasSql) void this.#keepWriting(running);
  }

  start(): void {
    this.#hasStarted = true;
  }

  inject(fault: FeatureFault, targets: Targets): FaultHandle | undefined {
    if (fault.kind !== 'surge') return undefined;
    // `all` selects only members, but client instances can run on spares.
    const on = fault.on.kind === 'all' ? this.#context.run.cluster.machineIds : targets.on;
    if (fault.endlessWrites === 0 && !this.#callers.some(({ runsOn }) => on.includes(runsOn)))
      return skipped('no caller of the load runs there');
    const sender = this.#context
      .instances()
      .find(({ runsOn, running }) => running && on.includes(runsOn))?.running;
    if (!sender || !this.#context.hasSql) return skipped('no instance with SQL was ready');
    void sender.threads.app.run(() => {
      for (let count = 0; count < fault.endlessWrites; count += 1) void this.#write(sender, ENDLESS_MS);
    });
    return effective(addUntilHealed(this.#surges, { on, times: fault.times }));
  }

  stopLoad(): void {
    this.#isStopped = true;
  }

  async heal(): Promise<void> {
    const context = this.#context;
    // The calls of an instance that has crashed never end.
    await context.step('end its load', () =>
      context.until(() => ![...this.#pending.values()].some(({ alive }) => alive), this.#spec.timeoutMs),
    );
  }

  async check(): Promise<void> {
    const context = this.#context;
    if (!context.hasSql) return;
    await context.step('count the writes of its load', async () => {
      const { service } = context.instances().flatMap(({ running }) => running ?? [])[0] as Running;
      const { rows } = await service.sql.execute('SELECT number, count(*) FROM tally GROUP BY number');
      const counts = new Map(rows.map((row) => [Number(row[0]) - FIRST_NUMBER, Number(row[1])]));
      for (const [number, { outcome }] of this.#writes.entries()) {
        const count = counts.get(number) ?? 0;
        if (outcome === 'unknown' ? count > 1 : count !== Number(outcome === 'ok'))
          context.run.report(
            'sql-serializable',
            `write ${number} of the load (${outcome}) took effect ${count} times`,
          );
      }
    });
  }

  /** The client instances, or the members if there are none. */
  get #callers(): readonly ServiceInstance[] {
    return this.#context.instances().slice(-(this.#context.spec.clients ?? 0));
  }

  async #keepWriting(running: Running): Promise<void> {
    const {
      service,
      threads: { app },
      signal,
    } = running;
    while (!this.#isStopped && !signal.aborted) {
      const instances = this.#callers;
      const machine = instances.find(({ id }) => id === service.id)?.runsOn;
      if (machine === undefined) return;
      if (this.#hasStarted) void this.#write(running, this.#spec.costMs);
      const times = this.#surges.findLast(({ on }) => on.includes(machine))?.times ?? 1;
      const meanMs = (1000 * instances.length) / (times * this.#spec.writesPerSecond);
      await sleep(app.clock, (meanMs * app.random.integer(50, 151)) / 100, signal);
    }
  }

  /** Concurrent calls of `execute` can share a command, and a `batch` never does. */
  async #write({ service: { sql }, threads: { app } }: Running, costMs: number): Promise<void> {
    const write: Write = {
      atMs: this.#context.run.cluster.nowMs,
      outcome: 'unknown',
    };
    const statement = { sql: insertTaking(costMs), args: [FIRST_NUMBER + this.#writes.push(write) - 1] };
    this.#pending.set(write, app);
    write.outcome = await (app.random.chance(700) ? sql.execute(statement) : sql.batch([statement])).then(
      () => 'ok' as const,
      (error: unknown) => (Object(error).outcomeKnown === false ? 'unknown' : 'failed'),
    );
    this.#pending.delete(write);
  }
}
