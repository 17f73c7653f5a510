import { expect, test } from 'vitest';
import { RandomRun } from '../../../lab/kontiki-tests/explore/random/random-run.ts';
import { randomScope } from '../../../lab/kontiki-tests/explore/random/random-scope.ts';
import { replay } from '../../../lab/kontiki-tests/explore/trace.ts';

test.each(['propose n1 -1', 'rewind n1 x', 'change n1 add n9', 'change n1 frob n2', 'crash n1 100000'])(
  'a replay refuses the step "%s" instead of blaming the core',
  (step) => {
    const { failure, impossible } = replay(randomScope(1), [step]);
    expect(failure).toBeNull();
    expect(impossible?.message).toContain(step);
  },
);

test.each([1, 2, 3, 4, 5, 6])('a replay accepts every step of the random run %i', (seed) => {
  const { scope, steps } = new RandomRun(seed);
  expect(replay(scope, steps)).toMatchObject({ failure: null, impossible: null });
});
