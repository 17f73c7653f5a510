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

it('an election is marked also in a cluster that has replaced one with a higher term', () => {
  const timeline = new Timeline();
  const terms = [
    ['old', 9],
    ['new', 1],
    ['new', 2],
  ];
  for (const [dateMs, [clusterId, term]] of terms.entries())
    timeline.noteLeaders([{ group: 'default', leader: 'a', reference: { clusterId, term } }], dateMs);
  expect(timeline.elections).toEqual([{ dateMs: 2, group: 'default', leader: 'a' }]);
});
