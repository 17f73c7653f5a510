import { describe, expect, it } from 'vitest';
import {
  aBoolean,
  anInteger,
  nested,
  type OptionTable,
  required,
  validateOptions,
} from '../../src/raft/option-validation.ts';

interface Options {
  readonly size: number;
  readonly platform?: { readonly isFast?: boolean };
}

const platform = nested<{ isFast?: boolean }>('an object', { isFast: aBoolean });
const table: OptionTable<Options> = { size: required(anInteger(1, 9)), platform };

describe('an option table', () => {
  it.each([
    [{ size: 1, platform: undefined }, []],
    [{ size: 9, platform: {} }, []],
    [{ size: 1, platform: 5 }, ['platform: expected an object, found 5']],
    [[], ['expected an object of options, found a list']],
    [
      { platform: { isFast: null }, sise: 1 },
      [
        'sise: no such option; valid options are size, platform',
        'size: expected an integer from 1 to 9, found undefined',
        'platform.isFast: expected true or false, found null',
      ],
    ],
  ])('finds the problems of %j', (given, problems) => {
    expect(validateOptions(given, table)).toEqual(problems);
  });
});

// @ts-expect-error The table lacks an option.
({ size: table.size }) satisfies OptionTable<Options>;
// @ts-expect-error The table has a surplus option.
({ ...table, extra: aBoolean }) satisfies OptionTable<Options>;
// @ts-expect-error The check of a required option must also run when the option is absent.
({ ...table, size: anInteger(1) }) satisfies OptionTable<Options>;
