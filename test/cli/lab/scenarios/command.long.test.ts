import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startTimeOf } from '../../../../lab/worlds/world/processes/process-start-time.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { NODE_PARTS, projectWith, SERVER } from './subject-project.ts';

const ALONE = 'duration: 10m\ncluster: {replicas: 1}\ntimeline: [{at: 9m, for: 1s, crash: n1}]';
const BACKUP = join(import.meta.dirname, '../../../fixtures/0.1.0-1/clusters/files.backup');
const RUN = ['run', 'faults.yaml', '--command', 'node server.mjs'];

describe.skipIf(process.platform === 'win32')('kontiki run --command', () => {
  it('injects faults into real instances, which inherit no settings', async () => {
    const real = temporaryFolder();
    const { kontiki, read, tmp } = projectWith(
      {
        'server.mjs': SERVER,
        'faults.yaml': `duration: 7s
timeline:
  - {at: 0s, disk: {on: one follower, fail: write}}
  - {at: 1s, for: 5s, partition: leader}
  - {at: 6s, for: 100ms, crash: n1}
expect: {recovery-within: 60s, storage-reopened: true}`,
        'load.mjs': `import { start } from 'kontiki/service';
          const { zone } = await (await fetch(process.env.LAB_URLS.split(',')[2])).json();
          await (await start()).close();
          setTimeout(() => process.exit(zone === undefined ? 0 : 1), process.env.LAB_DURATION_MS);`,
      },
      { KONTIKI_DIRECTORY: real, KONTIKI_ZONE: 'production' },
    );
    const { code, output } = await kontiki(...RUN, '--test', 'node load.mjs', '--json', 'out.json');
    expect(code, output).toBe(0);
    const [{ injections, checkers, longestUnavailableMs }] = JSON.parse(read('out.json')).results;
    expect(injections).toHaveLength(3);
    expect(longestUnavailableMs).toBeGreaterThan(200);
    expect(checkers).toContainEqual(expect.objectContaining({ name: 'digests-agree', passed: true }));
    expect(read('pids').trim().split(' ')).toHaveLength(4);
    expect([...readdirSync(real), ...readdirSync(tmp)]).toEqual([]);
  });

  it('cuts the links that lose every message', async () => {
    const { kontiki, read } = projectWith({
      'server.mjs': SERVER,
      'faults.yaml': `duration: 3s
timeline: [{at: 0s, for: 3s, network: {on: all, loss: 100%}}]
expect: {recovery-within: 60s}`,
    });
    const { code, output } = await kontiki(...RUN, '--json', 'out.json');
    expect(code, output).toBe(0);
    const [{ longestUnavailableMs, notExpressed }] = JSON.parse(read('out.json')).results;
    expect(longestUnavailableMs).toBeGreaterThan(2500);
    expect(notExpressed.join()).not.toContain('TCP');
  });

  it.each(
    [
      ['await start({ directory }).catch(() => {})', 'sets `directory`'],
      ['await start({ endpoints })', 'sets `endpoints`'],
      ["await (await import('kontiki/client')).connect(endpoints).read([])", 'connects to 127.0.0.1'],
      [
        "await (await import('kontiki/storage')).fileStorage({ directory }).open({ id: 'n1' })",
        'opens a storage',
      ],
      ...[
        "(await import('kontiki/sqlite')).sqlDatabase({ directory })",
        "(await import('kontiki/sqlite')).sqliteStateMachine({ directory, connect() {}, apply() {}, query() {} })",
        "(await import('kontiki/level')).levelStateMachine({ directory, apply() {}, query() {} })",
      ].map((program) => [program, 'keeps a state machine in']),
      ["await (await start()).backup(directory + '/latest.backup'); process.exit()", 'saves a backup as'],
      ...[
        "recoverCluster({ survivors: [directory], out: process.env.KONTIKI_DIRECTORY + '/new', members })",
        `restoreBackup({ backup: ${JSON.stringify(BACKUP)}, out: directory + '/new', members })`,
      ].map((call) => [
        `const members = [{ id: 'n1', address: endpoints.slice(3) }]; await (await import('kontiki/storage')).${call}`,
        'restores or recovers a cluster',
      ]),
      ['await start({ directory })', 'its preload is missing', 'NODE_OPTIONS= '],
      ...[
        ['RaftNode.open({ ...parts, stateMachine, id: "production" })', 'sets `id` to "production"'],
        ['RaftHost.open({ ...parts, storage: fileStorage({ directory }) })', 'Give fileStorage the lab'],
        [
          "RaftNode.open({ ...parts, stateMachine, transport: tcpTransport({ listen: endpoints.split('=')[1] }) })",
          "Take it from the lab's KONTIKI_LISTEN",
        ],
        [
          'RaftNode.open({ ...parts, stateMachine, storage: { open: () => mkdir(directory + "/opened") } })',
          'a storage other than fileStorage',
        ],
        [
          'RaftHost.open({ ...parts, transport: new Proxy(parts.transport, {}) })',
          'a transport other than tcpTransport',
        ],
      ].map(([program, message]) => [
        `${NODE_PARTS}\nimport { mkdir } from 'node:fs/promises';\nawait ${program}`,
        message,
      ]),
    ].map(([program, message, prefix = '']) => ({ program, message, prefix })),
  )(
    'refuses a program before it touches another deployment: $message',
    async ({ program, message, prefix }) => {
      const directory = temporaryFolder();
      let connections = 0;
      const other = createServer(() => (connections += 1)).listen(0, '127.0.0.1');
      onTestFinished(() => void other.close());
      await once(other, 'listening');
      const endpoints = `n1=127.0.0.1:${(other.address() as AddressInfo).port}`;
      const { kontiki, tmp } = projectWith({
        'faults.yaml': ALONE,
        'server.mjs': `import { start } from 'kontiki/service';
        const { directory, endpoints } = ${JSON.stringify({ directory, endpoints })};
        ${program}`,
      });
      const { code, output } = await kontiki('run', 'faults.yaml', '--command', `${prefix}node server.mjs`);
      expect(output).toContain(message);
      expect([code, connections, ...readdirSync(directory), ...readdirSync(tmp)]).toEqual([2, 0]);
    },
  );

  it('shows the message of an error with a long stack that ends the start', async () => {
    const server = `Error.stackTraceLimit = 50;
      (function descend(depth) { return depth === 0 ? JSON.parse('') : descend(depth - 1); })(50);`;
    const { output } = await projectWith({ 'faults.yaml': ALONE, 'server.mjs': server }).kontiki(...RUN);
    expect(output).toContain('SyntaxError');
  });

  it('fails if a connection bypasses its proxy', async () => {
    const server = `(await import('node:net')).connect(process.env.KONTIKI_ENDPOINTS.split(':')[1], '127.0.0.1');`;
    const { code, output } = await projectWith({ 'faults.yaml': ALONE, 'server.mjs': server }).kontiki(
      ...RUN,
    );
    expect(output).toContain('a connection to n1 bypassed its proxy');
    expect(code).toBe(3);
  });

  it.each([
    ['true', /UNDECIDED[\s\S]*only 0 of 1 faults had begun/],
    [
      'echo $((6 * 7)) were lost; exit 7',
      /VIOLATED[\s\S]*exited with code 7[\s\S]*42 were lost[\s\S]*HTML report/,
    ],
  ])('does not pass with the test `%s`', async (test, expected) => {
    const { kontiki } = projectWith({ 'faults.yaml': ALONE, 'server.mjs': SERVER });
    const { code, output } = await kontiki(...RUN, '--test', test);
    expect(output).toMatch(expected);
    expect(code).toBe(1);
  });

  it.each(['SIGINT', 'SIGKILL'] as const)(
    'leaves no process or folder after %s during a pause',
    async (signal) => {
      const { kontiki, cwd, tmp, read } = projectWith({
        'faults.yaml': ALONE.replace('at: 9m, for: 1s, crash', 'at: 0s, pause'),
        'server.mjs': SERVER,
      });
      const running = kontiki(...RUN, '--test', 'sleep 600 & echo $! >> pids; touch begun; wait');
      await expect.poll(() => existsSync(join(cwd, 'begun')), { timeout: 60_000 }).toBe(true);
      const left = () => [
        ...read('pids')
          .trim()
          .split(' ')
          .filter((pid) => startTimeOf(Number(pid))),
        ...readdirSync(tmp),
      ];
      expect(left()).toHaveLength(3);
      running.child.kill(signal);
      const { code } = await running;
      if (signal === 'SIGINT') expect([code, ...readdirSync(tmp)]).toEqual([130]);
      await expect.poll(left, { timeout: 30_000 }).toEqual([]);
    },
  );
});
