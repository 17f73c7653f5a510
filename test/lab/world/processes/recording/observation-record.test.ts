import { expect, it } from 'vitest';
import {
  fromRecorded,
  toRecorded,
} from '../../../../../lab/worlds/world/processes/recording/observation-record.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';

it('a recorded Raft state keeps the last committed configuration and all later ones', () => {
  const written = (commitIndex: number): unknown => {
    const configurations = [1, 5, 9, 12].map((index) => ({ index }));
    const state = { configurations, commitIndex, unissued: null, options: { clockDriftMaxRatio: null } };
    const step = fromRecorded(toRecorded({ kind: 'step', state: state as unknown as RaftState }));
    return step.kind === 'step' ? step.state.configurations.map(({ index }) => index) : step;
  };
  expect([0, 8, 9, 12].map(written)).toEqual([[1, 5, 9, 12], [5, 9, 12], [9, 12], [12]]);
});
