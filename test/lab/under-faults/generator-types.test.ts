import { expectTypeOf, it } from 'vitest';
import { fc, underFaults } from '../../../lab/index.ts';
import { cell, defineStateMachine } from '../../../src/index.ts';

it('an arbitrary of records keeps its literal types, also beside a function of the tables', () => {
  expectTypeOf(async () => {
    const stateMachine = defineStateMachine({
      replicate: 'writes',
      tables: { column: cell('') },
      commands: {
        move: (db, { to }: { to: 'open' | 'done' }) => db.column.set(to),
        rename: (db, name: string | null) => db.column.set(name ?? ''),
      },
      queries: {},
    });
    await underFaults({
      stateMachine,
      commands: {
        move: fc.record({ to: fc.constantFrom('open', 'done') }),
        rename: fc.string().map((suffix) => (db) => db.column.get() + suffix),
      },
    });
    await underFaults({ stateMachine, commands: { rename: fc.option(fc.string()) } });
    // @ts-expect-error: The input lacks its field.
    await underFaults({ stateMachine, commands: { move: fc.constant({}) } });
  }).toBeFunction();
});
