import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../support/folders.ts';
import { NODE_PARTS, projectWith } from './subject-project.ts';

const FILES = ['--json', 'run.json', '--report', 'run.html'];

async function run(files: Record<string, string>, ...options: string[]) {
  const { kontiki, read } = projectWith(files);
  const { code, output } = await kontiki('run', 'faults.yaml', ...options, ...FILES);
  expect(code, output).toBeLessThan(2);
  const page = read('run.html');
  const packed = page.match(/id="timeline">([^<]*)/)?.[1] as string;
  const timeline = JSON.parse(inflateSync(Buffer.from(packed, 'base64')).toString());
  const [result] = JSON.parse(read('run.json')).results;
  // The charts, the text above them and the terminal must all show the figures of the JSON.
  expect(timeline.operations.outcomes).toHaveLength(result.operations.attempted);
  expect(timeline.outage).toEqual(result.probes.outage);
  expect(timeline.faults).toHaveLength(result.injections.length);
  expect(output).toMatch(new RegExp(`probes +${result.operations.attempted} attempted`));
  expect(page).toContain(`The lab's probes: ${result.operations.attempted} attempted`);
  return { code, output, result, page, read };
}

it('kontiki run --app lists the partition during which the application failed', async () => {
  const { code, result } = await run(
    {
      'faults.yaml': 'duration: 6s\ntimeline: [{at: 1s, for: 3s, partition: leader}]',
      'app.mjs': `import { setTimeout as sleep } from 'node:timers/promises';
        export default { faults: [], durationMs: 3000, async app({ id, kv }, { signal }) {
          while (!signal.aborted) await kv.put(id, 1, { timeoutMs: 1000 }).then(() => sleep(500), () => JSON.parse('a bug'));
        } };`,
    },
    ...['--app', 'app.mjs'],
  );
  expect([code, result.injections.length, result.withoutEffect]).toEqual([1, 1, []]);
});

