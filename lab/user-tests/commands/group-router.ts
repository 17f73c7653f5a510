import type { NodeId } from '../../../src/raft/identity.ts';
import type { WorldObservation } from '../../worlds/checkers/checker.ts';
import type { ServiceWorld } from '../../worlds/world/subjects/service-world.ts';
import { MAIN_GROUP } from '../../worlds/world/subjects/subject-run.ts';
import type { CommandInstance } from './command-instance.ts';

/** Follows the groups that a program opens and closes, and passes on the events of the main group and of the machines. */
export class GroupRouter {
  readonly #world: ServiceWorld;
  readonly #instances: ReadonlyMap<NodeId, CommandInstance>;
  readonly #forward: (observation: WorldObservation) => void;
  /** The events that wait for the choice of the main group. Null once it is chosen. */
  #early: { readonly observation: WorldObservation; readonly group: string | null }[] | null = [];

  constructor(
    world: ServiceWorld,
    instances: ReadonlyMap<NodeId, CommandInstance>,
    forward: (observation: WorldObservation) => void,
  ) {
    this.#world = world;
    this.#instances = instances;
    this.#forward = forward;
  }

  /** The group is null for an event of the whole machine. */
  observe(observation: WorldObservation, group: string | null): void {
    const world = this.#world;
    world.observe(observation, group);
    if (this.#early !== null) this.#early.push({ observation, group });
    else if (group === null || group === world.mainGroup) this.#forward(observation);
    else if (this.#isClosedByProgram(observation)) world.forgetIfClosed(group);
  }

  /**
   * Chooses the group `default`, or else the first by name, and returns a note if that needs saying. Call it once the
   * instances have started, because the order in which their groups open differs from run to run.
   */
  chooseMainGroup(): string[] {
    const names = [...this.#world.groups.keys()].sort();
    const main = names.includes(MAIN_GROUP) ? MAIN_GROUP : (names[0] ?? MAIN_GROUP);
    const early = this.#early ?? [];
    this.#world.mainGroup = main;
    this.#early = null;
    for (const { observation, group } of early)
      if (group === null || group === main) this.#forward(observation);
    return main === MAIN_GROUP || names.length === 1
      ? []
      : [`\`leader\` and the list of leaders refer to group ${main}`];
  }

  hasOwnMachine(group: string): boolean {
    return group === 'machine' || !this.#instances.values().some(({ isService }) => isService);
  }

  /** A host may remove a group at any time, and that is no outage. A service never does. */
  #isClosedByProgram(event: WorldObservation): boolean {
    const { isService, isClosing } = this.#instances.get(event.replica) as CommandInstance;
    if (isService || isClosing || event.kind !== 'replica') return false;
    return event.observation.kind === 'stopped' && event.observation.error === null;
  }
}
