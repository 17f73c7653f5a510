import { expect, it } from 'vitest';
import { POINTS_MAX, Timeline } from '../../../../cli/operate/console/timeline.ts';

it('a long history stays small and evenly spaced, and keeps its peaks', () => {
  const timeline = new Timeline();
  for (let second = 0; second < 1500; second += 1)
    timeline.add({ dateMs: second * 1000, values: { failures: second === 5 ? 9 : 0 } });
  const { points } = timeline;
  expect(points.length).toBeLessThanOrEqual(POINTS_MAX);
  expect(points.slice(0, 2)).toEqual([
    { dateMs: 3000, values: { failures: 0 } },
    { dateMs: 7000, values: { failures: 9 } },
  ]);
  expect(points.slice(-2).map(({ dateMs }) => dateMs)).toEqual([1_495_000, 1_499_000]);
});
