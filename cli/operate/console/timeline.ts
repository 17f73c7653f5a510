import type { GroupView } from '../cluster/cluster-view.ts';
import { type Election, type Point, REFRESH_MS } from './protocol.ts';

export const POINTS_MAX = 600;
const ELECTIONS_MAX = 100;

/** The history of the charts. To stay small, it doubles the time that a point covers, and keeps the peak of each series in that time. */
export class Timeline {
  points: readonly Point[] = [];
  elections: readonly Election[] = [];
  #stepMs = REFRESH_MS / 2;
  /** For each cluster, the term of the last leader that was seen. A restore gives a group a new cluster, and new terms. */
  readonly #terms = new Map<string | null, number>();

  add(point: Point): void {
    this.points = merged([...this.points, point], this.#stepMs);
    while (this.points.length > POINTS_MAX) {
      this.#stepMs *= 2;
      this.points = merged(this.points, this.#stepMs);
    }
  }

  noteLeaders(groups: readonly GroupView[], dateMs: number): void {
    for (const { group, leader, reference } of groups) {
      if (leader === null || reference === null) continue;
      const before = this.#terms.getOrInsert(reference.clusterId, reference.term);
      if (reference.term <= before) continue;
      this.#terms.set(reference.clusterId, reference.term);
      this.elections = [...this.elections, { dateMs, group, leader }].slice(-ELECTIONS_MAX);
    }
  }
}

function merged(points: readonly Point[], stepMs: number): Point[] {
  const steps = Map.groupBy(points, ({ dateMs }) => Math.floor(dateMs / stepMs));
  return Array.from(steps.values(), (all) => all.reduce(peakOf)).sort((a, b) => a.dateMs - b.dateMs);
}

function peakOf(earlier: Point, later: Point): Point {
  const values = { ...earlier.values };
  for (const [name, value] of Object.entries(later.values)) values[name] = Math.max(value, values[name] ?? 0);
  return { dateMs: later.dateMs, values };
}
