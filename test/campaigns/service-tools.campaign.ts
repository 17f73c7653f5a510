// Installs the packed package beside tsx, Next.js, Bun and Deno, and follows docs/guide/development.md.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { blocksOf } from '../support/doc-programs.ts';
import { temporaryFolder } from '../support/folders.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NEXT = 'node_modules/next/dist/bin/next';
const PATIENTLY = { timeout: 120_000, interval: 250 };
const STOP_WITHIN_MS = 5_000;
const cwd = mkdtempSync(join(tmpdir(), 'kontiki-tools-'));
// The development server of Next.js asks the npm registry for its latest version, which the test does not need.
const NO_REMOTE_FETCH = `const { fetch } = globalThis;
  globalThis.fetch = async (target, ...rest) => {
    if (String(target.url ?? target).startsWith('https:')) throw new Error('this test is offline');
    return fetch(target, ...rest);
  };`;
const NODE_OPTIONS = `--require ${JSON.stringify(join(cwd, 'offline.cjs'))}`;
const env = { PATH: process.env.PATH, NEXT_TELEMETRY_DISABLED: '1', NODE_OPTIONS };
const run = promisify(execFile);
const node = async (...args: string[]) => (await run(process.execPath, args, { cwd, env })).stdout;

function write(name: string, text: string): void {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), text);
}

function serve(command: string, variables: object = {}) {
  return serveWith([NEXT, command, '--hostname', '127.0.0.1'], variables);
}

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
  return async () => (await fetch(`http://127.0.0.1:${port}/visits`)).json();
}

beforeAll(async () => {
  write('package.json', '{}');
  write('offline.cjs', NO_REMOTE_FETCH);
  const { stdout } = await run('npm', ['pack', '--silent', '--ignore-scripts', ROOT], { cwd });
  const packages = [`./${stdout.trim()}`, 'tsx@4', 'next@16', 'react@19', 'react-dom@19', '@vercel/nft@1'];
  await run('npm', ['install', '--ignore-scripts', '--no-audit', ...packages], { cwd });
  for (const { name, code } of blocksOf(readFileSync(join(ROOT, 'docs/guide/development.md'), 'utf8')))
    if (name !== undefined) write(name, code);
}, 600_000);
afterAll(() => rmSync(cwd, { recursive: true, force: true }), 600_000);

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
    start({ temporary: true, module: '${type}/counter.ts' }).then(async (cluster) => {
      console.log(await cluster.machine().propose(5));
      await cluster.close();
    });`,
    );
    expect(await node('node_modules/tsx/dist/cli.mjs', `${type}/main.ts`)).toBe('50\n');
    expect(await node('--import', 'tsx', `${type}/main.ts`)).toBe('50\n');
  },
);

it('`next build` starts no member, and its output runs as a member and as a client', async () => {
  await node(NEXT, 'build');
  expect(existsSync(join(cwd, 'kontiki-data'))).toBe(false);
  const KONTIKI_ENDPOINTS = `a=127.0.0.1:${await freePorts(1)}`;
  const member = await serve('start', { KONTIKI_ENDPOINTS, KONTIKI_ID: 'a', KONTIKI_DIRECTORY: 'data' });
  const client = await serve('start', { KONTIKI_ENDPOINTS, KONTIKI_ROLE: 'client' });
  await expect.poll(client, PATIENTLY).toEqual({ visits: 1 });
  expect(await member()).toEqual({ visits: 2 });
});

it('a server that outlasts SIGTERM, as Next.js does with an open request, ends with its test', async () => {
  const server = `process.on('SIGTERM', () => {});
    require('node:http').createServer((_, response) => response.end('1')).listen(process.env.PORT, '127.0.0.1');`;
  await expect.poll(await serveWith(['--eval', server], {}), PATIENTLY).toBe(1);
});

it.each(['--turbopack', '--webpack'])(
  'the standalone output of `next build %s` runs a member',
  async (flag) => {
    const config = readFileSync(join(cwd, 'next.config.mjs'), 'utf8');
    onTestFinished(() => write('next.config.mjs', config));
    write('next.config.mjs', config.replace('{', "{ output: 'standalone',"));
    await node(NEXT, 'build', flag);
    // Outside the project, the server can find no file that the trace has missed.
    const deployed = temporaryFolder();
    cpSync(join(cwd, '.next/standalone'), deployed, { recursive: true, verbatimSymlinks: true });
    const KONTIKI_ENDPOINTS = `a=127.0.0.1:${await freePorts(1)}`;
    const variables = {
      HOSTNAME: '127.0.0.1',
      KONTIKI_ENDPOINTS,
      KONTIKI_ID: 'a',
      KONTIKI_DIRECTORY: 'data',
    };
    const visit = await serveWith([join(deployed, 'server.js')], variables);
    await expect.poll(visit, PATIENTLY).toEqual({ visits: 1 });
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

it.each([
  ['bun@1', []],
  ['deno@2', ['run', '--allow-all']],
])('a service and its module share one copy of Kontiki in %s', async (runtime, args) => {
  writeOneCopyProgram();
  const { stdout } = await run('npx', ['--yes', runtime, ...args, 'one-copy.mjs'], { cwd });
  expect(stdout).toBe('true\n');
});

it('`next dev` keeps its member through a hot reload', async () => {
  const visit = await serve('dev');
  await expect.poll(visit, PATIENTLY).toEqual({ visits: 1 });
  const edit = (name: string, change: (text: string) => string) =>
    write(name, change(readFileSync(join(cwd, name), 'utf8')));
  edit('cluster.js', (text) => `${text}export const edition = 2;\n`);
  edit('app/visits/route.js', (text) => text.replace(/\{ (getCluster|visits)/g, '{ edition, $1'));
  await expect.poll(visit, PATIENTLY).toMatchObject({ edition: 2 });
  expect(await visit()).toMatchObject({ visits: expect.toSatisfy((visits) => visits >= 3) });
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
  await expect.poll(() => existsSync(join(project, 'kontiki-data/connection.json')), PATIENTLY).toBe(false);
});
