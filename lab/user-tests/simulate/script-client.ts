import { Client } from '../../../src/client/client.ts';
import { type ClientOptions, type ClientSettings, clientSettings } from '../../../src/client/options.ts';
import type { ReadOptions } from '../../../src/common/requests/read-options.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { SentCommand } from '../under-faults/cluster/sent-command.ts';
import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';

type AnyClient = Client<SentCommand, unknown, unknown, unknown>;

/** The answer to a read, and the follower that has given it, if any. */
export interface ServedRead {
  readonly answer: unknown;
  readonly follower?: NodeId;
}

/** A follower can crash or pause during a read. After this time, or half of the read's timeout, the leader is asked too. */
const FOLLOWER_PATIENCE_MS = 1000;

/**
 * The production clients behind one `cluster.client()`.
 *
 * The client of `connect` sends `local` reads to the leader. Under `start()`, each server's own member answers them, and is
 * often behind. A script must meet those stale answers, so each of its `local` reads goes to a random member, through a
 * client that connects only to that member, as a service's does.
 *
 * All of these clients share the highest index that any of them has seen. A replica answers only once it has applied that
 * index, so a read still reflects every call that the script's client has completed.
 */
export class ScriptClient {
  /** Makes all other calls, as `connect` does. */
  readonly main: AnyClient;
  readonly #cluster: WitnessedCluster;
  readonly #random: SimulatedRandom;
  readonly #progress = { seenIndex: 0 };
  readonly #settings: ClientSettings<SentCommand, unknown, unknown, unknown>;
  /** Each is opened for its first read, so that they change nothing in a script without `local` reads. */
  readonly #ofFollowers = new Map<NodeId, AnyClient>();
  #isClosed = false;

  constructor(
    cluster: WitnessedCluster,
    name: string,
    options: ClientOptions<SentCommand, unknown, unknown, unknown>,
  ) {
    this.#cluster = cluster;
    this.#random = cluster.simulation.random.stream(`local reads of ${name}`);
    this.#settings = { ...clientSettings(options), progress: this.#progress };
    this.main = new Client(this.#settings);
  }

  read(query: unknown, options: ReadOptions | undefined): Promise<ServedRead> {
    const askMain = (given?: ReadOptions): Promise<ServedRead> =>
      this.main.read(query, given).then((answer) => ({ answer }));
    const follower = options?.consistency === 'local' && !this.#isClosed ? this.#drawFollower() : null;
    if (follower === null) return askMain(options);
    const timeoutMs = options?.timeoutMs ?? this.#settings.requestTimeoutMs;
    const patienceMs = Math.min(FOLLOWER_PATIENCE_MS, Math.floor(timeoutMs / 2));
    const { clock } = this.#settings;
    return new Promise((resolve, reject) => {
      // The follower's client refuses an invalid timeout at once.
      const timer = clock.setTimer(patienceMs || 0, () =>
        askMain({ ...options, timeoutMs: timeoutMs - patienceMs }).then(resolve, reject),
      );
      this.#clientOf(follower)
        .read(query, options)
        .then((answer) => resolve({ answer, follower }), reject)
        .finally(() => clock.clearTimer(timer));
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.main, ...this.#ofFollowers.values()].map((client) => client.close()));
  }

  /**
   * Draws a member that could be this client's own under `start()`: one that runs, and has applied all that the client has
   * seen. During a deploy it must have the leader's code, for which the script has chosen its calls. Returns null for the leader.
   */
  #drawFollower(): NodeId | null {
    const { world, rollout } = this.#cluster;
    const leader = world.leader();
    const candidates = world.members.filter((id) => {
      const { running, node } = world.machine(id);
      const hasSeenAll = (node?.status().appliedIndex ?? 0) >= Math.max(1, this.#progress.seenIndex);
      return running && hasSeenAll && rollout.codeOf(id) === rollout.codeOf(leader ?? id);
    });
    if (candidates.length === 0) return null;
    const drawn = candidates[this.#random.integer(0, candidates.length)] as NodeId;
    return drawn === leader ? null : drawn;
  }

  #clientOf(id: NodeId): AnyClient {
    const members = [{ id, address: this.#cluster.world.machine(id).address }];
    const client =
      this.#ofFollowers.get(id) ?? new Client({ ...this.#settings, members, usesOnlySeeds: true });
    this.#ofFollowers.set(id, client);
    return client;
  }
}
