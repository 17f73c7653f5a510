import type { NodeId } from '../../../src/raft/identity.ts';
import type { Action } from './action.ts';
import { failedRequests } from './outcomes.ts';
import { Run } from './run.ts';
import type { World } from './world.ts';

/** One step on the timeline of an exported scenario. */
interface Step {
  readonly atMs: number;
  readonly yaml: string;
  /** When the fault ends, or infinity if the user has not repaired it. A step without a duration has none. */
  endMs?: number;
}

/** A link that the user has cut, as seen from the replica on which they acted. */
interface Cut {
  readonly atMs: number;
  readonly on: NodeId;
  readonly from: NodeId;
  endMs: number;
  /** The members that have run while the link was cut. */
  readonly running: Set<NodeId>;
}

const NEVER = Number.POSITIVE_INFINITY;
/** How long the unrepaired faults last after the last action, and how long the scenario then runs without faults. */
const TRAILING_MS = 5000;
/** The time that a scenario gets for an election of its own, before its leadership moves to the playground's leader. */
const ELECTION_MS = 2000;
const TRANSFER_MS = 500;
/** The time before the first step. A run whose clients were never served before its faults is undecided. */
const LEAD_IN_MS = 1000;

/**
 * Exports the user's playground actions so far as a scenario file for `kontiki run`. The file names replicas by their ids.
 * A scenario's run elects leaders of its own, so the file also transfers the leadership to each of the playground's
 * leaders. Proposals are left to the scenario's clients, and actions on individual messages are omitted.
 * A scenario retries a request until it succeeds, so the requests that failed in the playground are omitted too.
 */
export function asScenario(run: Run): string {
  const actions = run.pastActions;
  const failed = failedActions(run);
  const replay = new Run(run.setup, actions);
  const timeline = new ExportedTimeline(replay.world);
  while (replay.moment.steps <= (actions.at(-1)?.after ?? -1)) {
    const { leader } = replay.world;
    const leadership = leader && { id: leader.id, term: leader.hardState.term };
    const step = replay.step();
    if (step === null) break;
    if (step.cause.kind !== 'action' || step.cause.refused !== null) continue;
    if (failed.has(replay.moment.steps - 1))
      timeline.omitted.add('membership changes and leadership transfers that failed in the playground');
    else timeline.add(step.cause.action, leadership);
  }
  const { replicas } = run.setup;
  const machines = Math.max(...replay.world.replicas.map(({ id }) => Number(id.slice(1))));
  const steps = timeline.steps(machines);
  const lastMs = Math.max(0, ...steps.map(({ atMs, endMs = atMs }) => (endMs === NEVER ? atMs : endMs)));
  const duration = `${Math.ceil((lastMs + 2 * TRAILING_MS) / 1000)}s`;
  return [
    ...[...timeline.omitted].map((what) => `# Left out: ${what}.`),
    ...(timeline.movesLeadership
      ? [
          "# A run elects its own leaders, so `transfer-leadership` moves the leadership to the playground's leader.",
        ]
      : []),
    'name: from-the-playground',
    `cluster: {replicas: ${replicas}${machines === replicas ? '' : `, spares: ${machines - replicas}`}}`,
    'workload: {clients: 5, operations-per-second: 20}',
    `duration: ${duration}`,
    // A fault can hold up a membership change for as long as it lasts.
    ...(steps.some(({ yaml }) => yaml.startsWith('membership'))
      ? [`expect: {membership-within: ${duration}}`]
      : []),
    ...(steps.length === 0 ? [] : ['timeline:']),
    ...steps.map(({ atMs, endMs, yaml }) => {
      const lasting = endMs === undefined ? '' : `, for: ${Math.min(endMs, lastMs + TRAILING_MS) - atMs}ms`;
      return `  - {at: ${atMs}ms${lasting}, ${yaml}}`;
    }),
    '',
  ].join('\n');
}

/** Returns the positions of the steps whose request failed. A pending request gets the time that the scenario would give it. */
function failedActions({ setup, pastActions, moment }: Run): Set<number> {
  const future = new Run(setup, pastActions);
  future.advanceTo(Math.max(moment.atMs, (pastActions.at(-1)?.atMs ?? 0) + TRAILING_MS));
  return new Set(failedRequests(future.world).map((step) => future.world.steps.indexOf(step)));
}

interface Leadership {
  readonly id: NodeId;
  readonly term: number;
}

/** Turns the actions of a playground run into the steps of a scenario. */
class ExportedTimeline {
  readonly omitted = new Set<string>();
  movesLeadership = false;
  readonly #world: World;
  readonly #steps: Step[] = [];
  readonly #cuts: Cut[] = [];
  readonly #crashes = new Map<NodeId, Step>();
  readonly #members: Set<NodeId>;
  /** How far the scenario's time is ahead of the playground's. */
  #aheadMs = LEAD_IN_MS;
  /** The playground's latest leadership that the scenario has been given. */
  #term = 0;
  /** The replica that the user has asked to lead next. The scenario makes that transfer itself. */
  #successor: NodeId | null = null;

