// Installs the packed package beside tsx, nodemon, Next.js, SvelteKit, Bun and Deno, and follows the guide's recipes for them.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../support/folders.ts';
import { frameworkProject, NEXT, next, VITE } from './frameworks/project.ts';

const PATIENTLY = { timeout: 120_000, interval: 250 };
const STOP_WITHIN_MS = 5_000;
const { cwd, env, node, write, edit } = frameworkProject(['tsx@4', '@vercel/nft@1', 'nodemon@3']);
const run = promisify(execFile);

async function serveWith(args: readonly string[], variables: object) {
  const [port] = await freePorts(1);
  const child = spawn(process.execPath, args, {
    cwd,
    env: { ...env, ...variables, PORT: String(port) },
    stdio: ['ignore', 2, 2],
  });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    // `next dev` needs SIGTERM to end its own child. `next start` then waits for its open requests, which may never end.
    child.kill();
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_WITHIN_MS);
    await exited;
    clearTimeout(timer);
  });
  const url = `http://127.0.0.1:${port}/total`;
  const post = (amount: number) =>
    fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: String(amount) });
  await expect.poll(async () => (await post(0)).status, PATIENTLY).toBe(200);
  return {
    post,
    add: async (amount: number) => (await post(amount)).json(),
    /** Returns the function that reads the next event other than a keep-alive. That is undefined at the end of the stream. */
    async watch() {
      const reader = (await fetch(new URL('values?v=total:', url))).body
        .pipeThrough(new TextDecoderStream())
        .getReader();
      return async () => {
        for (;;) {
          const event = (await reader.read()).value
            ?.replace(/^(:\d+|event: \[.*)\n/gm, '')
            .replaceAll('event: alive\ndata:\n\n', '');
          if (event !== '') return event;
        }
      };
    },
    stop: () => child.kill() && exited,
  };
}

type Server = Awaited<ReturnType<typeof serveWith>>;

/** Checks a command, a refusal and a watch, which it returns. */
async function expectCounter(writer: Server, viewer = writer) {
  const nextEvent = await viewer.watch();
  expect(await nextEvent()).toBe('data: 0\n\n');
  expect(await writer.add(5)).toBe(5);
  expect(await nextEvent()).toBe('data: 5\n\n');
  expect((await writer.post(-1)).status).toBe(400);
  return nextEvent;
}

async function memberVariables() {
  return {
    KONTIKI_ENDPOINTS: `a=127.0.0.1:${await freePorts(1)}`,
    KONTIKI_ID: 'a',
    KONTIKI_DIRECTORY: temporaryFolder(),
  };
}

it.each(['module', 'commonjs'])(
  'a TypeScript module works under tsx, in a package of type %s',
  async (type) => {
    onTestFinished(() => rmSync(join(cwd, type), { recursive: true }));
    write(`${type}/package.json`, JSON.stringify({ type }));
    // Node.js alone can load neither an enum nor an import without an extension.
    write(`${type}/step.ts`, 'export enum Step { Large = 10 }');
    write(
      `${type}/counter.ts`,
      `import { msgpackCodec } from 'kontiki';
    import { Step } from './step';
    export const codecs = { codec: msgpackCodec() };
    export const machine = () => ({ stateMachine: { apply: (n: number) => n * Step.Large, query() {} } });`,
    );
    write(
      `${type}/main.ts`,
      `import { start } from 'kontiki/service';
    start({ temporary: true, module: process.argv[2] }).then(async (cluster) => {
      console.log(await cluster.machine().propose(5));
      await cluster.close();
    });`,
    );
    for (const module of [`${type}/counter.ts`, `${type}/counter.js`]) {
      expect(await node('node_modules/tsx/dist/cli.mjs', `${type}/main.ts`, module)).toBe('50\n');
      expect(await node('--import', 'tsx', `${type}/main.ts`, module)).toBe('50\n');
    }
  },
);

it.each([
  ['next', NEXT, next('start')],
  ['vite', VITE, ['build']],
])('`%s build` starts no member, and its output runs as a member and as a client', async (_, tool, args) => {
  await node(tool, 'build');
  expect(existsSync(join(cwd, 'kontiki-data'))).toBe(false);
  const variables = { ...(await memberVariables()), NODE_ENV: 'production' };
  const member = await serveWith(args, variables);
  const client = await serveWith(args, { ...variables, KONTIKI_ROLE: 'client' });
  const nextEvent = await expectCounter(client, member);
  await member.stop();
  expect(await nextEvent()).toBeUndefined();
});

