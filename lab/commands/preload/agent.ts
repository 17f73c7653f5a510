import { connect } from 'node:net';
import { join } from 'node:path';
import type { Observer } from '../../../src/node/base/observation.ts';
import { messageOf } from '../../../src/platform/thrown-value.ts';
import type { Member } from '../../../src/service/member.ts';
import type { MemberModule } from '../../../src/service/options.ts';
import type { MemberPlatform } from '../../../src/service/platform.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { DiskFaults } from '../../world/processes/faults/disk-faults.ts';
import type { FaultRequest } from '../../world/processes/ipc/messages.ts';
import { UrgentFilter } from '../../world/processes/ipc/urgent-filter.ts';
import { toRecorded } from '../../world/processes/recording/observation-record.ts';
import { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { askNode } from '../../world/subjects/questions.ts';
import { exchangeMessages, type FromAgent, type MemberSetup, type ToAgent } from '../protocol.ts';

export interface MemberParts {
  readonly module: MemberModule;
  readonly platform: MemberPlatform;
  readonly create: (module: MemberModule, platform: MemberPlatform) => Member;
}

/** The lab's end on a member's thread. It reports the replicas' events, answers the probe, and injects disk faults. */
export class Agent {
  readonly #member: Member;
  readonly #disk: DiskFaults;
  readonly #heals = new Map<number, () => void>();
  readonly #send: (message: FromAgent) => void;
  readonly #disconnect: () => void;

  constructor(setup: MemberSetup, { module, platform, create }: MemberParts) {
    const real = nodeStoragePlatform();
    const socket = connect(setup.socket);
    this.#send = exchangeMessages(socket, (message: ToAgent) => this.#handle(message));
    this.#disconnect = () => socket.end();
    this.#disk = new DiskFaults({
      disk: real.disk,
      directory: join(setup.directory, 'raft'),
      random: SimulatedRandom.fromSeed(setup.seed).stream(setup.id),
      latency: setup.diskLatency,
    });
    this.#disk.onEffect = (effect) => this.#send({ kind: 'effect', effect });
    const node: MemberModule['node'] = (group) => {
      const options = module.node?.(group);
      return { ...options, observer: this.#observerOf(group, options?.observer) };
    };
    const fileStorage: MemberPlatform['fileStorage'] = (options) =>
      platform.fileStorage({ ...options, platform: { ...real, disk: this.#disk.wrap() } });
    this.#member = create({ ...module, node }, { ...platform, fileStorage });
  }

  #handle(message: ToAgent): void {
    if (message.kind === 'start') void this.#member.run().then(this.#disconnect);
    else if (message.kind === 'inject') this.#heals.set(message.id, this.#inject(message));
    else if (message.kind === 'heal') this.#heals.get(message.id)?.();
    else {
      const { id, group, question, to } = message;
      askNode(this.#member.host?.nodes.get(group), question, to).then(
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
