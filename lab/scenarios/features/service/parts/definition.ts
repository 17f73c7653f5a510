import type { VersionRange } from '../../../../../src/common/status/node-status.ts';
import type { Observation } from '../../../../../src/node/base/observation.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { MemberModule, ServiceGroup } from '../../../../../src/service/options.ts';
import { flag, keyword } from '../../../../model/scenario/settings.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import type { Bursts } from '../../../../worlds/workload/bursts.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import { CheckedLedger, LedgerChecker } from '../../definition/checked-ledger.ts';
import { defineLedger, ledgerOptions } from '../../definition/ledger.ts';
import { LedgerCalls } from '../../definition/ledger-calls.ts';
import { OverdueTimers } from '../../definition/overdue-timers.ts';
import { CheckedWrites } from '../../definition/writes/checked-writes.ts';
import { HandlerRuns, IN_SERVICE } from '../../definition/writes/handler-runs.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
import { ServiceWatches } from './definition-watches.ts';
import { withSettings } from './with-settings.ts';

const IDEMPOTENCY_MS = 2000;
const INTERVAL_MS = 300;
const TIMEOUT_MS = 2000;

export const definitionPart: ServicePart = {
  name: 'definition',
  settings: {
    definition: flag()
      .optional()
      .describe(
        'Gives the service the ledger of `workload.definition`, in place of `machine`. A member that restarts gets its version 2. Default: false.',
      ),
    replicate: keyword(['commands', 'writes'])
      .optional()
      .describe(
        'The option `replicate` of that ledger. With `writes`, some results exceed 16 KiB. Default: `commands`.',
      ),
    watches: flag()
      .optional()
      .describe('Whether the instances watch queries of that ledger. Default: false.'),
  },
  situations: {
    'src/service/inputs/module.js': {
      'a service runs a definition': ['const definition = module.machine;', 'isDefinition(module.machine)'],
    },
  },
  generate(random, document) {
    const { alone, machine } = Object(document.workload.service);
    return alone && !machine && random.chance(150) ? withSettings(document, { definition: true }) : document;
  },
  simulate: (context) => (context.spec.definition ? new ServiceLedger(context) : undefined),
};

/** Calls the ledger through `start()`, on members and client instances. */
class ServiceLedger implements ServiceDriver {
  readonly checkers: readonly [LedgerChecker, OverdueTimers, ...Checker[]];
  /** Null if the ledger replicates commands. */
  readonly #runs: HandlerRuns | null;
  readonly #watches: ServiceWatches | null;
  readonly #ledgers = new Map<NodeId, CheckedLedger>();
  readonly #context: ServiceRun;
  readonly #calls: LedgerCalls;
  readonly #bursts: Bursts;
  /** The instances that have been ready. Their next start is a deploy. */
  readonly #started = new Set<NodeId>();
  #isStopped = false;

  constructor(context: ServiceRun) {
    const { run, spec } = context;
    const hasWrites = spec.replicate === 'writes';
    this.#runs = hasWrites
      ? new HandlerRuns(run.scenario, run.simulation.random.stream("the ledger's handlers"), IN_SERVICE)
      : null;
    this.#watches = spec.watches ? new ServiceWatches(context) : null;
    this.checkers = [
      new LedgerChecker({ idempotencyMs: IDEMPOTENCY_MS }, run.report),
      new OverdueTimers(run),
      ...(this.#watches === null ? [] : [this.#watches.checker]),
    ];
    this.#context = context;
    this.#calls = new LedgerCalls(
      run.scenario,
      this.checkers[0],
      run.simulation.random.stream('the ledger'),
      hasWrites,
    );
    this.#bursts = run.bursts('the ledger');
  }

  options(
    options: SimulatedServiceOptions,
    { machine: { id } }: Running['threads'],
  ): SimulatedServiceOptions {
    // A member that is added later must support the version that may be active by then.
    const isFirst = !this.#started.has(id) && this.#context.run.cluster.bootstrapIds.includes(id);
    const versions = { min: 1, max: isFirst ? 1 : 2 };
    const definition = defineLedger(ledgerOptions(versions, IDEMPOTENCY_MS));
    const machine = { ...definition, create: () => this.#newLedger(id, versions) };
    const node: MemberModule['node'] = (group) => ({
      ...options.module?.node?.(group),
      ...(group === 'machine' && { versionActivation: 'automatic' }),
    });
    return {
      ...options,
      module: { ...options.module, machine: machine as never, node, allowClientBackups: true },
    };
  }

  async onReady(running: Running): Promise<void> {
    const { service, threads, signal } = running;
    void this.#watches?.watchOn(running, () => this.#isStopped);
    this.#started.add(threads.machine.id);
    while (!this.#isStopped && !signal.aborted) {
      await this.#bursts.make(() => this.#calls.make(service.machine(), TIMEOUT_MS));
      await sleep(threads.app.clock, INTERVAL_MS, signal);
    }
  }

  observe(member: NodeId, group: ServiceGroup, observation: Observation): void {
    if (group === 'machine') this.#watches?.checker.stale.observe(member, observation);
    const ledger = this.#ledgers.get(member);
    if (group === 'machine' && observation.kind === 'applied' && ledger !== undefined)
      this.#watches?.checker.onApplied(member, ledger, observation.entry.index);
  }

  sample(): void {
    const { viewOf, instances } = this.#context;
    const leader = instances().find(({ id }) => id === viewOf('machine')?.leader());
    this.checkers[1].sample(
      leader?.host?.nodes.get('machine')?.status(),
      leader && this.#ledgers.get(leader.id),
    );
  }

  heal(): void {
    this.#isStopped = true;
    if (this.#runs !== null) this.#runs.mayFail = false;
  }

  async checkLive(): Promise<void> {
    const watches = this.#watches;
    if (watches !== null) await this.#context.step('update its watches', () => watches.catchUp());
  }

  async check(): Promise<void> {
    const { step, instances } = this.#context;
    const ledger = defineLedger(ledgerOptions({ min: 1, max: 1 }, IDEMPOTENCY_MS));
    for (const [at, { running }] of instances().entries())
      await step('serve its definition', () =>
        ledger
          .bind((running as Running).service.machine())
          .transfer({ request: -1 - at, from: 0, to: 0, amount: 0 })
          .catch(ignoreRefusal),
      );
  }

  #newLedger(member: NodeId, versions: VersionRange): CheckedLedger {
    const [checker] = this.checkers;
    const ledger =
      this.#runs === null
        ? new CheckedLedger(versions, checker)
        : new CheckedWrites(versions, checker, this.#runs, 1);
    this.#ledgers.set(member, ledger);
    this.#watches?.checker.follow(ledger);
    return ledger;
  }
}

/** A handler may draw an invalid index key even after the faults (`useTags`), and the model then checks its failure. */
function ignoreRefusal(error: unknown): void {
  const isPlanned = String(error).includes('the index tags.day');
  if (!isPlanned && Object(error).code !== 'KONTIKI_COMMAND_REFUSED') throw error;
}