it.each([
  ['bundles and minifies Kontiki', "'kontiki'", ''],
  ['has Cache Components', '{', '{ cacheComponents: true,'],
])('the recipe also works if `next build` %s', async (_, from, to) => {
  edit('next.config.mjs', from, to);
  await node(NEXT, 'build');
  await expectCounter(await serveWith(next('start'), await memberVariables()));
});

it('a server that outlasts SIGTERM, as Next.js does with an open request, ends with its test', async () => {
  const server = `process.on('SIGTERM', () => {});
    require('node:http').createServer((_, response) => response.end('1')).listen(process.env.PORT, '127.0.0.1');`;
  expect(await (await serveWith(['--eval', server], {})).add(0)).toBe(1);
});

it.each(['--turbopack', '--webpack'])(
  'the standalone output of `next build %s` runs a member',
  async (flag) => {
    edit('next.config.mjs', '{', "{ output: 'standalone',");
    await node(NEXT, 'build', flag);
    // Outside the project, the server can find no file that the trace has missed.
    const deployed = temporaryFolder();
    cpSync(join(cwd, '.next/standalone'), deployed, { recursive: true, verbatimSymlinks: true });
    const variables = { ...(await memberVariables()), HOSTNAME: '127.0.0.1' };
    await expectCounter(await serveWith([join(deployed, 'server.js')], variables));

    // In the project, the next build would delete a relative directory.
    const relative = { ...env, ...variables, KONTIKI_DIRECTORY: 'data', PORT: String(await freePorts(1)) };
    const refused = run(process.execPath, ['.next/standalone/server.js'], {
      cwd,
      env: relative,
      timeout: 60_000,
    });
    await expect(refused).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('next build') });
  },
);

/** Writes a program that prints `true` if its worker opens replicas through the `RaftNode` of its module. */
function writeOneCopyProgram(): void {
  write(
    'watching.mjs',
    `import { RaftNode } from 'kontiki';
    let isShared = false;
    const { open } = RaftNode;
    RaftNode.open = (...given) => ((isShared = true), open.apply(RaftNode, given));
    export const machine = () => ({ stateMachine: { apply: () => isShared, query() {} } });`,
  );
  write(
    'one-copy.mjs',
    `import { start } from 'kontiki/service';
    const cluster = await start({ temporary: true, module: 'watching.mjs' });
    console.log(String(await cluster.machine().propose(0)));
    await cluster.close();`,
  );
}

it('a service runs from the files that @vercel/nft has traced', async () => {
  writeOneCopyProgram();
  const trace = `require('@vercel/nft').nodeFileTrace(['one-copy.mjs', 'watching.mjs'])
    .then(({ fileList }) => console.log(JSON.stringify([...fileList])))`;
  const deployed = temporaryFolder();
  for (const file of JSON.parse(await node('--eval', trace)))
    cpSync(join(cwd, file), join(deployed, file), { recursive: true });
  expect((await run(process.execPath, ['one-copy.mjs'], { cwd: deployed })).stdout).toBe('true\n');
});

