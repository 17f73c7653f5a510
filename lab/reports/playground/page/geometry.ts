import type { NodeId } from '../../../../src/raft/identity.ts';
import type { World } from '../world.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export const SIZE = { width: 530, height: 530 };
export const RADIUS = 50;
const RING = 200;
const MIDDLE: Point = { x: 265, y: 265 };
/**
 * How far to the side of the line between two replicas a message is drawn, so that messages in opposite
 * directions do not overlap.
 */
const LANE_OFFSET = 9;

/** Returns the position of each replica on a ring, with the first at the top. */
export function positionsOf({ replicas }: World): Map<NodeId, Point> {
  return new Map(
    replicas.map(({ id }, at) => {
      const angle = (2 * Math.PI * at) / replicas.length - Math.PI / 2;
      return [id, { x: MIDDLE.x + RING * Math.cos(angle), y: MIDDLE.y + RING * Math.sin(angle) }];
    }),
  );
}

/**
 * Returns the point at `fraction` (0 to 1) of the way between two replicas in the cluster diagram, measured
 * between the edges of their circles.
 */
export function pointOnLink(from: Point, to: Point, fraction: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  const distance = RADIUS + (length - 2 * RADIUS) * fraction;
  return { x: from.x + dx * distance - dy * LANE_OFFSET, y: from.y + dy * distance + dx * LANE_OFFSET };
}

export function midpoint(a: Point, b: Point): Point {
  return { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 };
}
