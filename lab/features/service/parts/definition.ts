import { sleep } from '../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { MemberModule } from '../../../../src/service/options.ts';
import { flag } from '../../../scenario/settings.ts';
import type { Bursts } from '../../../workload/bursts.ts';
import type { SimulatedServiceOptions } from '../../../world/simulated/service/service-process.ts';
import { CheckedLedger, LedgerChecker } from '../../definition/checked-ledger.ts';
import { defineLedger, ledgerOptions } from '../../definition/ledger.ts';
import { LedgerCalls } from '../../definition/ledger-calls.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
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
  },
  situations: {
    'src/service/module.js': {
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
  readonly checkers: readonly [LedgerChecker];
  readonly #context: ServiceRun;
  readonly #calls: LedgerCalls;
  readonly #bursts: Bursts;
  /** The instances that have been ready. Their next start is a deploy. */
  readonly #started = new Set<NodeId>();
  #isStopped = false;

  constructor(context: ServiceRun) {
    const { run } = context;
    this.checkers = [new LedgerChecker({ idempotencyMs: IDEMPOTENCY_MS }, run.report)];
    this.#context = context;
    this.#calls = new LedgerCalls(this.checkers[0], run.simulation.random.stream('the ledger'));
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
    const machine = { ...definition, create: () => new CheckedLedger(versions, this.checkers[0]) };
    const node: MemberModule['node'] = (group) => ({
      ...options.module?.node?.(group),
      ...(group === 'machine' && { versionActivation: 'automatic' }),
    });
    return {
      ...options,
      module: { ...options.module, machine: machine as never, node, allowClientBackups: true },
    };
  }

  async onReady({ service, threads, signal }: Running): Promise<void> {
    this.#started.add(threads.machine.id);
    while (!this.#isStopped && !signal.aborted) {
      await this.#bursts.make(() => this.#calls.make(service.machine(), TIMEOUT_MS));
      await sleep(threads.app.clock, INTERVAL_MS, signal);
    }
  }

  heal(): void {
    this.#isStopped = true;
  }

  async check(): Promise<void> {
    const { step, instances } = this.#context;
    const ledger = defineLedger(ledgerOptions({ min: 1, max: 1 }, IDEMPOTENCY_MS));
    for (const { running } of instances())
      await step('serve its definition', () =>
        ledger
          .bind((running as Running).service.machine())
          .transfer({ request: 0, from: 0, to: 0, amount: 0 })
          .catch(ignoreRefusal),
      );
  }
}

function ignoreRefusal(error: unknown): void {
  if (Object(error).code !== 'KONTIKI_COMMAND_REFUSED') throw error;
}