describe.each([
  ['bun@1', []],
  ['deno@2', ['run', '--allow-all']],
])('in %s', (runtime, flags) => {
  async function outputOf(...args: string[]): Promise<string> {
    const env = { ...process.env, DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1' };
    return (await run('npx', ['--yes', runtime, ...flags, ...args], { cwd, env })).stdout;
  }

  it('a service and its module share one copy of Kontiki', async () => {
    writeOneCopyProgram();
    expect(await outputOf('one-copy.mjs')).toBe('true\n');
  });

  it('three members with a secret keep a key over a restart', async () => {
    write(
      'three.mjs',
      `import { start } from 'kontiki/service';
      const [directory, secret, ...endpoints] = process.argv.slice(2);
      const members = await Promise.all(['a', 'b', 'c'].map((id) => start({ id, endpoints, secret, directory: directory + '/' + id })));
      await members[0].kv.put('starts', ((await members[1].kv.get('starts'))?.value ?? 0) + 1);
      console.log(String((await members[2].kv.get('starts')).value));
      await Promise.all(members.map((member) => member.close()));`,
    );
    const secret = (await outputOf('node_modules/kontiki/dist/cli/main.js', 'secret')).trim();
    const endpoints = (await freePorts(3)).map((port, at) => `${'abc'[at]}=127.0.0.1:${port}`);
    const args = ['three.mjs', temporaryFolder(), secret, ...endpoints];
    expect([await outputOf(...args), await outputOf(...args)]).toEqual(['1\n', '2\n']);
  });
});

it.each([
  ['next dev', next('dev')],
  ['next dev --webpack', next('dev', '--webpack')],
  ['vite dev', [VITE, 'dev']],
])('`%s` runs the new handlers after each hot reload, and keeps the data', async (_, args) => {
  onTestFinished(() => rmSync(join(cwd, 'kontiki-data'), { recursive: true, force: true }));
  const server = await serveWith(args, {});
  const nextEvent = await expectCounter(server);
  // Vite's watcher drops a change that follows another within 50 ms.
  const save = (from: string, to: string) => sleep(200).then(() => edit('counter.js', from, to));
  const refusal = () => server.add(-1);
  await save('cannot fall', 'must not fall');
  await expect.poll(refusal, PATIENTLY).toBe('the total must not fall');
  expect(await nextEvent()).toBeUndefined();

  await save('must not fall', "mustn't fall");
  await expect.poll(async () => (await server.post(0)).status, PATIENTLY).toBe(500);
  await save("mustn't fall", 'only rises');
  await expect.poll(refusal, PATIENTLY).toBe('the total only rises');
  expect(await server.add(1)).toBe(6);
  expect(await (await server.watch())()).toBe('data: 6\n\n');
});

it('nodemon restarts a standalone member at most once', async () => {
  write(
    'watched/main.mjs',
    `import { start } from 'kontiki/service';
    const cluster = await start();
    setTimeout(() => cluster.close().then(() => setTimeout(() => console.log('undisturbed'), 2000)), 3000);`,
  );
  const args = ['../node_modules/nodemon/bin/nodemon.js', '--no-update-notifier', 'main.mjs'];
  const child = spawn(process.execPath, args, { cwd: join(cwd, 'watched'), env });
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout.on('data', (text) => (output += text));
  await expect.poll(() => output, PATIENTLY).toContain('undisturbed');
  expect(output.match(/starting `node/g).length).toBeLessThanOrEqual(2);
});

it("the template's `npm run dev` restarts on a save, and the command line finds its member", async () => {
  const project = join(cwd, 'hotel');
  await node('node_modules/kontiki/dist/cli/main.js', 'init', 'hotel', '--template', 'typescript');
  await run('npm', ['install', '--ignore-scripts', '--no-audit'], { cwd: project });
  const [port] = await freePorts(1);
  const variables = { PATH: process.env.PATH, PORT: String(port) };
  const child = spawn('npm', ['run', 'dev'], {
    cwd: project,
    env: variables,
    stdio: ['ignore', 2, 2],
    detached: true,
  });
  const exited = once(child, 'exit');
  // A terminal sends Ctrl-C to the whole process group.
  const interrupt = () =>
    child.exitCode === null && child.signalCode === null && process.kill(-child.pid, 'SIGINT');
  onTestFinished(() => void interrupt());
  let rooms = 0;
  const priceOfBooking = async () => {
    const body = JSON.stringify({ room: String(rooms++), guest: 'Ada', from: 1, nights: 1 });
    return (await (await fetch(`http://127.0.0.1:${port}/bookings`, { method: 'POST', body })).json()).price;
  };
  const kontiki = async (...args: string[]) =>
    (await run('npx', ['--no', 'kontiki', ...args], { cwd: project, env: variables })).stdout;

  await expect.poll(priceOfBooking, PATIENTLY).toBe(80);
  write(
    'hotel/hotel.ts',
    readFileSync(join(project, 'hotel.ts'), 'utf8').replace('NIGHT = 80', 'NIGHT = 90'),
  );
  await expect.poll(priceOfBooking, PATIENTLY).toBe(90);
  expect(await kontiki('rows', 'bookings')).toMatch(/"price":80.*"price":90/s);
  expect(await kontiki('status')).toContain('is healthy');
  expect(existsSync(join(project, 'dist'))).toBe(false);
  interrupt();
  await exited;
  await expect
    .poll(() => kontiki('status').catch(({ stderr }) => stderr), PATIENTLY)
    .toContain('No standalone member');
});
