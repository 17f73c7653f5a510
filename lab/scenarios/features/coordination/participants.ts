import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { CoordinationCluster } from '../../../../src/coordination/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { Random } from '../../../../src/platform/random.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { TIME_FORMAT } from '../../../../src/storage/library-format.ts';
import type { CoordinationSpec } from '../../../model/scenario/feature-specs.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import type { Driver } from '../../../worlds/world/stage.ts';
import type { ParticipantBursts } from './participant.ts';
import type { Recorder } from './records.ts';
import { takePart } from './take-part.ts';

export interface ParticipantsOptions {
  readonly scenario: Scenario;
  readonly spec: CoordinationSpec;
  /** An accurate clock. */
  readonly clock: Clock;
  readonly trueNowMs: () => number;
  readonly random: (participant: string) => Random;
  readonly record: Recorder;
  readonly bursts?: ParticipantBursts;
  readonly cluster: {
    readonly members: readonly NodeId[];
    machine(id: NodeId): { readonly node: { status(): NodeStatus } | null };
  };
  readonly connect: (client: number) => ExternalClient;
  /** Runs a participant in a member's process. Rejects if that process dies, and returns null if it is down. */
  readonly takePartOn: (machine: NodeId, name: string) => Promise<void> | null;
}

/** The number of the first client, which is above those of the key-value workload. */
const FIRST_CLIENT = 2_000_000;
const RETRY_MS = 100;

/** Starts a new participant whenever one has ended, until the faults have healed. */
export class Participants implements Driver {
  protected readonly options: ParticipantsOptions;
  /** The running participants, with the machine of those that run inside a member. */
  readonly #running = new Map<string, NodeId | null>();
  #isEnding = false;

  constructor(options: ParticipantsOptions) {
    this.options = options;
  }

  /** A new cluster accepts commands with timers only once all of its members have been running. */
  get whyNotReady(): string | null {
    const isActive = this.#statuses.some(({ versions }) => versions.active.format >= TIME_FORMAT);
    return isActive ? null : 'the format for timers and events was not activated';
  }

  /** A participant that is stuck keeps renewing its leases, so the members would not converge either. */
  get whyStillWriting(): string | null {
    const { members } = this.options.cluster;
    for (const [name, machine] of this.#running) {
      if (machine === null || members.includes(machine))
        return `the participant ${name} did not get its locks and events, or did not release its locks,`;
    }
    return null;
  }

  /** This is asked only once no driver is writing, because the leases of running job instances have timers too. */
  get whyNotIdle(): string | null {
    return this.#statuses.some(({ timers }) => timers?.pending !== 0)
      ? 'abandoned leases did not expire'
      : null;
  }

  get #statuses(): NodeStatus[] {
    const { cluster } = this.options;
    return cluster.members.flatMap((id) => cluster.machine(id).node?.status() ?? []);
  }

  start(): void {
    const { clients, members } = this.options.spec;
    for (let number = 1; number <= clients; number += 1) void this.#runInClient(number);
    for (let number = 1; number <= members; number += 1) void this.#runInMembers(number);
  }

  onHealed(): void {
    this.#isEnding = true;
  }

  async #runInClient(number: number): Promise<void> {
    const { connect, random, ...shared } = this.options;
    const client = connect(FIRST_CLIENT + number);
    const cluster = client as unknown as CoordinationCluster;
    for (let count = 1; !this.#isEnding; count += 1) {
      const name = `c${number}.${count}`;
      await this.#track(
        name,
        null,
        takePart({ ...shared, name, cluster, drifts: true, random: random(name) }),
      );
    }
    await client.close();
  }

  async #runInMembers(number: number): Promise<void> {
    const { cluster, clock, takePartOn } = this.options;
    const random = this.options.random(`m${number}`);
    for (let count = 1; !this.#isEnding; count += 1) {
      const machine = cluster.members[random.integer(0, cluster.members.length)] as NodeId;
      const name = `m${number}.${count}@${machine}`;
      const running = takePartOn(machine, name);
      // The participant dies with the member's process.
      if (running !== null)
        await this.#track(
          name,
          machine,
          running.catch(() => {}),
        );
      else await new Promise<void>((resolve) => clock.setTimer(RETRY_MS, resolve));
    }
  }

  async #track(name: string, machine: NodeId | null, running: Promise<void>): Promise<void> {
    this.#running.set(name, machine);
    await running;
    this.#running.delete(name);
  }
}
