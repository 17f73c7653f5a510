import { expect, it } from 'vitest';
import { Comparison } from '../../../src/sqlite/migrations/steps/comparison.ts';
import { stepOf } from '../../../src/sqlite/migrations/steps/steps.ts';

/** Parses words such as `a=xy`, the file a with the statements x and y. A step without `=` has no name. */
const parse = (text: string) =>
  text.split(' ').map((word) => {
    const [letters, name = null] = word.split('=').reverse();
    return stepOf(name, [...letters].map((letter) => `SELECT ${letter};`).join(''));
  });

function compare(applied: string, listed: string): Comparison {
  return new Comparison(
    parse(applied).map((step) => ({ identities: [step], sql: step.body as string })),
    parse(listed),
  );
}

it.each([
  ['a merged file', 'a=x c=z', 'a=x b=y c=z', [1], null],
  ['a renamed file', 'a=x b=y', 'a=x c=y d=z', [2], null],
  ['a new file with an applied text', 'a=x b=y', 'a=x b=y c=y', [2], null],
  ['an edited file', 'a=x b=y', 'a=w b=y c=z', [2], 'migration a was edited'],
  ['deleted history', 'a=x b=y', 'b=y c=z', [1], null],
  ['deleted history with a merge', '1=x 3=y 2=z 4=v', '2=z 4=v 5=w', [2], null],
  ['a deleted file without a number', '1=x seed=y 2=z', '1=x 2=z 3=w', [2], null],
  ['a squash under the last name', 'a=x b=y', 'b=xy c=z', [1], 'migration b was edited'],
  ['a rollback', 'a=x b=y', 'a=x', [], 'lacks the applied migration b'],
  ['a list that became a folder', 'x y', 'a=x b=y c=z', [2], null],
  ['a folder that became a list', 'b=y a=x', 'x y z', [2], null],
  ['a repeated item', 'x y', 'x y y', [2], null],
  ['an edited last item', 'x y', 'x z', [], 'migration 2 was edited'],
])('%s is clear', (_case, applied, listed, pending, warning) => {
  const warnings = warning === null ? [] : [expect.stringContaining(warning)];
  expect(compare(applied, listed)).toMatchObject({ pending, obstacle: null, warnings });
});

it.each([
  ['a squash', 'a=x b=y', 's=w', 'name it b'],
  ['a file that was renamed and edited', 'a=x b=y', 'a=x c=z', 'name it b'],
  ['a file that was extended and moved', 'a=x b=y c=z', 'a=x c=z d=yw', 'name it b'],
  ['a file that was renamed and edited after a merge', '1=x 10=y 2=z', '1=x 2=z 11=w', 'name it 10'],
  ['files renumbered upward', '1=x 2=y', '1=x 2=z 3=y', 'Restore the names'],
  ['files renumbered downward', '1=x 2=y 3=z', '1=x 2=z 3=w', 'Restore the names'],
  ['an inserted item', 'x y', 'x z y', 'migration 2 is not the one'],
  ['an edited item', 'x y', 'x w z', 'migration 2 is not the one'],
  ['a removed item', 'x y z', 'x z w', 'migration 2 is not the one'],
])('%s holds every step back', (_case, applied, listed, advice) => {
  expect(compare(applied, listed)).toMatchObject({ obstacle: expect.stringContaining(advice), aliases: [] });
});

it('line ends and a byte order mark do not count', () => {
  expect(stepOf('a', '\ufeffSELECT\r\n1\r\n').hash).toBe(stepOf('a', 'SELECT\n1').hash);
});
