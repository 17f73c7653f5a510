import { expect } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import type { WorldObservation } from '../../../lab/worlds/checkers/checker.ts';
import { allAgree } from '../../../lab/worlds/world/availability/agreement.ts';
import { CheckedCluster } from '../../../lab/worlds/world/simulated/checked-cluster.ts';
import type { SimulatedCluster } from '../../../lab/worlds/world/simulated/cluster.ts';
import type { NodeStatus } from '../../../src/common/status/node-status.ts';
import type { RaftEvent } from '../../../src/raft/event.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { JoinOutcome } from '../../../src/raft/message.ts';

/** Snapshots are frequent and small, so that a replica that rejoins usually needs one. */
const scenario = (initialMembers: number): string => `
name: identity
duration: 1m
cluster: {replicas: ${initialMembers}, spares: ${3 - initialMembers}, snapshots: {entries: 40, keep-entries: 10, chunk: 512B}}
workload: {clients: 3, operations-per-second: 30}
`;

export const allThree = { members: ['n1', 'n2', 'n3'] };

/**
 * A cluster of three under load, whose disks and processes a test can manipulate. The checkers verify every
 * step.
 */
export class IdentityWorld {
  readonly checked: CheckedCluster;
  /** Every response to a join request, with the machine that received it. */
  readonly answers: { readonly machine: NodeId; readonly boot: number; readonly answer: JoinOutcome }[] = [];
  /** Every `newcomer` event, with the machine that emitted it. */
  readonly newcomers: (Extract<RaftEvent, { kind: 'newcomer' }> & { readonly by: NodeId })[] = [];
  /** The id of every cluster that was ever bootstrapped. */
  readonly clusterIds = new Set<string>();

  /** @param initialMembers - How many of the three machines bootstrap the cluster. The others are spares. */
  constructor(seed: number, initialMembers = 3) {
    this.checked = new CheckedCluster({
      scenario: parseScenario({ text: scenario(initialMembers), file: 'identity.yaml' }),
      seed,
      observe: (world) => this.#observe(world),
    });
  }

  get cluster(): SimulatedCluster<unknown, unknown, unknown, unknown> {
    return this.checked.cluster as SimulatedCluster<unknown, unknown, unknown, unknown>;
  }

  /** Bootstraps the cluster and runs the clients for three seconds. */
  async begin(): Promise<this> {
    this.cluster.start();
    await this.until('a leader', () => this.cluster.leader() !== null);
    this.checked.clients.start();
    await this.for(3_000);
    return this;
  }

  async for(ms: number): Promise<void> {
    await this.checked.runUntil(this.checked.nowMs + ms, () => false);
    this.#expectNoViolation();
  }

  /** Runs until the condition holds, and fails the test if that takes longer than `withinMs`. */
  async until(what: string, when: () => boolean, withinMs = 20_000): Promise<void> {
    await this.checked.runUntil(this.checked.nowMs + withinMs, when);
    this.#expectNoViolation();
    expect(when(), `${what} within ${withinMs} ms`).toBe(true);
  }

  status(machine: NodeId): NodeStatus {
    const { node } = this.cluster.machine(machine);
    if (node === null) throw new Error(`${machine} is down`);
    return node.status();
  }

  leaderStatus(): NodeStatus {
    const leader = this.cluster.leader();
    if (leader === null) throw new Error('there is no leader');
    return this.status(leader);
  }

  /**
   * Returns the incarnation with which the leader lists this id as a voter. Returns null if it is not a voter
   * or the configuration is joint.
   */
  listedIncarnation(id: NodeId): string | null {
    const { voters, outgoing } = this.leaderStatus().configuration;
    if (outgoing.length > 0) return null;
    return voters.find((voter) => voter.id === id)?.incarnation ?? null;
  }

  answersTo(machine: NodeId): JoinOutcome[] {
    return this.answers.filter((one) => one.machine === machine).map(({ answer }) => answer);
  }

  /** Waits until more client operations have been acknowledged. */
  async served(): Promise<void> {
    const before = this.checked.clients.history.counts().acknowledged;
    await this.until(
      'clients are served',
      () => this.checked.clients.history.counts().acknowledged > before + 20,
    );
  }

  /**
   * Stops the clients, waits for all members to converge, and asserts that there was no violation and only
   * one cluster.
   */
  async end(): Promise<void> {
    await this.served();
    let drained = false;
    void this.checked.clients.stop().then(() => {
      drained = true;
    });
    await this.until('the last operation to end', () => drained);
    await this.until('agreement', () => allAgree(this.cluster));
    expect(this.checked.finish()).toBe(null);
    this.#expectNoViolation();
    expect(this.clusterIds.size).toBe(1);
  }

  #expectNoViolation(): void {
    const { checked } = this;
    expect(checked.violation, checked.lastSteps().join('\n')).toBe(null);
  }

  #observe(world: WorldObservation): void {
    if (world.kind !== 'replica') return;
    const { observation, replica } = world;
    if (observation.kind === 'received' && observation.envelope.message.kind === 'JoinAnswer') {
      const { boot, answer } = observation.envelope.message;
      this.answers.push({ machine: replica, boot, answer });
    } else if (observation.kind === 'raft-event' && observation.event.kind === 'newcomer') {
      this.newcomers.push({ ...observation.event, by: replica });
    } else if (observation.kind === 'write') {
      for (const entry of observation.write.entries) {
        if (entry.kind === 'configuration') this.clusterIds.add(entry.clusterId);
      }
    }
  }
}

export const seeds = [1, 2, 3];
