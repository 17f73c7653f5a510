import type { NodeId } from '../../../../src/raft/identity.ts';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { Fault, Scenario, TimelineStep } from '../../../model/scenario/scenario.ts';
import type { SimulatedCluster } from '../../../worlds/world/simulated/cluster.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Code, Subject } from '../instance/subject.ts';
import type { SentCommand } from './sent-command.ts';

/** In a `deploy` step, these numbers stand for the two codes, which may support the same versions. */
const PREVIOUS = 1;
const NEW = 2;
const RETRY_MS = 100;

/**
 * Generates a rolling deploy: some replicas are upgraded and rolled back, then all are upgraded, and then the
 * latest version is activated. It leaves the last third of the run to that version.
 */
export function generateRollout(
  random: SimulatedRandom,
  { hasPrevious, versions }: Subject,
  { cluster, durationMs }: Scenario,
): TimelineStep[] {
  const ids = idsUpTo(cluster.replicas + cluster.spares);
  const deploy = (id: NodeId, version: number): Fault => ({
    kind: 'upgrade',
    on: { kind: 'ids', ids: [id] },
    action: 'deploy',
    version,
  });
  const canary = `n${random.integer(1, cluster.replicas + 1)}`;
  const faults = hasPrevious
    ? [deploy(canary, NEW), deploy(canary, PREVIOUS), ...ids.map((id) => deploy(id, NEW))]
    : [];
  if (versions.before < versions.after)
    faults.push({ kind: 'upgrade', on: { kind: 'all' }, action: 'activate', version: versions.after });
  const shareMs = Math.floor((2 * durationMs) / 3 / faults.length);
  return faults.map((fault, at) => ({
    atMs: at * shareMs + random.integer(0, shareMs + 1),
    forMs: null,
    fault,
    line: 0,
  }));
}

/** Carries out the steps of a rolling deploy in one cluster. */
export class Rollout {
  /** The highest version that an activation has confirmed. */
  active = 1;
  readonly #subject: Subject;
  readonly #cluster: () => SimulatedCluster<SentCommand, unknown, unknown, unknown>;
  readonly #schedule: (delayMs: number, callback: () => void) => void;
  readonly #upgraded = new Set<NodeId>();

  constructor(
    subject: Subject,
    cluster: () => SimulatedCluster<SentCommand, unknown, unknown, unknown>,
    schedule: (delayMs: number, callback: () => void) => void,
  ) {
    this.#subject = subject;
    this.#cluster = cluster;
    this.#schedule = schedule;
  }

  codeOf(machine: NodeId): Code {
    return this.#subject.hasPrevious && !this.#upgraded.has(machine) ? 'previous' : 'new';
  }

  act(step: Fault, on: readonly NodeId[]): void {
    if (step.kind !== 'upgrade') return;
    if (step.action === 'activate') this.activate(step.version);
    if (step.action !== 'deploy') return;
    for (const id of on) {
      if (step.version === PREVIOUS) this.#upgraded.delete(id);
      else this.#upgraded.add(id);
      this.#cluster().restartIfAlive(id);
    }
  }

  /**
   * Carries out the deploys and the activation that are still open, for example because the run was cut short.
   *
   * @returns The version to wait for. A shrunk timeline may lack the steps that lead to the latest one.
   */
  finish(timeline: readonly TimelineStep[]): number {
    const steps = timeline.flatMap(({ fault }) => (fault.kind === 'upgrade' ? [fault] : []));
    const isOld = (id: NodeId): boolean => this.codeOf(id) === 'previous';
    for (const step of steps) {
      if (step.action === 'deploy' && step.version === NEW && step.on.kind === 'ids')
        this.act(step, step.on.ids.filter(isOld));
    }
    const { after } = this.#subject.versions;
    const mayActivate = steps.some(({ action }) => action === 'activate');
    if (!mayActivate || this.#cluster().machineIds.some(isOld)) return this.active;
    this.activate(after);
    return after;
  }

  /** Asks the current leader until the version is active. */
  activate(version: number): void {
    if (version <= this.active) return;
    const cluster = this.#cluster();
    const leader = cluster.leader();
    const retry = (): void => this.#schedule(RETRY_MS, () => this.activate(version));
    const call =
      leader && cluster.machine(leader).call((node) => node.activateVersion(version, { timeoutMs: 500 }));
    const onActive = (): void => {
      this.active = Math.max(this.active, version);
    };
    if (!call) retry();
    // A new cluster may have started at a later version.
    else call.then(onActive, (error) => (error?.reason === 'older-version' ? onActive() : retry()));
  }
}

/** Words a `deploy` step for a failure message, in terms of the two codes. */
export function describeStep(what: string): string {
  return what
    .replace(`deploy: version ${PREVIOUS}`, 'deploy: the previous code')
    .replace(`deploy: version ${NEW}`, 'deploy: the new code')
    .replace(/^(activate: version \d+).*/, '$1');
}
