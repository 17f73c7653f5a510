import { rowsCommand } from '../../../../cli/operate/rows/rows.ts';
import { tasksCommand } from '../../../../cli/operate/tasks/tasks.ts';
import { defineStateMachine, table } from '../../../../src/index.ts';
import { deploy } from '../../../definition/cluster.ts';
import { office } from '../../../definition/queues/office.ts';
import { Operator, served } from '../cluster/operator.ts';
import { phraseIn } from './shop-operator.ts';

/** This code uses the name of the queue for a plain table. */
const plain = defineStateMachine({
  tables: { mail: table((row) => row.id) },
  commands: { put: (db, row) => void db.mail.put(row) },
});

export const deadTask = (id, fields = {}) => ({
  id,
  state: 'dead',
  payload: 0,
  attempts: 1,
  addedAt: 1,
  dueAt: 1,
  order: 0,
  error: 'refused',
  ...fields,
});

/** Runs a script with `kontiki tasks` and `kontiki rows` on three replicas of an office, in virtual time. */
export function withOffice(script, options = {}, definition = office({ attemptsMax: 1 })) {
  const warnings = [];
  const logger = {
    debug() {},
    info() {},
    error() {},
    warn: (_, text) => warnings.push(text),
    child: () => logger,
  };
  const shared = { ...served, forwardProposals: true, logger, ...options };
  const run = async (operator) => {
    const { cluster } = operator;
    const tasks = (action, flags, env) =>
      operator.run(tasksCommand, { action, queue: 'mail', ...flags }, env);
    const context = {
      operator,
      cluster,
      warnings,
      tasks,
      api: new Proxy({}, { get: (_, name) => definition.bind(cluster.leader)[name] }),
      rows: (words, flags, env) => operator.run(rowsCommand, { words, ...flags }, env),
      confirmed: async (action, flags, env) =>
        tasks(action, { ...flags, confirm: phraseIn(await tasks(action, flags)) }, env),
      /** Runs a worker for three seconds. */
      async work(handler) {
        const closing = new AbortController();
        const done = context.api.mail.work(handler, { signal: closing.signal });
        await cluster.sleep(3000);
        closing.abort();
        await done;
      },
      /** Adds tasks, and lets each die of its error. */
      async kill(list) {
        for (const [id, group, error = 'refused'] of list) await context.api.add([error, { id, group }]);
        await context.work(({ payload }) => Promise.reject(new Error(payload)));
      },
      async putPlain(rows) {
        await deploy(cluster, plain);
        for (const row of rows) await plain.bind(cluster.leader).put(row);
        await deploy(cluster, definition);
      },
    };
    cluster.options = shared;
    await script(context);
  };
  return Operator.play(run, () => ({ stateMachine: definition.create(), ...shared }));
}