  constructor(world: World) {
    this.#world = world;
    this.#members = new Set(world.replicas.map(({ id }) => id));
  }

  get #nowMs(): number {
    return this.#world.now + this.#aheadMs;
  }

  /** Adds the action that the world has just performed. `leader` is the leader before it. */
  add(action: Action, leader: Leadership | null): void {
    if (action.kind === 'propose') return;
    if ('message' in action) {
      this.omitted.add('actions on individual messages');
      return;
    }
    const isRepair = action.kind === 'restart' || action.kind === 'mend' || action.kind === 'reconnect';
    if (leader !== null && !isRepair) this.#follow(leader);
    const atMs = this.#nowMs;
    // Actions in a paused playground have the same time. A millisecond between them keeps their order.
    this.#aheadMs += 1;
    switch (action.kind) {
      case 'crash': {
        const step = { atMs, endMs: NEVER, yaml: `crash: ${action.id}` };
        this.#crashes.set(action.id, step);
        if (this.#members.has(action.id)) this.#steps.push(step);
        else this.omitted.add('crashes of removed replicas, which a scenario stops by itself');
        break;
      }
      case 'restart':
        (this.#crashes.get(action.id) as Step).endMs = atMs;
        break;
      case 'add':
      case 'remove':
        if (this.#members.has(action.id) === (action.kind === 'add')) break;
        this.#members[action.kind === 'add' ? 'add' : 'delete'](action.id);
        this.#steps.push({ atMs, yaml: `membership: {${action.kind}: ${action.id}}` });
        // A new replica begins with its links to the isolated ones cut.
        for (const { id } of this.#world.replicas)
          if (this.#world.network.isCut(id, action.id)) this.#updateCuts(id, atMs);
        break;
      case 'hand-over':
        this.#successor = action.to;
        this.#steps.push({ atMs, yaml: `transfer-leadership: ${action.to}` });
        break;
      default:
        this.#updateCuts('between' in action ? action.between[0] : action.id, atMs);
    }
    const running = [...this.#members].filter((id) => this.#world.replica(id)?.core);
    for (const cut of this.#cuts) if (cut.endMs === NEVER) for (const id of running) cut.running.add(id);
  }

  #follow({ id, term }: Leadership): void {
    if (term <= this.#term) return;
    const isHandedOver = id === this.#successor && term === this.#term + 1;
    this.#term = term;
    this.#successor = null;
    // A leader that is removing itself is no member any more in the scenario.
    if (isHandedOver || !this.#members.has(id)) return;
    this.movesLeadership = true;
    this.#steps.push({ atMs: this.#nowMs + ELECTION_MS, yaml: `transfer-leadership: ${id}` });
    this.#aheadMs += ELECTION_MS + TRANSFER_MS;
  }

  /** Begins and ends the cuts of one replica's links, so that they equal those of the playground. */
  #updateCuts(on: NodeId, atMs: number): void {
    for (const { id: from } of this.#world.replicas.filter(({ id }) => id !== on)) {
      const open = this.#cuts.find(
        (cut) => cut.endMs === NEVER && [on, from].every((id) => id === cut.on || id === cut.from),
      );
      const isCut = this.#world.network.isCut(on, from);
      if (isCut && open === undefined) this.#cuts.push({ atMs, on, from, endMs: NEVER, running: new Set() });
      else if (!isCut && open !== undefined) open.endMs = atMs;
    }
  }

  /** Returns the steps in their order. The links that were cut together and restored together form one partition. */
  steps(machines: number): Step[] {
    const partitions = this.#cuts.flatMap((cut): Step[] => {
      const together = this.#cuts.filter(({ atMs, endMs }) => atMs === cut.atMs && endMs === cut.endMs);
      if (together[0] !== cut) return [];
      const { on, running } = cut;
      const others = together.map(({ from }) => from);
      const step = (target: string): Step[] => [{ ...cut, yaml: `partition: ${target}` }];
      // A run is undecided if no replica of a partition's `on` has a process while it lasts.
      if (running.has(on))
        return step(others.length === machines - 1 ? on : `{on: ${on}, from: [${others.join(', ')}]}`);
      if (others.some((id) => running.has(id))) return step(`{on: [${others.join(', ')}], from: ${on}}`);
      this.omitted.add('cuts between replicas that were down or removed');
      return [];
    });
    return [...this.#steps, ...partitions].sort((a, b) => a.atMs - b.atMs);
  }
}
