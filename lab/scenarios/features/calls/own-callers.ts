import type { NodeId } from '../../../../src/raft/identity.ts';
import { members } from '../../../../src/raft/membership/configuration.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import {
  isQuorumEnough,
  whyServiceIsNotOwed,
} from '../../../worlds/checkers/liveness/service-obligations.ts';
import { findHealthyQuorum } from '../../../worlds/world/availability/healthy-quorum.ts';
import type { Caller } from './caller.ts';
import { request } from './request-calls.ts';

/**
 * A replica that should serve may fail this many requests in a row. One request can fail because a message was
 * lost, or because the replica is still catching up.
 */
const ATTEMPTS_MAX = 12;
const SAMPLE_INTERVAL_MS = 50;
const RETRY_PAUSE_MS = 7;

/**
 * Checks that each healthy replica serves the reads and forwarded proposals that are made on it. The regular
 * clients move on when a replica fails them, so they would not notice one that never serves.
 */
export class OwnCallers {
  readonly #caller: Caller;
  /** The replicas that are being probed during the faults. */
  readonly #probed = new Set<NodeId>();
  /** The kind of request that each member has yet to serve since the faults ended. */
  readonly #owed = new Map<NodeId, 'read' | 'write'>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Describes a member that has not served its callers since `probeAll`, or returns null if all have. */
  get whyNotServed(): string | null {
    const [owed] = this.#owed;
    return owed === undefined ? null : `${owed[0]} served no ${owed[1]} of its own callers`;
  }

  /** Repeats a request on one replica for as long as the replica should serve it and does not. */
  async probeOne(): Promise<void> {
    const caller = this.#caller;
    const replica = caller.anyMember();
    const kind = caller.pick(['read', 'write'] as const);
    const duty = this.#dutyOf(replica);
    if (duty === null || this.#probed.has(replica) || whyServiceIsNotOwed(caller.options.scenario) !== null)
      return;
    caller.examines('serves-own-callers');
    this.#probed.add(replica);
    const sinceMs = caller.nowMs;
    let isOwed = true;
    const watch = async (): Promise<void> => {
      while (isOwed) {
        await caller.sleep(SAMPLE_INTERVAL_MS);
        isOwed &&= this.#dutyOf(replica) === duty;
      }
    };
    const watching = watch();
    for (let attempt = 0; isOwed && attempt < attemptsMax(caller.options.scenario); attempt += 1) {
      if (await this.#attempt(replica, kind)) isOwed = false;
    }
    if (isOwed) {
      const message = `${replica} has served no ${kind} of its own callers since ${sinceMs} ms, although it is healthy and connected to the leader (${duty})`;
      caller.report('serves-own-callers', message);
    }
    isOwed = false;
    await watching;
    this.#probed.delete(replica);
  }

  /** Repeats a read and then a proposal on every member until it has served both. Called when the faults end. */
  async probeAll(): Promise<void> {
    const { replicas } = this.#caller.options;
    const probe = async (replica: NodeId): Promise<void> => {
      for (const kind of ['read', 'write'] as const) {
        this.#owed.set(replica, kind);
        // Without the pause, every attempt could coincide with a client's periodic write that fills a small limit.
        while (replicas.members.includes(replica) && !(await this.#attempt(replica, kind)))
          await this.#caller.sleep(RETRY_PAUSE_MS);
      }
      this.#owed.delete(replica);
    };
    await Promise.all(replicas.members.map(probe));
  }

  /** Makes one request, and returns whether it was served. A failed attempt lasts a whole election timeout. */
  async #attempt(replica: NodeId, kind: 'read' | 'write'): Promise<boolean> {
    const caller = this.#caller;
    const { scenario, clients } = caller.options;
    const timeoutMs = scenario.cluster.electionTimeout.toMs;
    const endsAtMs = caller.nowMs + timeoutMs;
    const write = clients.nextWrite();
    const call = kind === 'write' ? write : { kind, key: write.key };
    const limits = { options: { timeoutMs }, endsWithinMs: timeoutMs };
    if (await request(caller, replica, call, limits, { forward: true })) return true;
    await caller.sleep(Math.max(0, endsAtMs - caller.nowMs));
    return false;
  }

  /**
   * Describes the leader and the quorum with which a replica should be able to serve now, or returns null if it
   * need not serve.
   */
  #dutyOf(replica: NodeId): string | null {
    const { replicas, scenario, clients } = this.#caller.options;
    if (!isQuorumEnough(scenario, clients.history.operations)) return null;
    const { configuration, leaderships } = replicas;
    const leader = replicas.leader();
    if (leader === null || configuration === null) return null;
    const isUsable = (id: NodeId): boolean =>
      members(configuration).some((one) => one.id === id && replicas.isHealthy(one)) &&
      (id === leader || replicas.areConnected(id, leader));
    if (!isUsable(replica) || !isUsable(leader)) return null;
    const quorum = findHealthyQuorum(replicas, [leader]);
    return quorum === null ? null : `${leader}, term ${leaderships.at(-1)?.term}, quorum ${quorum}`;
  }
}

/** With TCP, a replica may first have to notice a dead connection, give up a handshake and connect again. */
function attemptsMax({ cluster, network }: Scenario): number {
  if (network.tcp === undefined) return ATTEMPTS_MAX;
  const { keepAliveMs, handshakeTimeoutMs, reconnect } = network.tcp.transport;
  const reconnectsWithinMs = 4 * keepAliveMs + handshakeTimeoutMs + reconnect.toMs;
  return ATTEMPTS_MAX + Math.ceil(reconnectsWithinMs / cluster.electionTimeout.toMs);
}
