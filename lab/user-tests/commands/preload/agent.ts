import { connect } from 'node:net';
import { join } from 'node:path';
import type { Observer } from '../../../../src/node/base/observation.ts';
import type { Disk } from '../../../../src/platform/disk.ts';
import type { ReplicaParts } from '../../../../src/platform/lab-hooks.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import { DiskFaults } from '../../../worlds/world/processes/faults/disk-faults.ts';
import type { FaultRequest } from '../../../worlds/world/processes/ipc/messages.ts';
import { UrgentFilter } from '../../../worlds/world/processes/ipc/urgent-filter.ts';
import { toRecorded } from '../../../worlds/world/processes/recording/observation-record.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { type AskedNode, askNode } from '../../../worlds/world/subjects/questions.ts';
import { exchangeMessages, type FromAgent, type MemberSetup, type ToAgent } from '../protocol.ts';

interface NodeOptions extends ReplicaParts {
  readonly group?: string;
  readonly observer?: Observer;
}

type OpenedNode = AskedNode & { readonly id: string; readonly group: string };

/** The lab's end on a member's thread. It reports the replicas' events, answers the probe, and injects disk faults. */
export class Agent {
  /** Resolves once the lab has sent the faults that were active before this process began. */
  readonly started: Promise<void>;
  readonly #id: string;
  readonly #disk: DiskFaults;
  readonly #nodes = new Map<string, OpenedNode>();
  readonly #heals = new Map<number, () => void>();
  readonly #send: (message: FromAgent) => void;
  #onStart = (): void => {};

  constructor(setup: MemberSetup, isService: boolean) {
    const socket = connect(setup.socket);
    // A service keeps its databases beside the log, and their writes do not pass through this disk.
    const volume = isService ? join(setup.directory, 'raft') : setup.directory;
    this.#id = setup.id;
    this.#send = exchangeMessages(socket, (message: ToAgent) => this.#handle(message));
    this.#disk = new DiskFaults({
      directory: volume,
      random: SimulatedRandom.fromSeed(setup.seed).stream(setup.id),
      latency: setup.diskLatency,
    });
    this.#disk.onEffect = (effect) => this.#send({ kind: 'effect', effect });
    this.started = new Promise((resolve) => {
      this.#onStart = () => {
        // The connection must not keep alive a program that has closed its replicas.
        socket.unref();
        resolve();
      };
    });
    this.#send({ kind: 'greeting', pid: process.pid, isService, volume });
  }

  withFaults(disk: Disk): Disk {
    return this.#disk.wrap(disk);
  }

  withObserver<Options extends NodeOptions>(options: Options): Options {
    const { id, group = 'default', observer } = options;
    return id === this.#id ? { ...options, observer: this.#observerOf(group, observer) } : options;
  }

  onOpened(opened: object): void {
    const node = opened as OpenedNode;
    if (node.id === this.#id) this.#nodes.set(node.group, node);
  }

  #handle(message: ToAgent): void {
    if (message.kind === 'start') this.#onStart();
    else if (message.kind === 'inject') this.#heals.set(message.id, this.#inject(message));
    else if (message.kind === 'heal') this.#heals.get(message.id)?.();
    else {
      const { id, group, question, to } = message;
      askNode(this.#nodes.get(group), question, to).then(
        (answer) => this.#send({ kind: 'answer', id, answer }),
        (error) => this.#send({ kind: 'answer', id, error: messageOf(error) }),
      );
    }
  }

  #inject({ id, fault }: FaultRequest): () => void {
    const onFailure = (): void => this.#send({ kind: 'fault-fired', id });
    if (fault.kind === 'failDisk') return this.#disk.failNext(fault.operation, fault.times, onFailure);
    if (fault.kind === 'fillDisk') return this.#disk.fill(fault.capacityBytes, onFailure);
    return fault.kind === 'slowDisk' ? this.#disk.slow(fault.latency) : this.#disk.hang();
  }

  #observerOf(group: string, ofProgram: Observer | undefined): Observer {
    const filter = new UrgentFilter();
    let hasApplied = false;
    return (observation) => {
      ofProgram?.(observation);
      if (observation.kind === 'opened') hasApplied = false;
      if (observation.kind === 'stopped') this.#nodes.delete(group);
      if (filter.isUrgent(observation))
        this.#send({ kind: 'seen', group, observation: toRecorded(observation) });
      else if (observation.kind === 'applied' && !hasApplied) {
        // `storage-reopened` needs the first entry of each boot. Its result may be impossible to serialize.
        hasApplied = true;
        this.#send({ kind: 'seen', group, observation: { ...observation, result: null } });
      }
    };
  }
}
