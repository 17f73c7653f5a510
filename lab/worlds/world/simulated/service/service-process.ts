import { OutcomeUnknown } from '../../../../../src/common/errors.ts';
import type { RaftHost } from '../../../../../src/host/raft-host.ts';
import { channels, type EventMessage } from '../../../../../src/node/base/channels.ts';
import type { Observation } from '../../../../../src/node/base/observation.ts';
import type { NamedCaller } from '../../../../../src/platform/grants.ts';
import { simulatedHeap } from '../../../../../src/platform/heap.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import { Member } from '../../../../../src/service/member.ts';
import type { ToMember } from '../../../../../src/service/messages.ts';
import type { MemberModule, ServiceGroup, ServiceOptions } from '../../../../../src/service/options.ts';
import type { MemberPlatform, Port, ServicePlatform } from '../../../../../src/service/platform.ts';
import { type Service, startOn } from '../../../../../src/service/service.ts';
import { fileStorage } from '../../../../../src/storage/index.ts';
import type { Transport } from '../../../../../src/transport/contract.ts';
import { heapWithLimit } from '../engine/heap.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { Hardware } from '../hardware.ts';
import type { SimulatedNetwork } from '../network/network.ts';
import { messageWiring, type Wiring } from '../wiring.ts';
import { simulatedChannel } from './ports.ts';
import type { SqlFiles } from './sql-files.ts';
import { type EnterThread, SimulatedThread } from './thread.ts';

/** The machine on which one instance of a service runs. All of it outlives the instance's processes. */
export interface ServiceMachine {
  readonly id: NodeId;
  /** Names the processes, and so their random streams. Default: `id`. */
  readonly name?: string;
  /** The ids of all members. */
  readonly members: readonly NodeId[];
  /** Makes the instance a client, which uses the links of the machine with this name. */
  readonly clientOn?: NodeId;
  /** The name and the grants of a client's credential. Default: it has all rights. */
  readonly caller?: NamedCaller | undefined;
  readonly hardware: Hardware;
  readonly network: SimulatedNetwork;
  /** Default: whole messages on `network`. */
  readonly wiring?: () => Wiring;
  readonly sqlFiles: SqlFiles;
  readonly enter?: EnterThread;
  readonly observe?: ((group: ServiceGroup, observation: Observation) => void) | undefined;
}

/** The options of `start` that do not depend on the machine. */
export type SimulatedServiceOptions = Pick<
  ServiceOptions,
  'sql' | 'node' | 'coordinator' | 'storage' | 'logger' | 'onGroupFailure' | 'waitUntilReady'
> & {
  readonly module?: MemberModule | undefined;
  /** Turns the memory guard on. */
  readonly heapBytes?: number;
};

/** The member's directory on the simulated disk. */
export const SERVICE_DIRECTORY = '/kontiki-service';

export const serviceAddress = (id: NodeId): string => `${id}:7100`;

/** The chance that a connection of a client instance breaks just before an answer. */
const CLIENT_BREAKS_PER_MILLE = 10;

export const silentLogger = { info() {}, warn() {}, error() {} };

/**
 * The production `Service` and its member in a simulated process. Pause or kill that process to affect the whole instance,
 * and kill it at the end of a run, which releases its resources.
 */
export class ServiceProcess {
  readonly process: SimulatedProcess;
  /** The application's thread. */
  readonly app: SimulatedThread;
  /** The member's thread. */
  readonly worker: SimulatedThread;
  /** The path of the member's messages to the application. Pause it to hold back the answers to calls. */
  readonly answers: SimulatedThread;
  /** Called with each request of the client protocol that the application's thread sends to its member. */
  readonly requestListeners = new Set<(group: string | undefined, request: Uint8Array) => void>();
  readonly #groups = new WeakMap<Port, string>();
  readonly #machine: ServiceMachine;
  readonly #wiring: Wiring;
  /** Rejects the calls in progress. */
  readonly #calls = new Set<(error: Error) => void>();
  #member: Member | null = null;

