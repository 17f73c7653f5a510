import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { Inspector } from '../../../../cli/operate/inspection/inspector.ts';
import { office } from '../../../definition/queues/office.ts';
import { withOffice } from '../rows/office-operator.ts';

/** Like `withOffice`, with workers that last until the end of the script, and with few heartbeats, which make waits cheap. */
export function withDesk(script, settings = {}) {
  const raft = { heartbeatIntervalMs: 500, electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 3000 };
  const run = async (context) => {
    const { api, cluster, operator, tasks } = context;
    const [closing, workers, released] = [new AbortController(), [], Promise.withResolvers()];
    const connection = { members: ['a=a', 'b=b', 'c=c'], platform: cluster.clientPlatform };
    using inspector = new Inspector({ connection, signal: new AbortController().signal });
    const status = (flags) => operator.run(statusCommand, { interval: '2s', ...flags });
    const json = async (outcome) => JSON.parse((await outcome).out);
    await script({
      ...context,
      inspector,
      status,
      json,
      kinds: async () => (await json(status({ json: true }))).notes.map(({ kind }) => kind),
      show: (task) => json(tasks('show', { task, json: true })),
      /** A function that ignores its signal. */
      hang: () => released.promise,
      async startWorker(handler, options) {
        workers.push(api.mail.work(handler, { signal: closing.signal, graceMs: 0, ...options }));
        await cluster.sleep(500);
      },
    });
    closing.abort();
    released.resolve();
    await Promise.all(workers);
  };
  return withOffice(run, { raft }, office({ attemptsMax: 1, ...settings }));
}
