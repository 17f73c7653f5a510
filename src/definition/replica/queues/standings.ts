// Which group is next depends on several rows, so no index can say it. Each replica derives it from the rows instead, whichever release has
// written them. Like an index, the result is in no entry, snapshot or digest. Only the leader decides, so replicas may differ in the order
// of their groups.
import { SLICE_LENGTH_MIN } from '../../tables/row-reader.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import type { Derived } from '../../tables/store.ts';
import { Tree } from '../../tables/tree.ts';
import { LostClaims } from './lost-claims.ts';

/** A group can be in each of these lists, at the position of one number. */
export const List = {
  /** The groups with a free place and a due task, by their turns. */
  line: 0,
  /** The other groups with a free place, by the dates of their `Outlook`. */
  dated: 1,
  suspected: 2,
  retried: 3,
  /** The groups that are not paused, by the second in which their next task became due, or will. */
  oldest: 4,
} as const;
export type List = (typeof List)[keyof typeof List];

/** A group's position in each list, or null where it is absent. */
export type Positions = readonly (number | null)[];

export interface Standing {
  /** The group with the lowest turn is next. A claim gives its group the highest. */
  turn: number;
  tasks: number;
  /** The tasks that hold a place: those that run, and in an ordered group the dead ones. */
  held: number;
  positions: Positions;
}

const LISTS = Object.values(List);
const ABSENT: Positions = LISTS.map(() => null);
const STANDING = 's';
/** The memory of a group that is in four lists, and what each character of its name adds. Its attempts then never enlarge it. */
const GROUP_BYTES = 480;
const NAME_COPIES = 9;

/** The groups of one queue that have tasks, and the totals of its rows. The counters only rise, so an undo leaves them alone. */
export class Standings implements Derived {
  /** The groups whose positions are out of date. Most writes of an entry concern few groups, and most replicas are never asked. */
  changed = new Map<string, Standing>();
  lastTurn = 0;
  /** The turn of the tasks without a group. They have no standing, so they cost next to nothing here. */
  looseTurn = 0;
  /** No task has a greater `order`, even if it comes from another cluster. */
  orderMax = 0;
  /** The memory of the groups, and the unused reserves of the tasks. */
  memoryBytes = 0;
  lostClaims = new LostClaims();
  #tree = new Tree();
  /** The number of groups in each list. Most lists are empty, and need no search. */
  #sizes = LISTS.map(() => 0);

  clone(): Standings {
    const copy = Object.assign(new Standings(), this);
    copy.changed = new Map(this.changed.entries().map(([group, standing]) => [group, { ...standing }]));
    copy.lostClaims = this.lostClaims.clone();
    copy.#tree = this.#tree.clone();
    copy.#sizes = [...this.#sizes];
    return copy;
  }

  get hasGroups(): boolean {
    return this.#tree.size > 0;
  }

  get(group: string): Standing | undefined {
    return this.changed.get(group) ?? this.#stored(group);
  }

  /** Marks a group as changed, and adds to its counts. A group joins the end of the line with its first task. */
  change(group: string, tasks: number, held: number): Standing {
    let standing = this.changed.get(group);
    if (standing === undefined) {
      standing = this.#stored(group) ?? { turn: 0, tasks: 0, held: 0, positions: ABSENT };
      // A longer name may be a slice of a large row, which it must not keep alive.
      this.changed.set(group.length < SLICE_LENGTH_MIN ? group : Buffer.from(group).toString(), standing);
    }
    const hadTasks = standing.tasks > 0;
    standing.tasks += tasks;
    standing.held += held;
    if (!hadTasks) standing.turn = this.nextTurn();
    if (hadTasks !== standing.tasks > 0)
      this.memoryBytes += (hadTasks ? -1 : 1) * (GROUP_BYTES + NAME_COPIES * Buffer.byteLength(group));
    return standing;
  }

  nextTurn(): number {
    this.lastTurn += 1;
    return this.lastTurn;
  }

  /** Stores a standing with its new positions. */
  place(
    group: string,
    { turn, tasks, held, positions: before }: Standing,
    positions: Positions = ABSENT,
  ): void {
    const name = sortKey(group) as string;
    this.changed.delete(group);
    this.#tree.swap(
      STANDING + name,
      tasks === 0 ? undefined : JSON.stringify([turn, tasks, held, positions]),
    );
    for (const list of LISTS) {
      const [from = null, to = null] = [before[list], positions[list]];
      if (from === to) continue;
      this.#sizes[list] = (this.#sizes[list] as number) + Number(to !== null) - Number(from !== null);
      if (from !== null) this.#tree.swap(`${list}${sortKey(from)}${name}`, undefined);
      if (to !== null) this.#tree.swap(`${list}${sortKey(to)}${name}`, group);
    }
  }

  /** Returns the first group of a list, if its position is at most `max`. */
  first(list: List, max = Infinity): string | undefined {
    if (this.#sizes[list] === 0) return undefined;
    return this.#tree.first(`${list}`, `${list}${max === Infinity ? '' : sortKey(max)}${PREFIX_END}`);
  }

  /** Yields the groups of a list whose positions are at most `max`. */
  upTo(list: List, max: number): Iterable<string> {
    return this.#tree.values(`${list}`, `${list}${sortKey(max)}${PREFIX_END}`);
  }

  last(list: List): string | undefined {
    if (this.#sizes[list] === 0) return undefined;
    const [group] = this.#tree.values(`${list}`, `${list}${PREFIX_END}`, true);
    return group;
  }

  positionOf(group: string | undefined, list: List): number | null {
    return group === undefined ? null : (this.get(group)?.positions[list] ?? null);
  }

  #stored(group: string): Standing | undefined {
    const text = this.#tree.get(STANDING + sortKey(group));
    if (text === undefined) return undefined;
    const [turn, tasks, held, positions] = JSON.parse(text) as [number, number, number, Positions];
    return { turn, tasks, held, positions };
  }
}
