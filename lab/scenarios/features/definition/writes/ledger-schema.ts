// The schema of the ledger's commands with `replicate: 'writes'`. Its conversion shows if it is skipped or repeated.
import type { Schema, Validation } from '../../../../../src/definition/base/standard-schema.ts';
import type { Transfer } from '../ledger.ts';

export const CONVERTING_COMMANDS: readonly string[] = ['transfer', 'hold'];

/** Changes every third request, and would change the result again. */
export function converted(transfer: Transfer): Transfer {
  return transfer.request % 3 === 0 ? { ...transfer, amount: (transfer.amount % 8) + 1 } : transfer;
}

/** The schema is asynchronous for the requests whose numbers are multiples of this. */
export const ASYNCHRONOUS_EVERY = 5;

export const transferSchema: Schema = {
  '~standard': {
    validate(input): Validation | Promise<Validation> {
      const transfer = input as Transfer;
      const result = { value: converted(transfer) };
      return transfer.request % ASYNCHRONOUS_EVERY === 0 ? Promise.resolve(result) : result;
    },
  },
};
