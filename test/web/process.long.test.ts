// Runs `sharedService` in real processes, for what depends on their signals and their exit.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { testMachine } from '../lab/cli/test-machine.ts';
import { DIST, endpointsOf, moduleWith, started } from '../service/support.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';

const PRELUDE = `
import { cell, defineStateMachine } from 'kontiki';
import { eventStream, sharedService } from 'kontiki/web';
const machine = defineStateMachine({ replicate: 'writes', tables: { total: cell(0) }, commands: { add: (db, n) => db.total.set(n) }, queries: { total: (db) => db.total.get() } });
const failing = () => ({ stateMachine: { apply() { throw new Error('a bug'); }, query() {} } });
const streamOf = async (getCluster) => eventStream(machine.bind((await getCluster()).machine()).total);
`;
const AS_NEXT = "for (const name of ['uncaughtException', 'unhandledRejection']) process.on(name, () => {});";
/** Stands for the server's socket. */
const LISTENING = 'const server = setInterval(() => {}, 1000);';

function run(program: string, variables: object = {}) {
  const settings = { KONTIKI_ALLOW_STANDALONE: 'true', KONTIKI_DIRECTORY: temporaryFolder() };
  const env = { SystemRoot: process.env.SystemRoot, NODE_ENV: 'production', ...settings, ...variables };
  const child = spawn(process.execPath, [moduleWith(PRELUDE + program)], { env });
  onTestFinished(() => void child.kill('SIGKILL'));
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr']) child[name].on('data', (text) => (output[name] += text));
  return {
    child,
    printed: (text: string) => expect.poll(() => output.stdout, { timeout: 60_000 }).toContain(text),
    ended: once(child, 'close').then(([code, signal]) => ({ code, signal, ...output })),
  };
}

const FAIL = `const cluster = await sharedService({ module: { machine: failing } })();
  cluster.machine().propose(1).catch(() => {});`;

it.each([
  ['a member that fails', FAIL, {}, 'the member has failed, so the process ends with exit code 1'],
  ['a failed start', 'void sharedService()();', { KONTIKI_ROLE: 'none' }, 'KONTIKI_ROLE'],
  ['an invalid log level', 'void sharedService()();', { KONTIKI_LOG_LEVEL: 'loud' }, 'KONTIKI_LOG_LEVEL'],
])('%s ends a server that ignores uncaught errors', async (_, program, variables, line) => {
  const { ended } = run(AS_NEXT + LISTENING + program, variables);
  expect(await ended).toMatchObject({ code: 1, stderr: expect.stringContaining(line) });
});

it("without NODE_ENV, a member's failure is an uncaught error", async () => {
  const handler =
    "process.on('uncaughtException', ({ name }) => process.exit(name === 'MemberFailed' ? 7 : 8));";
  expect((await run(handler + LISTENING + FAIL, { NODE_ENV: '' }).ended).code).toBe(7);
});

it('two copies of Kontiki share the service, and one streams a query of the other', async () => {
  const { ended } = run(`
    const copy = await import('${pathToFileURL(join(DIST, 'src/web/index.js'))}');
    const [first, second] = [sharedService({ module: { machine } }), copy.sharedService()];
    const { body } = await copy.eventStream(machine.bind((await second()).machine()).total);
    const { value } = await body.getReader().read();
    console.log(copy.sharedService !== sharedService, (await first()) === (await second()), Buffer.from(value).toString().trim());
    await second.close();`);
  expect(await ended).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^true true :\d+\ndata: 0\n$/),
  });
});

