import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { fc, underFaults } from '../../../lab/index.ts';
import { faultsOf } from '../../../lab/user-tests/search/vocabulary.ts';
import { counter } from '../simulate/machines.ts';

it.each([
  ['node', /nodes/i],
  ['instance', /instances/i],
  ['worker', /(?<!its )workers/i],
  ['script', /script/],
] as const)('the reference lists the faults that can hit a %s', (victim, word) => {
  const page = readFileSync(new URL('../../../docs/reference/faults.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\| `([a-z-]+)` \|.*\| (.*) \|$/gm)];
  expect(rows.filter(([, , hits]) => word.test(hits)).map(([, name]) => name)).toEqual(faultsOf(victim));
});

it.each(['disk', 'close'] as const)(
  'a correct state machine passes underFaults with the fault %s',
  async (name) => {
    const { stateMachine } = counter;
    const report = await underFaults({ stateMachine, commands: fc.nat(9), faults: [name], seed: 1, runs: 4 });
    expect(report.faults).toBeGreaterThan(3);
  },
);
