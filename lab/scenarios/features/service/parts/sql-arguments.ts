import type { ServicePart } from './contract.ts';

/** The situations that the safety arguments of the SQL client and the write lock exist for. See docs/internals/premises.md. */
export const sqlArgumentsPart: ServicePart = {
  name: 'SQL arguments',
  situations: {
    'src/sqlite/database/commands/write-lock.js': {
      'the ticket of a running transaction expires': [
        'this.leave(place.ticket);',
        'place.granted !== undefined',
      ],
      'a commit passes the lock to waiting writes': ['onCommit([number], next) {', "next === 'writes'"],
    },
    'src/sqlite/database/queries/answer-queries.js': {
      'a direct read finds the database behind its client': 'if (index === null || index < indexMin)',
    },
    'src/sqlite/database/client/read-groups.js': {
      'a query begins a group while an earlier read is on its way': [
        'this.#open.set(consistency, group);',
        'this.#inFlight > 0',
      ],
    },
  },
};