describe.skipIf(process.platform === 'win32')('a signal', () => {
  it.each(['SIGINT', 'SIGTERM'] as const)(
    '%s closes the service and ends the process, even if it is repeated',
    async (signal) => {
      const { child, printed, ended } = run(`${LISTENING}
      const getCluster = sharedService({ module: { machine } });
      const stream = await streamOf(getCluster);
      await (await getCluster()).locks.request('work', async () => {
        console.log('ready');
        await stream.text();
        process.kill(process.pid, '${signal}');
        await new Promise((resolve) => setTimeout(resolve, 50));
        console.log('finished');
      }).catch(() => {});`);
      await printed('ready');
      child.kill(signal);
      expect(await ended).toMatchObject({ code: 0, stdout: 'ready\nfinished\n' });
    },
  );

  it('before the first use keeps a request in progress from starting the member', async () => {
    const { ended } = run(`${LISTENING}
      const getCluster = sharedService({ module: { machine } });
      await new Promise((resolve) => process.once('SIGTERM', resolve).kill(process.pid));
      console.log(await streamOf(getCluster).catch(({ name }) => name), (await getCluster.readiness()).reason);
      process.exit();`);
    expect(await ended).toMatchObject({ code: 0, stdout: 'Closed the process is stopping\n' });
  });

  it('has its default effect on a process that never uses the service, which can also end by itself', async () => {
    const signalled = run(`${LISTENING} sharedService(); process.kill(process.pid);`);
    expect(await signalled.ended).toMatchObject({ signal: 'SIGTERM' });
    expect(await run('sharedService();').ended).toMatchObject({ code: 0 });
  });

  it.each([
    ['sharedService(options)()', '', 0],
    ['sharedService(options)()', 'process.exitCode = 1;', 1],
    ['start({ ...options, handleSignals: true })', '', 0],
  ])('after an isolation in %s and %j gives the exit code %d', async (call, own, code) => {
    const { ended } = run(`import { start } from 'kontiki/service'; ${LISTENING} ${own}
      const options = { module: { machine: failing }, onGroupFailure: 'isolate' };
      await (await ${call}).machine().propose(1).catch(() => {});
      process.kill(process.pid);`);
    expect(await ended).toMatchObject({
      code,
      stderr: expect.stringContaining('The other groups keep running'),
    });
  });

  it('ends a process whose member still waits for the others', async () => {
    const variables = { KONTIKI_ID: 'a', KONTIKI_ENDPOINTS: (await endpointsOf('a', 'b', 'c')).join() };
    const program = `${LISTENING} console.log((await sharedService().readiness()).reason);`;
    const { child, printed, ended } = run(program, variables);
    await printed('the member is starting');
    child.kill();
    expect((await ended).code).toBe(0);
  });

  it('ends the requests that wait for such a member, so that a server that listens too can stop', async () => {
    const variables = { KONTIKI_ID: 'a', KONTIKI_ENDPOINTS: (await endpointsOf('a', 'b', 'c')).join() };
    const program = `process.on('SIGTERM', () => {});
      sharedService()().catch(({ name }) => console.log(name));
      console.log('waiting');`;
    const { child, printed, ended } = run(program, variables);
    await printed('waiting');
    child.kill();
    expect(await ended).toMatchObject({ code: 0, stdout: 'waiting\nClosed\n' });
  });

  it('leaves the service open for a server that listens too, but ends all streams', async () => {
    const { child, printed, ended } = run(`
      const signalled = new Promise((resolve) => process.once('SIGTERM', resolve));
      const getCluster = sharedService({ module: { machine } });
      const text = (await streamOf(getCluster)).text();
      console.log('ready');
      await signalled;
      const added = await machine.bind((await getCluster()).machine()).add(5);
      console.log(JSON.stringify([await text, await (await streamOf(getCluster)).text(), added, (await getCluster.readiness()).status]));
      await getCluster.close();`);
    await printed('ready');
    child.kill();
    const { code, stdout } = await ended;
    expect([code, JSON.parse(stdout.slice('ready'.length))]).toEqual([
      0,
      [expect.stringMatching(/^data: 0/m), '', 5, 503],
    ]);
  });
});

it('the removal of a member ends its streams, but not its process', async () => {
  const endpoints = (await endpointsOf('a', 'b')).join();
  const { child, printed, ended } = run(
    `async function onStarted(cluster) {
      for await (const _ of machine.bind(cluster.machine()).total.watch());
    }
    const getCluster = sharedService({ module: { machine }, onStarted });
    const stream = await streamOf(getCluster);
    console.log('ready');
    await stream.text();
    // The other groups need this member until they have removed it too.
    for await (const _ of process.stdin);
    console.log((await getCluster.readiness()).status, (await getCluster.liveness()).status);
    await getCluster.close();`,
    { KONTIKI_ID: 'a', KONTIKI_ENDPOINTS: endpoints },
  );
  await started({ id: 'b', endpoints, module: moduleWith(`${PRELUDE} export { machine };`) });
  await printed('ready');
  const removal = await runCli(['member', 'remove', 'a', '--endpoints', endpoints], testMachine({}));
  expect(removal).toMatchObject({ code: 0 });
  child.stdin.end();
  expect(await ended).toMatchObject({
    code: 0,
    stdout: 'ready\n503 200\n',
    stderr: expect.stringContaining('an event stream has ended'),
  });
  expect((await ended).stderr).not.toContain('onStarted');
});
