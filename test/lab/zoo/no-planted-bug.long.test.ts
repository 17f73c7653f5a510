import { expect, it } from 'vitest';
import * as lab from '../../../lab/index.ts';
import { runs } from '../../runs.ts';
import { firstViolation } from './first-violation.ts';
import * as scenarios from './scenarios.ts';

// The control for detection.long.test.ts: its violations must come from the mutants, not from the scenarios.
it.each(Object.entries(scenarios))(
  'scenario %s has no violation in the unmodified build',
  async (_name, text) => {
    expect((await firstViolation(lab, text, runs(1)))?.violation).toBeUndefined();
  },
);
