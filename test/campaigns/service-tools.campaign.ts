// Installs the packed package beside tsx and Next.js, and follows docs/guide/development.md.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { blocksOf } from '../support/doc-programs.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NEXT = 'node_modules/next/dist/bin/next';
const PATIENTLY = { timeout: 120_000, interval: 250 };
const cwd = mkdtempSync(join(tmpdir(), 'kontiki-tools-'));
// The development server of Next.js asks the npm registry for its latest version, which the test does not need.
const NO_REMOTE_FETCH = `const { fetch } = globalThis;
  globalThis.fetch = async (target, ...rest) => {
    if (String(target.url ?? target).startsWith('https:')) throw new Error('this test is offline');
    return fetch(target, ...rest);
  };`;
const env = { PATH: process.env.PATH, NEXT_TELEMETRY_DISABLED: '1', NODE_OPTIONS: '--require ./offline.cjs' };
const run = promisify(execFile);
const node = async (...args: string[]) => (await run(process.execPath, args, { cwd, env })).stdout;

function write(name: string, text: string): void {
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), text);
}

async function serve(command: string, variables: object = {}) {
  const [port] = await freePorts(1);
  const args = [NEXT, command, '--hostname', '127.0.0.1', '--port', String(port)];
  const child = spawn(process.execPath, args, {
    cwd,
    env: { ...env, ...variables },
    stdio: ['ignore', 2, 2],
  });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
  });
  return async () => (await fetch(`http://127.0.0.1:${port}/visits`)).json();
}

beforeAll(async () => {
  write('package.json', '{}');
  write('offline.cjs', NO_REMOTE_FETCH);
  const { stdout } = await run('npm', ['pack', '--silent', '--ignore-scripts', ROOT], { cwd });
  const packages = [`./${stdout.trim()}`, 'tsx@4', 'next@16', 'react@19', 'react-dom@19'];
  await run('npm', ['install', '--ignore-scripts', '--no-audit', ...packages], { cwd });
  for (const { name, code } of blocksOf(readFileSync(join(ROOT, 'docs/guide/development.md'), 'utf8')))
    if (name !== undefined) write(name, code);
}, 600_000);
afterAll(() => rmSync(cwd, { recursive: true, force: true }));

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
