import { expect, it } from 'vitest';
import { RunRecording } from '../../../../lab/reports/report/page/run-recording.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';
import {
  fromRecorded,
  toRecorded,
} from '../../../../lab/worlds/world/processes/recording/observation-record.ts';

it('the recording of a run on real processes shows who was leader, although processes report only part of their state', async () => {
  const recording = new RunRecording({ hasFullState: false });
  const result = await runScenario(parseScenario({ file: 'short.yaml', text: 'duration: 500ms\n' }), {
    seed: 1,
    observe: (world) => {
      const reported = world.kind === 'replica' ? fromRecorded(toRecorded(world.observation)) : null;
      recording.observe(
        world.kind === 'replica' && reported !== null ? { ...world, observation: reported } : world,
      );
    },
  });
  const led = recording
    .lanesUntil(result.virtualMs)
    .flatMap(({ replica, roles }) => (roles.some(({ role }) => role === 'leader') ? [replica] : []));
  expect(led).toHaveLength(1);
  expect(led).toEqual(result.leaders.map(({ replica }) => replica));
});