  constructor(machine: ServiceMachine, process: SimulatedProcess) {
    const {
      hardware: { clock },
      enter,
    } = machine;
    this.#machine = machine;
    this.#wiring = machine.wiring?.() ?? messageWiring(machine.network);
    this.process = process;
    this.app = new SimulatedThread(process, 'app', clock, enter);
    this.worker = new SimulatedThread(process, 'worker', clock, enter);
    this.answers = new SimulatedThread(this.app, 'answers', clock);
    machine.sqlFiles.storeOn(machine.hardware.device);
    process.onKill((power) => machine.sqlFiles.onKilled(power));
    process.onKill(() => {
      for (const reject of this.#calls) reject(new OutcomeUnknown(`the process of ${machine.id} died`));
    });
  }

  get machine(): ServiceMachine {
    return this.#machine;
  }

  /** Runs `work` for a caller outside the process, whose connection breaks if the process dies. */
  call<Result>(work: () => Promise<Result>, thread = this.app): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#calls.add(reject);
      void thread
        .run(work)
        .then(resolve, reject)
        .then(() => this.#calls.delete(reject));
    });
  }

  /** Null until the member has opened its host. */
  get host(): RaftHost | null {
    return this.#member?.host ?? null;
  }

  /** Does what `start` of `kontiki/service` does. Call it once, on the application's thread. */
  start<Value>({ module = {}, heapBytes, ...options }: SimulatedServiceOptions): Promise<Service<Value>> {
    const { id, members, clientOn, caller } = this.#machine;
    const platform: ServicePlatform = {
      clock: this.app.clock,
      random: this.app.random.stream('clients'),
      variables: clientOn === undefined ? {} : { KONTIKI_ROLE: 'client' },
      dial: this.#wiring.dial({
        process: this.app,
        clock: this.app.clock,
        sharesLinksOf: clientOn ?? id,
        random: this.app.random.stream('connections'),
        breaksPerMille: CLIENT_BREAKS_PER_MILLE,
        caller,
      }),
      processName: this.process.name,
      dialChild: this.#machine.sqlFiles.dialFrom(this.app),
      channel: () => this.#channel(),
      startMember: (port, settings) =>
        void this.worker.run(() => {
          this.#member = new Member(port, settings, this.#observed(module), this.#memberPlatform(heapBytes));
          return this.#member.run();
        }),
    };
    return startOn(platform, {
      logger: silentLogger,
      ...options,
      id,
      endpoints: members.map((member) => `${member}=${serviceAddress(member)}`),
      directory: SERVICE_DIRECTORY,
      insecure: true,
      // Only this setting allows the module to be an object. The platform decides where the member runs.
      thread: 'main',
      module,
    });
  }

  #channel(): ReturnType<ServicePlatform['channel']> {
    const { port1, port2 } = simulatedChannel(this.answers, this.worker);
    const post = port1.postMessage.bind(port1);
    port1.postMessage = (message: ToMember | Uint8Array) => {
      if (ArrayBuffer.isView(message))
        for (const listener of this.requestListeners) listener(this.#groups.get(port2), message);
      else if (message.kind === 'dial') this.#groups.set(message.port, message.group);
      post(message);
    };
    return { port1, port2 };
  }

  #observed(module: MemberModule): MemberModule {
    const { observe } = this.#machine;
    if (observe === undefined) return module;
    const node: MemberModule['node'] = (group) => {
      const options = module.node?.(group);
      const observer = (observation: Observation): void => {
        options?.observer?.(observation);
        if (this.worker.alive) observe(group, observation);
      };
      return { ...options, observer };
    };
    return { ...module, node };
  }

  #memberPlatform(heapBytes: number | undefined): MemberPlatform {
    const { id, hardware, sqlFiles } = this.#machine;
    const { worker } = this;
    return {
      host: {
        clock: worker.clock,
        random: worker.random.stream('host'),
        ...(heapBytes !== undefined && { [simulatedHeap]: heapWithLimit(heapBytes) }),
      },
      // The directory in the options has the form of this operating system's paths.
      fileStorage: (options) =>
        fileStorage({ ...options, directory: SERVICE_DIRECTORY, platform: hardware.platformFor(worker) }),
      sqlDatabase: (options) => sqlFiles.open(worker, options),
      transport: () => {
        const transport = this.#wiring.transport(worker, worker.clock, id, serviceAddress(id));
        const foundBy: Transport['foundBy'] = async (address) =>
          address === serviceAddress(id) ? 'others' : 'nobody';
        return transport.foundBy === undefined ? Object.assign(transport, { foundBy }) : transport;
      },
      subscribe(listener) {
        // All simulated threads share the real thread's channel.
        const onMessage = (message: unknown): void => {
          if (worker.isExecuting) listener(message as EventMessage);
        };
        const unsubscribe = (): void => channels.event.unsubscribe(onMessage);
        channels.event.subscribe(onMessage);
        worker.onKill(unsubscribe);
        return unsubscribe;
      },
    };
  }
}