describe.skipIf(process.platform === 'win32')('kontiki run --command', () => {
  it('reaches the groups of a host wherever they are placed, and lists those that it cannot compare', async () => {
    const { code, output, result, page } = await run(
      {
        'faults.yaml': `duration: 4s
timeline:
  - {at: 0s, disk: {on: n1, fail: write}}
  - {at: 1s, for: 2s, partition: leader of Orders}
expect: {recovery-within: 60s, storage-reopened: true}`,
        'server.mjs': `${NODE_PARTS}
          import { createServer } from 'node:http';
          import { hooks } from 'kontiki';
          const host = await RaftHost.open(parts);
          await host.open('Orders', { stateMachine: { ...stateMachine, [hooks]: { digest: () => 'same' } }, bootstrap: { members } });
          if (parts.id === 'n2') {
            const bootstrap = { members: members.slice(1, 2) };
            for (const group of ['local', 'removed']) await host.open(group, { stateMachine: { ...stateMachine }, bootstrap });
          }
          createServer((request, response) => host.remove('removed').then(() => response.end())).listen(env.PORT, '127.0.0.1');`,
        'load.mjs': `await fetch(process.env.LAB_URLS.split(',')[1]);
          setTimeout(() => console.log('<b>7</b> responses'), process.env.LAB_DURATION_MS);`,
      },
      ...['--command', 'node server.mjs', '--test', 'node load.mjs'],
    );
    expect(code, output).toBe(0);
    expect(result.injections).toHaveLength(2);
    expect(result.leaders.length).toBeGreaterThan(0);
    expect(result.notes).toEqual([
      '`leader` and the list of leaders refer to group Orders',
      expect.stringContaining('the states of group local were not compared'),
    ]);
    expect(result.testOutput).toEqual(['<b>7</b> responses']);
    expect(output).toMatch(/test output +<b>7<\/b> responses/);
    expect(page).toContain('&lt;b&gt;7&lt;/b&gt; responses');
  });

  /** Runs one node through one step. In the program, `start` counts its starts from 1. */
  const alone = (step: string, program: string, command = 'node server.mjs') =>
    run(
      {
        'faults.yaml': `duration: 1s\ncluster: {replicas: 1}\ntimeline: [{at: 0s, ${step}}]\nexpect: {recovery-within: 60s}`,
        'server.mjs': `${NODE_PARTS}
          import { appendFileSync, readFileSync } from 'node:fs';
          appendFileSync('starts', '.');
          const start = readFileSync('starts').length;
          const open = () => RaftNode.open({ ...parts, group: 'seats', stateMachine, bootstrap: { members } });
          ${program}`,
      },
      ...['--command', command],
    );
  const CRASH = 'for: 100ms, crash: n1';

  it.each([
    { hides: 'nothing', command: 'node server.mjs', prelude: '' },
    {
      hides: 'the exit code and the output',
      command: 'while :; do node server.mjs >/dev/null 2>&1; done',
      prelude: '',
    },
    {
      hides: 'the error',
      command: 'node server.mjs',
      prelude: "process.on('uncaughtException', () => process.exit(1));",
    },
    {
      hides: 'the rejection',
      command: 'node server.mjs',
      prelude: "process.on('unhandledRejection', () => process.exit(1));",
    },
  ])(
    'fails when an instance dies of an uncaught error, and the program hides $hides',
    async ({ command, prelude }) => {
      const program = `${prelude} await open();
      if (start === 2) (async function sell() { throw new RangeError('no such seat'); })();`;
      const { code, result } = await alone(CRASH, program, command);
      expect([code, result.violation.message]).toEqual([
        1,
        'n1 died of an uncaught error: RangeError: no such seat',
      ]);
      expect(result.trace[1]).toMatch(/at sell .*server\.mjs/);
    },
  );

  it.each([
    { why: 'exits on purpose', step: CRASH, program: 'await open(); if (start === 2) process.exit(1);' },
    {
      why: 'exits on purpose after a process that it started has died',
      step: CRASH,
      program: `await open();
        if (start === 2) (await import('node:child_process')).exec('node -e "throw 1"', () => process.exit(1));`,
    },
    {
      why: 'cannot open, because the lab fails its disk',
      step: `${CRASH}}, {at: 50ms, disk: {on: n1, fail: read}`,
      program: 'await open();',
    },
  ])('passes when an instance $why', async ({ step, program }) => {
    const { code, output, result } = await alone(step, program);
    expect(code, output).toBe(0);
    expect(result.notes.join()).toContain('n1 exited with code 1, and was restarted');
  });

  it('fails when a bug in the handler of SIGTERM keeps the member from closing', async () => {
    const program = "const node = await open(); process.on('SIGTERM', () => node.shutDown());";
    const { code, result } = await alone('for: 100ms, close: n1', program);
    expect([code, result.violation.message]).toEqual([
      1,
      'n1 died of an uncaught error: TypeError: node.shutDown is not a function',
    ]);
  });

  it.each([
    { when: 'while its member closes', handler: '{ node.close(); node.propose(1); }' },
    { when: 'after its member has closed', handler: 'node.close().then(() => node.shutDown())' },
  ])('only notes an uncaught error $when', async ({ handler }) => {
    const program = `const node = await open(); process.on('SIGTERM', () => ${handler});`;
    const { code, output, result } = await alone('for: 100ms, close: n1', program);
    expect(code, output).toBe(0);
    expect(result.notes).toEqual([expect.stringContaining('n1 died of an uncaught error after SIGTERM: ')]);
  });

  it('accepts its directory under another name, as where the temporary folder is a link', async () => {
    const link = join(temporaryFolder(), 'l');
    symlinkSync(temporaryFolder(), link);
    const { kontiki } = projectWith(
      {
        'faults.yaml': 'duration: 100ms\ncluster: {replicas: 1}\nexpect: {recovery-within: 60s}',
        'server.mjs': `${NODE_PARTS}
          (await import('node:fs')).mkdirSync(env.KONTIKI_DIRECTORY);
          process.chdir(env.KONTIKI_DIRECTORY);
          await RaftNode.open({ ...parts, storage: fileStorage({ directory: 'data' }), stateMachine, bootstrap: { members } });`,
      },
      { TMPDIR: link },
    );
    const { code, output } = await kontiki('run', 'faults.yaml', '--command', 'node server.mjs');
    expect(code, output).toBe(0);
  });

  it('lets a program whose output is redirected finish its shutdown', async () => {
    const program = `const node = await open();
      process.on('SIGTERM', () => setTimeout(() => node.close().then(() => appendFileSync('closed', 'yes')), 500));`;
    const { code, read } = await alone('for: 100ms, close: n1', program, 'node server.mjs > app.log 2>&1');
    expect([code, read('closed')]).toEqual([0, 'yes']);
  });
});
