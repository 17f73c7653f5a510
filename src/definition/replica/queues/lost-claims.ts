import { claimOf, flawOf, type TaskRow } from '../../declaration/task-row.ts';
import { PREFIX_END, sortKey } from '../../tables/sort-key.ts';
import { Tree } from '../../tables/tree.ts';

/**
 * Finds the tasks whose latest claim has ended with its lease, by the round of that claim. A worker that never got the answer to a round
 * knows neither their ids nor their token. This is no index of the table, because few tasks are in it, and each index weighs on every write.
 */
export class LostClaims {
  readonly #tree: Tree;

  constructor(tree = new Tree()) {
    this.#tree = tree;
  }

  clone(): LostClaims {
    return new LostClaims(this.#tree.clone());
  }

  replace(from: TaskRow | undefined, to: TaskRow | undefined): void {
    if (isLost(from)) this.#tree.swap(keyOf(from), undefined);
    if (isLost(to)) this.#tree.swap(keyOf(to), to.id);
  }

  idsOf(lease: number, round: number): string[] {
    const low = sortKey([lease, round]) as string;
    return [...this.#tree.values(low, low + PREFIX_END)];
  }
}

function isLost(task: TaskRow | undefined): task is TaskRow {
  return task?.lost !== undefined && flawOf(task) === null && claimOf(task)?.token === task.lost;
}

function keyOf(task: TaskRow): string {
  const claim = claimOf(task);
  return sortKey([claim?.lease, claim?.round, task.id]) as string;
}
