import { expect, it } from 'vitest';
import { fc } from '../../../lab/index.ts';
import { briefly } from './briefly.ts';

const stateMachine = () => ({ apply: (command: unknown) => JSON.stringify(command).length, query() {} });
const REFUSED_TEXTS = [
  JSON.parse('{"__proto__":1}'),
  `\ufeff${'x'.repeat(100)}`,
  { '\ud83d': 1, '\ud83e': 2 },
];

it('commands that a node would reject for their text do not fail a correct state machine', async () => {
  const commands = fc.constantFrom('fine', ...REFUSED_TEXTS);
  const report = await briefly({ stateMachine, commands, seed: 1, runs: 1 });
  expect(report.commands).toBeGreaterThan(0);
});

it.each([
  { cause: 'every command is refused', commands: fc.constantFrom(...REFUSED_TEXTS) },
  { cause: 'one is refused for its type', commands: fc.constantFrom<unknown>('fine', new Map()) },
])('the test fails if $cause', ({ commands }) =>
  expect(briefly({ stateMachine, commands, seed: 1 })).rejects.toMatchObject({ kind: 'command-refused' }),
);
