import type { Observation } from '../../../../../src/node/base/observation.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../../src/service/options.ts';
import { flag } from '../../../../model/scenario/settings.ts';
import type { Bursts } from '../../../../worlds/workload/bursts.ts';
import { isExcused } from '../../../../worlds/workload/excused-errors.ts';
import { KvStateMachine } from '../../../../worlds/workload/kv.ts';
import type { SimulatedServiceOptions } from '../../../../worlds/world/simulated/service/service-process.ts';
import { hasStep } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
import { withSettings } from './with-settings.ts';

const RESTART_AFTER_US = 1_500_000;

export const ownMachinePart: ServicePart = {
  name: 'machine',
  settings: {
    machine: flag()
      .optional()
      .describe(
        "Gives the service a state machine of the user's, which `state-machine` faults affect. Default: false.",
      ),
  },
  generate(random, document) {
    const { alone, isolate } = Object(document.workload.service);
    if (!alone || !random.chance(isolate ? 450 : 100)) return document;
    const fault = { 'state-machine': { on: pick(random, ['n1', 'leader of machine', 'all']), throw: 1 } };
    const steps = hasStep(document, 'delete-directory') ? [] : [{ at: random.integer(0, 5000), fault }];
    return { ...withSettings(document, { machine: true }), timeline: [...document.timeline, ...steps] };
  },
  simulate: (context) =>
    context.spec.machine && !context.spec.definition ? new OwnMachine(context) : undefined,
};

/** Writes to the group `machine`, and checks what a member does when a command throws. */
class OwnMachine implements ServiceDriver {
  readonly #checker = {
    name: 'service-machine',
    property:
      "The user's state machine keeps its writes. If it throws, the service fails, or with `isolate` only that group stops.",
    hasExamined: false,
  };
  readonly checkers = [this.#checker];
  readonly #context: ServiceRun;
  readonly #bursts: Bursts;
  #written = 0;
  #isStopped = false;

  constructor(context: ServiceRun) {
    this.#context = context;
    this.#bursts = context.run.bursts('the machine');
  }

  options(
    options: SimulatedServiceOptions,
    { machine: { id }, worker }: Running['threads'],
  ): SimulatedServiceOptions {
    const machine = () => {
      const { stateMachineFaults } = this.#context.run.cluster.machine(id);
      const inner = new KvStateMachine();
      return { stateMachine: this.#isStopped ? inner : stateMachineFaults.wrap(inner, worker) };
    };
    return { ...options, module: { ...options.module, machine, allowClientBackups: true } };
  }

  async onReady({ service, threads, signal }: Running): Promise<void> {
    while (!this.#isStopped && !signal.aborted) {
      await this.#bursts
        .make(() => this.#writeAndRead(service))
        .catch((error) => {
          if (!isExcused(this.#context.run.scenario, error)) throw error;
        });
      await sleep(threads.app.clock, 900, signal);
    }
  }

  /** The operator restarts a member whose group has been isolated. */
  observe(member: NodeId, group: ServiceGroup, observation: Observation): void {
    const { run, spec, instances } = this.#context;
    if (
      !spec.isolate ||
      group !== 'machine' ||
      observation.kind !== 'stopped' ||
      !isOfCommand(observation.error)
    )
      return;
    const instance = instances().find(({ id }) => id === member);
    const boot = instance?.boot;
    if (boot) run.simulation.schedule(RESTART_AFTER_US, `${member} is restarted`, () => instance.exit(boot));
  }

  explains(member: NodeId, error: unknown): boolean {
    const { run, spec } = this.#context;
    return (
      !spec.isolate && run.cluster.machine(member).hasThrown && [error, Object(error).cause].some(isOfCommand)
    );
  }

  async heal(): Promise<void> {
    const { run, step } = this.#context;
    this.#isStopped = true;
    await step('restart its isolated members', () => run.simulation.sleep(RESTART_AFTER_US));
  }

  async check(): Promise<void> {
    for (const { running } of this.#context.instances())
      await this.#context.step('serve its state machine', () =>
        this.#writeAndRead((running as Running).service),
      );
  }

  async #writeAndRead(service: Running['service']): Promise<void> {
    const value = ++this.#written;
    const key = `k${value}`;
    await service.machine().propose({ kind: 'write', key, value });
    const found = Object(await service.machine().read({ kind: 'read', key })).value;
    this.#checker.hasExamined = true;
    if (found !== value)
      this.#context.run.report(this.#checker.name, `${service.id} wrote ${value}, and then read ${found}`);
  }
}

const isOfCommand = (error: unknown): boolean => Object(error).reason === 'apply-failed';
