import { Readable } from 'node:stream';
import { table, unique } from 'kontiki';
import { rowsCommand } from '../../../../cli/operate/rows/rows.ts';
import { eventsOf, shop } from '../../../definition/writes/shop.ts';
import { Operator, served } from '../cluster/operator.ts';

export const definition = shop({
  tables: { users: table((user) => user.id, { byEmail: unique((user) => user.email.toLowerCase()) }) },
  commands: {
    register: (db, user) => db.users.put(user),
    fill(db, [count, text]) {
      for (let id = 0; id < count; id += 1) db.items.put({ id, text });
    },
  },
  queries: { withEmail: (db, email) => db.users.list({ index: 'byEmail', prefix: [email] }) },
});

export const phraseIn = ({ out }) => /^ {2}--confirm (\S+)$/m.exec(out)?.[1];
export const linesOf = ({ out }) =>
  out
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));

export const textOf = (rows) => rows.map((row) => `${JSON.stringify(row)}\n`).join('');
export const items = (count, fields = {}) => Array.from({ length: count }, (_, id) => ({ id, ...fields }));

/** Imports from standard input. */
export function pipe({ rows, operator }, name, text, flags = {}, env = operator.environment()) {
  const input = typeof text === 'string' ? Readable.from([Buffer.from(text)]) : text;
  return rows(['import', name, '-'], flags, Object.assign(env, { openInput: () => ({ input, echo: null }) }));
}

/** Runs a script with `kontiki rows` on three replicas of a shop, in virtual time. */
export function withRows(script, options = () => ({})) {
  return Operator.play(
    async (operator) => {
      const { cluster } = operator;
      const rows = (words, flags, env) => operator.run(rowsCommand, { words, ...flags }, env);
      /** Confirms a correction if the command asks for that. */
      const correct = async (words, flags, env) => {
        const asked = await rows(words, flags);
        return phraseIn(asked) ? rows(words, { ...flags, confirm: phraseIn(asked) }, env) : asked;
      };
      cluster.options = served;
      const audited = eventsOf(cluster, 'admin-call');
      await script({ operator, cluster, rows, correct, audited, api: definition.bind(cluster.leader) });
    },
    () => ({ stateMachine: definition.create(), forwardProposals: true, ...options() }),
  );
}
