import { describe, expect, it } from 'vitest';
import { type StateMachineAtFault, underFaults } from '../../../lab/index.ts';
import { optionsOf, typicalBugs } from './typical-bugs.ts';

describe.each(typicalBugs)('$name', (bug) => {
  it('is reported with its cause', async () => {
    const { kind, message } = await underFaults({ ...optionsOf(bug, true), seed: 1, runs: 0 }).then(
      () => ({ kind: null, message: 'passed' }),
      (error: StateMachineAtFault) => error,
    );
    expect(message).toMatch(bug.cause);
    expect(kind).toBe(bug.kind);
  });

  it('passes once it is corrected', async () => {
    const { clusters } = await underFaults({
      ...optionsOf(bug, false),
      seed: 1,
      runs: 1,
    });
    expect(clusters).toBe(1);
  });
});
