import type { Index } from '../../../../../src/raft/log/entry.ts';
import type { Work } from '../../../../../src/sqlite/database/commands/commands.ts';
import type { SimulatedChild } from '../../../../worlds/world/simulated/service/sql-child.ts';
import type { ServicePart } from './contract.ts';
import { followWriters, type WriterFollower } from './writer-calls.ts';

/** Checks the premises of the argument in `WriterLink`. */
export const writerPremisesPart: ServicePart = {
  name: 'writer premises',
  situations: {
    'src/sqlite/database/writer/serve-writer.js': {
      'a new writer gets the calls of its predecessor': ['const isStored = ', 'repeatedIndex !== undefined'],
    },
  },
  simulate({ hasSql, run }) {
    const checker = {
      name: 'writer-resumes',
      property:
        'An SQL writer starts after its predecessor has exited, and gets every answered command that the database lacks before it commits.',
      hasExamined: false,
    };
    if (!hasSql) return undefined;
    return {
      checkers: [checker],
      options(options, { worker }) {
        const report = (problem: string): void => run.report(checker.name, `on ${worker.name}, ${problem}`);
        const answered = new Set<Index>();
        let previous: SimulatedChild | undefined;
        followWriters(worker, (writer) => {
          if (previous?.isAlive) report('two SQL writers are running');
          checker.hasExamined ||= previous !== undefined;
          previous = writer;
          return followSuccessor(answered, report);
        });
        return options;
      },
    };
  },
};

/** @param answered - The entries whose results the writers of one replica have given. */
function followSuccessor(answered: Set<Index>, report: (problem: string) => void): WriterFollower {
  let owed: Index[] = [];
  return {
    onCall([, method, [first]]) {
      // A replica that is reopened, or whose database is replaced, applies its log again.
      if (method === 'install' || method === 'empty' || (method === 'open' && first === false))
        answered.clear();
      if (method === 'run') owed = owed.filter((index) => index !== (first as Work).meta.index);
      const skipped =
        method === 'stage' ? owed.find((index) => index <= Object(first).position.index) : undefined;
      if (skipped !== undefined) report(`a new SQL writer moves past entry ${skipped} without running it`);
    },
    onResult([, method, [first]], result) {
      if (method === 'open')
        owed = [...answered].filter((index) => index > (Object(result).position?.index ?? 0));
      if (method === 'run') answered.add((first as Work).meta.index);
    },
  };
}
