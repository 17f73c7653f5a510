import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { blocksOf, runPrograms } from './support/doc-programs.ts';
import { temporaryFolder } from './support/folders.ts';
import { modulesIn } from './support/loaded-files.ts';

const root = fileURLToPath(new URL('..', import.meta.url));

it('the programs in the README do what they show', () => runPrograms('README.md'));

it("the README's scenario passes with its state machine", async () => {
  const text = await readFile(join(root, 'README.md'), 'utf8');
  const cwd = temporaryFolder(join(root, 'dist'));
  for (const { name, code } of blocksOf(text)) if (name !== undefined) await writeFile(join(cwd, name), code);
  const [, args = ''] = /`npx kontiki (run [^`]+ --machine [^`]+)`/.exec(text) ?? [];
  const command = [join(root, 'dist/cli/main.js'), ...args.split(' ')];
  expect((await promisify(execFile)(process.execPath, command, { cwd })).stdout).toContain(
    'PASSED  failover',
  );
});

it('the code examples in doc comments run in sequence without errors', async () => {
  const files = [
    'src/node/raft-node.ts',
    'src/adapters/prom-client.ts',
    'src/adapters/opentelemetry-producer.ts',
    'lab/worlds/toxiproxy/server.ts',
  ];
  const examples: string[] = [];
  for (const file of files) {
    const text = await readFile(join(root, file), 'utf8');
    const found = [...text.matchAll(/```[jt]s\n([\s\S]*?) \* ```/g)].map(
      ([, lines = '']) => `{${lines.replace(/^ *\* ?/gm, '')}}`,
    );
    expect(found, file).not.toHaveLength(0);
    examples.push(...found);
  }
  const program = `
    import { createWriteStream } from 'node:fs';
    import { pipeline } from 'node:stream/promises';
    import { PeriodicExportingMetricReader, ConsoleMetricExporter } from '@opentelemetry/sdk-metrics';
    import { Registry } from 'prom-client';
    import { Toxiproxy as ToxiproxyClient } from 'toxiproxy-node-client';
    import { RaftNode } from 'kontiki';
    import { metricProducer } from 'kontiki/opentelemetry';
    import { collectMetrics } from 'kontiki/prom-client';
    import { memoryStorage } from 'kontiki/storage';
    import { Toxiproxy } from 'kontiki/toxiproxy';
    import { memoryNetwork } from 'kontiki/transport';
    const [id, command, path] = ['a', 5, 'backup'];
    const bootstrap = { members: [{ id, address: id }] };
    const stateMachine = { apply: (amount) => amount, query: () => 0, snapshot: () => [new Uint8Array(1)], restore: () => {} };
    const [storage, transport] = [memoryStorage(), memoryNetwork().transport(id)];
    const node = await RaftNode.open({ id, storage: memoryStorage(), transport: memoryNetwork().transport(id), stateMachine: { ...stateMachine }, bootstrap });
    await node.waitForLeader();
    const registry = new Registry();
    const response = { setHeader: () => response, end: (text) => console.log(text.includes('raft_')) };
    const exporter = new ConsoleMetricExporter();
    ${examples.join('\n')}
    process.exit();`;
  const directory = temporaryFolder(join(root, 'dist'));
  await writeFile(join(directory, 'program.mjs'), program);
  const { stdout } = await promisify(execFile)(process.execPath, ['program.mjs'], { cwd: directory });
  expect(stdout).toBe('true\n');
});

/** Returns the modules and the files of dependencies that a program loads by importing these entry points. */
async function loadedBy(...names: string[]): Promise<string[]> {
  const program = `
    import { registerHooks } from 'node:module';
    const urls = [];
    registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) });
    for (const name of ${JSON.stringify(names)}) await import(name);
    console.log(JSON.stringify(urls.filter((url) => url.startsWith('file:'))));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], {
    cwd: root,
  });
  const dist = join(root, 'dist');
  return JSON.parse(stdout).flatMap((url) =>
    modulesIn(dist, relative(dist, fileURLToPath(url)).replaceAll('\\', '/')),
  );
}

it("importing kontiki loads neither the lab's dependencies, optional peer dependencies nor the applications", async () => {
  const heavy =
    /node_modules\/(zod|yaml|commander|pure-rand|fast-check|prom-client|@opentelemetry|croner|pino)\/|^src\/(service|coordination|sqlite|adapters)\/|^(lab|cli)\//;
  const heavyIn = (names) => names.flatMap((name) => heavy.exec(name)?.slice(1).join('') ?? []);
  const library = await loadedBy('kontiki', 'kontiki/storage', 'kontiki/transport');
  expect(library).toContain('src/node/raft-node.js');
  expect(heavyIn(library)).toEqual([]);
  // The other entry points do load such code, which shows that the check would have seen it in the library.
  const others = await loadedBy('kontiki/lab', 'kontiki/service', 'kontiki/opentelemetry');
  expect(heavyIn(others)).toEqual(expect.arrayContaining(['zod', '@opentelemetry', 'service', 'lab']));
});

it('no entry point loads the command line or its table layout', async () => {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const names = Object.keys(exports).flatMap((path) =>
    path.endsWith('.json') ? [] : `kontiki${path.slice(1)}`,
  );
  const loaded = await loadedBy(...names);
  expect(loaded).toContain('src/tooling/quantities.js');
  expect(loaded).not.toContain('src/tooling/table.js');
  expect(loaded.filter((module) => module.startsWith('cli/'))).toEqual([]);
});
