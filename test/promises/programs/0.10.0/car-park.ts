import { CommandRefused, defineStateMachine, table } from 'kontiki';
import { start } from 'kontiki/service';

// A car park in the server of a web framework, as a user of 0.10.0 writes it.

export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { spaces: table((space: { number: number; plate: string }) => space.number) },
  commands: {
    park(db, space: { number: number; plate: string }) {
      if (db.spaces.get(space.number) !== undefined) throw new CommandRefused('the space is taken');
      db.spaces.put(space);
    },
  },
  queries: { plates: (db) => db.spaces.list().map(({ plate }) => plate) },
});

/** The framework has bundled the definition, so `module` is an object instead of a file. */
export const open = (directory: string) => start({ module: { machine }, directory });
