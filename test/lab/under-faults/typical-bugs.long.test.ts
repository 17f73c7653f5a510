import { describe, expect, it } from 'vitest';
import { type StateMachineAtFault, underFaults } from '../../../lab/index.ts';
import { optionsOf, typicalBugs } from './typical-bugs.ts';

/** The number of sequences ends the search, and not the time, so that its result does not depend on the computer. */
const limits = { seed: 1, timeMs: 150_000 };

describe.each(typicalBugs)('$name', (bug) => {
  it('is reported with its cause', async () => {
    const { kind, message } = await underFaults({ ...optionsOf(bug, true), ...limits, runs: 0 }).then(
      ({ warnings = [] }) => ({ kind: null, message: warnings.join() }),
      (error: StateMachineAtFault) => error,
    );
    expect(message).toMatch(bug.cause);
    expect(kind).toBe(bug.kind);
  });

  it('passes once it is corrected', async () => {
    const { warnings = [] } = await underFaults({
      ...optionsOf(bug, false),
      seed: 1,
      runs: 1,
      timeMs: 1_000,
    });
    expect(warnings.join()).not.toContain('depends on');
  });
});
