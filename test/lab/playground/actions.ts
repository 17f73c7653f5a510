import * as fc from 'fast-check';
import type { Action } from '../../../lab/reports/playground/action.ts';

const id = fc.integer({ min: 1, max: 7 }).map((number) => `n${number}`);

/** Any action of a playground's user, including those that will be refused. */
export const action: fc.Arbitrary<Action> = fc.oneof(
  fc.record({ kind: fc.constantFrom('propose', 'hand-over'), to: id }),
  fc.record({ kind: fc.constantFrom('crash', 'restart', 'cut-off', 'reconnect', 'add', 'remove'), id }),
  fc.record({ kind: fc.constantFrom('cut', 'mend'), between: fc.tuple(id, id) }),
  fc.record({ kind: fc.constantFrom('drop', 'hold', 'release'), message: fc.integer({ min: 1, max: 300 }) }),
);
