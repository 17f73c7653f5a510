// What a new process pays until it has done its first work.
import { MODULE } from '../application.ts';
import { programBaseline, startEtcd } from '../baselines.ts';
import { COMMAND_LINE, endpointFlags, PROCESS, START, startStandalone } from '../interfaces.ts';
import { atEnd, type Case, compareSlow } from '../measure.ts';
import { SQL_OPTIONS } from '../orders.ts';
import { kontiki, script } from '../programs.ts';

const MEMBERS = {
  keys: {},
  'a definition': { module: MODULE.pathname },
  SQL: { sql: SQL_OPTIONS },
};

const COMMANDS = [
  { words: ['status', '--service'], etcdctl: ['endpoint', 'status'] },
  { words: ['kv', 'put', 'k', 'v'], etcdctl: ['put', 'k', 'v'] },
];

export async function* timeCase(): Case {
  const baseline = 'Node.js alone';
  const nodeAlone = programBaseline(process.execPath, ['--input-type=module', '-e', '']);
  for (const entry of ['kontiki', 'kontiki/service', 'kontiki/lab']) {
    const row = { operation: `Import \`${entry}\``, via: PROCESS, input: '', baseline };
    yield* compareSlow(row, { run: () => script(`import '${entry}'`) }, nodeAlone);
  }
  for (const [input, options] of Object.entries(MEMBERS)) {
    const run = (call: number): Promise<void> =>
      script(`import { start } from 'kontiki/service';
        const service = await start(${JSON.stringify({ ...options, directory: `new-${call}`, allowStandalone: true })});
        await service.kv.put('k', 1);
        await service.close();`);
    yield* compareSlow(
      { operation: 'Start, write and close', via: START, input, baseline },
      { run },
      nodeAlone,
    );
  }
  yield* compareSlow(
    { operation: 'Simulate a scenario', via: COMMAND_LINE, input: '10 s of `baseline`', baseline: null },
    { run: () => kontiki('run', 'baseline', '--seed', '1', '--runs', '1', '--set', 'duration=10s') },
    null,
  );

  const service = await startStandalone('data');
  atEnd(() => service.close());
  const etcd = await startEtcd(1);
  for (const { words, etcdctl } of COMMANDS)
    yield* compareSlow(
      { operation: `\`${words.join(' ')}\``, via: COMMAND_LINE, input: '', baseline: 'etcdctl' },
      { run: () => kontiki(...words, ...endpointFlags(service)) },
      etcd && programBaseline('etcdctl', ['--endpoints', etcd.urls.join(), ...etcdctl]),
    );
}
