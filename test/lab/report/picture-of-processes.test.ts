import { expect, it } from 'vitest';
import { RunPicture } from '../../../lab/report/picture.ts';
import { parseScenario } from '../../../lab/scenario/parse.ts';
import { observationOf, recorded } from '../../../lab/world/processes/observation-record.ts';
import { runScenario } from '../../../lab/world/simulated/run-scenario.ts';

it('a recording identifies the leaders from only the partial observations that real processes report', async () => {
  const picture = new RunPicture({ seesAll: false });
  const result = await runScenario(parseScenario({ file: 'short.yaml', text: 'duration: 500ms\n' }), {
    seed: 1,
    observe: (seen) => {
      const told = seen.kind === 'replica' ? observationOf(recorded(seen.observation)) : null;
      picture.observe(seen.kind === 'replica' && told !== null ? { ...seen, observation: told } : seen);
    },
  });
  const led = picture
    .lanesUntil(result.virtualMs)
    .flatMap(({ replica, stretches }) => (stretches.some(({ role }) => role === 'leader') ? [replica] : []));
  expect(led).toHaveLength(1);
  expect(led).toEqual(result.leaders.map(({ replica }) => replica));
});
