import type { NodeId } from '../../../../src/raft/identity.ts';
import type { WorldObservation } from '../../checkers/checker.ts';
import type { FaultableMachine, World } from '../../faults/world.ts';
import { Holds } from '../fault-effects/holds.ts';
import { GroupView } from '../group-view.ts';
import type { ProbedCluster } from './probe.ts';
import type { Answer, Question } from './questions.ts';
import { MAIN_GROUP } from './subject-run.ts';

/** One instance of a user's service, in the simulator or on real processes. */
export interface SubjectInstance extends FaultableMachine {
  /** False while it is down or paused. */
  readonly isRunning: boolean;
  /** An instance that is shutting down starts once it has ended. */
  start(): void;
  /** Kills the instance. Like `close`, this keeps it down until `start`. */
  crash(power: boolean): void;
  close(): void;
  /** Call it after `crash`. */
  wipe(): void;
  ask<Name extends Question>(group: string, question: Name, to?: NodeId): Promise<Answer<Name>>;
  whyNotServing(): Promise<string | null>;
}

/** As in Kubernetes, an instance that has not shut down in this time is killed. */
export const GRACE_PERIOD_MS = 30_000;

/** Stands for a fault that `findUnsupported` refuses before the run. */
export function unsupported(): never {
  throw new RangeError('this fault cannot be injected into a service');
}

/** The instances of a user's program, as a timeline and a probe act on them. The lab never changes their membership. */
export class ServiceWorld implements World, ProbedCluster {
  readonly groups = new Map<string, GroupView>();
  mainGroup = MAIN_GROUP;
  readonly machineIds: readonly NodeId[];
  readonly replicas: readonly NodeId[];
  readonly learners = [];
  readonly cut: World['cut'];
  readonly flap: World['flap'];
  readonly degrade: World['degrade'];
  readonly rotDisk = unsupported;
  readonly move = unsupported;
  readonly changeMembership = unsupported;
  readonly #instances: ReadonlyMap<NodeId, SubjectInstance>;
  readonly #keptDown: ReadonlyMap<NodeId, Holds>;
  readonly #nowMs: () => number;
  /** The instances on which each group has a replica that is open. */
  readonly #open = new Map<string, Set<NodeId>>();

  constructor(
    instances: ReadonlyMap<NodeId, SubjectInstance>,
    links: Pick<World, 'cut' | 'flap' | 'degrade'>,
    nowMs: () => number,
  ) {
    this.machineIds = [...instances.keys()];
    this.replicas = this.machineIds;
    this.cut = links.cut.bind(links);
    this.flap = links.flap.bind(links);
    this.degrade = links.degrade.bind(links);
    this.#instances = instances;
    this.#keptDown = new Map([...instances].map(([id, one]) => [id, new Holds(() => one.start())]));
    this.#nowMs = nowMs;
  }

  /** The group is null for an event of the whole machine. */
  observe(event: WorldObservation, group: string | null): void {
    if (event.kind !== 'replica' || group === null) {
      for (const view of this.groups.values()) view.ended(event.replica);
      if (event.kind === 'crashed') for (const ids of this.#open.values()) ids.delete(event.replica);
      return;
    }
    const { replica, observation } = event;
    this.#viewOf(group).observe(replica, observation);
    if (observation.kind === 'opened') this.#open.getOrInsert(group, new Set()).add(replica);
    else if (observation.kind === 'stopped') this.#open.get(group)?.delete(replica);
    else if (observation.kind === 'step' && observation.state.stall.diskNearlyFull)
      this.machine(replica).effects.note('disk-full');
  }

  /** A host runs only the groups that are placed on it. A replica that is still joining counts too. */
  needsReplica(id: NodeId, group: string): boolean {
    return this.#open.get(group)?.has(id) === true || this.groups.get(group)?.members.includes(id) === true;
  }

  /** Stops probing a group once all its replicas have been closed. */
  forgetIfClosed(group: string): void {
    if (this.#open.get(group)?.size === 0) this.groups.delete(group);
  }

  leader(): NodeId | null {
    return this.leaderOf(this.mainGroup);
  }

  leaderOf(group: string): NodeId | null {
    return this.groups.get(group)?.leader() ?? null;
  }

  machine(id: NodeId): SubjectInstance {
    return this.#instances.get(id) as SubjectInstance;
  }

  ask<Name extends Question>(id: NodeId, group: string, question: Name): Promise<Answer<Name>> {
    return this.machine(id).ask(group, question);
  }

  whyNotServing(id: NodeId): Promise<string | null> {
    return this.machine(id).whyNotServing();
  }

  transferLeadership(to: NodeId): void {
    const leader = this.leader();
    // A transfer may rightly fail during other faults.
    if (leader !== null)
      this.machine(leader)
        .ask(this.mainGroup, 'handOver', to)
        .catch(() => {});
  }

  crash(id: NodeId, { power }: { readonly power: boolean }): void {
    this.machine(id).crash(power);
  }

  close(id: NodeId): void {
    this.machine(id).close();
  }

  keepDown(id: NodeId): () => void {
    return (this.#keptDown.get(id) as Holds).take();
  }

  wipe(id: NodeId): void {
    this.machine(id).crash(false);
    this.machine(id).wipe();
  }

  #viewOf(group: string): GroupView {
    const { machineIds, groups } = this;
    const isRunning = (id: NodeId): boolean => this.machine(id).isRunning;
    if (!groups.has(group))
      groups.set(
        group,
        new GroupView({ machineIds, bootstrapIds: machineIds, nowMs: this.#nowMs, isRunning }),
      );
    return groups.get(group) as GroupView;
  }
}
