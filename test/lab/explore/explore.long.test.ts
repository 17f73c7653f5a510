import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scopes } from '../../../lab/kontiki-tests/explore/scopes.ts';
import { Search } from '../../../lab/kontiki-tests/explore/search.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { testMachine } from '../cli/test-machine.ts';
import { auditModel } from './equal-successors.ts';
import { explore } from './run-explore.ts';

describe('npm run explore with planted bugs', () => {
  test.each([
    ['figure-8', 'commit-of-an-old-term', 'commit-quorum', 4],
    ['reads', 'read-without-a-round', 'read-index', 5],
  ])(
    '%s finds %s, and saves a trace that violates %s only with that bug',
    async (scope, mutant, checker, steps) => {
      const machine = testMachine();
      const found = await explore([scope, '--mutant', mutant], machine);
      expect(found.out).toContain(`of ${checker}, after ${steps} steps`);
      expect(found.out).toContain(
        `npm run explore -- --replay kontiki-reports/${scope}.trace --mutant ${mutant}\n`,
      );
      expect(found.code).toBe(1);

      const text = machine.newFiles[0]?.text ?? '';
      const path = join(temporaryFolder(), 'found.trace');
      writeFileSync(path, text);
      const replayed = await explore(['--replay', path, '--mutant', mutant]);
      expect([replayed.code, replayed.out]).toEqual([1, `${text}\nviolation of ${checker}\n`]);
      expect((await explore(['--replay', path])).code).toBe(0);
    },
  );

  test.each([
    ['read-on-an-earlier-round', 'read-confirmed'],
    ['failover-on-one-report', 'vote-justified'],
    ['received-counts-as-durable', 'log-justified'],
  ])('--random finds %s, and saves a shrunk trace that violates %s', async (mutant, checker) => {
    const machine = testMachine();
    const found = await explore(['--random', '--runs', '100', '--mutant', mutant], machine);
    const [, before, after] =
      new RegExp(`violates ${checker}; shrunk from (\\d+) to (\\d+) steps`).exec(found.out) ?? [];
    expect(Number(after)).toBeLessThan(Math.min(Number(before), 50));
    expect(found.code).toBe(1);
    const text = machine.newFiles[0]?.text ?? '';
    const path = join(temporaryFolder(), 'found.trace');
    writeFileSync(path, text);
    const replayed = await explore(['--replay', path, '--mutant', mutant]);
    expect([replayed.code, replayed.out]).toEqual([1, `${text}\nviolation of ${checker}\n`]);
    expect((await explore(['--replay', path])).code).not.toBe(1);
  });

  test('--zoo finds the mutants of a scope', async () => {
    const { code, out } = await explore(['pre-vote', '--zoo']);
    expect(out).toMatch(/^vote-for-a-shorter-log +pre-vote +\d+ +5 steps, leader-completeness$/m);
    expect(out).toContain('found 1 of 1 mutant');
    expect(code).toBe(0);
  });

  test('--zoo does not count a mutant whose search was cut short', async () => {
    const { code, out } = await explore(['pre-vote', '--zoo', '--states', '5']);
    expect(out).toContain('UNFINISHED: stopped by the state limit');
    expect(code).toBe(4);
  });
});

test.each(scopes)('states with equal canonical forms have equal successors in $name', (scope) => {
  const audit = auditModel(new Search(scope).run(500).model, 20);
  expect(audit.differences).toEqual([]);
  expect(audit.pairs).toBeGreaterThan(40);
});
