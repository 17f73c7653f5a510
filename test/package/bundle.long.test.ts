// These tests run users' programs against the packed package. Most others import the separate modules, and not the bundle.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'rolldown';
import { beforeAll, describe, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { separateModuleOf } from '../../tools/bundle/entry-points.ts';
import { temporaryFolder, temporaryFolderForFile } from '../support/folders.ts';
import { modulesIn, runRecordingLoads } from '../support/loaded-files.ts';
import { projectWithPackage } from '../support/packed-package.ts';

type Form = 'bundle' | 'separate';

const parent = temporaryFolderForFile();
const CLI = `node_modules/kontiki/${manifest.bin.kontiki}`;
let cwd: string;
let dist: string;

beforeAll(() => {
  cwd = projectWithPackage(parent);
  dist = join(cwd, 'node_modules/kontiki/dist');
});

function write(name: string, text: string): string {
  writeFileSync(join(cwd, name), text);
  return name;
}

/** Runs Node.js in the project, and returns the last line of its output as a value. */
function resultOf(...args: string[]): unknown {
  const output = execFileSync(process.execPath, args, { cwd, encoding: 'utf8' });
  return JSON.parse(output.trimEnd().split('\n').at(-1) ?? '');
}

/** Returns the forms in which a program has loaded a module, in any of its threads and child processes. */
function formsOf(module: string, files: readonly string[]): Form[] {
  const holders = [...new Set(files)].filter((file) => modulesIn(dist, file).includes(module));
  return holders.map((file) => (file.startsWith('bundle/') ? 'bundle' : 'separate'));
}

const RAFT_NODE = 'src/node/raft-node.js';
/** The package has no separate modules, so these come from the clone. */
const separateUrl = (file: string): string => new URL(`../../dist/${file}`, import.meta.url).href;

/** Sets `opened` to the form of the `RaftNode` in scope, if a replica is opened through that very class. */
const WATCH_OPEN = `let opened = null;
const { open } = RaftNode;
RaftNode.open = function (...given) {
  opened = /dist.bundle/.test(new Error().stack) ? 'bundle' : 'separate';
  return open.apply(this, given);
};`;
const MACHINE = `() => ({ stateMachine: { apply() { throw new CommandRefused('no'); }, query: () => opened } })`;

const esModule = (): string =>
  write(
    'module.mjs',
    `import { CommandRefused, RaftNode } from 'kontiki';\n${WATCH_OPEN}\nexport const machine = ${MACHINE};`,
  );

/** Sets `seen` to what the worker's module has watched, and to whether its refusal has the application's class. */
const askWorker = (module: string): string => `
const cluster = await start({ temporary: true, module: '${module}' });
const isRefused = await cluster.machine().propose(1).catch((error) => error instanceof CommandRefused);
const seen = { opened: await cluster.machine().read(null), isRefused };
await cluster.close();`;

function starterOf(module: string): string {
  const imports = "import { CommandRefused } from 'kontiki';\nimport { start } from 'kontiki/service';";
  return write('starter.mjs', `${imports}${askWorker(module)}\nconsole.log(JSON.stringify(seen));`);
}

describe('`import` and `require`', () => {
  it('return one RaftNode', () => {
    const program = write(
      'both.cjs',
      `const { RaftNode } = require('kontiki');
      import('kontiki').then((imported) => console.log(imported.RaftNode === RaftNode));`,
    );
    const { output, files } = runRecordingLoads([program], cwd, dist);
    expect(output).toMatch(/^true$/m);
    expect(formsOf(RAFT_NODE, files)).toEqual(['bundle']);
  });

  it('give the lab the fast-check that an application imports and configures', () => {
    const program = `import * as own from 'fast-check';
      import { fc } from 'kontiki/lab';
      own.configureGlobal({ seed: 7 });
      console.log(JSON.stringify([fc === own, fc.readConfigureGlobal()]));`;
    expect(resultOf(write('configured.mjs', program))).toEqual([true, { seed: 7 }]);
  });

  it('give every entry point the exports of its separate module, under their names', () => {
    const entries = Object.entries(manifest.exports).flatMap(([path, target]) =>
      typeof target === 'string'
        ? []
        : [[`kontiki${path.slice(1)}`, separateUrl(`../${separateModuleOf(target)}`)]],
    );
    const surfaceOf = (load: string): unknown =>
      resultOf(
        write(
          'surface.mjs',
          `import { createRequire } from 'node:module';
          const surface = {};
          for (const [name, file] of ${JSON.stringify(entries)})
            surface[name] = Object.entries(${load}).map(([key, value]) => [key, typeof value, value?.name]);
          console.log(JSON.stringify(surface));`,
        ),
      );
    const separate = surfaceOf('await import(file)');
    expect(separate).toHaveProperty(
      'kontiki',
      expect.arrayContaining([['RaftNode', 'function', 'RaftNode']]),
    );
    expect(surfaceOf('await import(name)')).toEqual(separate);
    expect(surfaceOf('createRequire(import.meta.url)(name)')).toEqual(separate);
  });

  it('resolve `kontiki/browser` to a module that a page can load alone', () => {
    const program = `import { readFileSync } from 'node:fs';
      const text = readFileSync(new URL(import.meta.resolve('kontiki/browser')), 'base64');
      console.log(JSON.stringify(Object.keys(await import('data:text/javascript;base64,' + text))));`;
    expect(resultOf(write('page.mjs', program))).toEqual(['liveClient', 'liveValue']);
  });

  it.each([
    ['kontiki/client', 'src/client/client.js'],
    ['kontiki/web', 'src/web/shared-service.js'],
    ['kontiki/service', 'src/service/service.js'],
  ])('of %s load no replica', (entry, module) => {
    const { files } = runRecordingLoads([write('entry.mjs', `import '${entry}';`)], cwd, dist);
    expect(formsOf(module, files)).toEqual(['bundle']);
    expect(formsOf(RAFT_NODE, files)).toEqual([]);
  });
});

describe("a service's worker", () => {
  it('runs the RaftNode of an ES module', () => {
    expect(resultOf(starterOf(esModule()))).toEqual({ opened: 'bundle', isRefused: true });
  });

  it('runs the RaftNode of a CommonJS module', () => {
    const module = write(
      'module.cjs',
      `const { CommandRefused, RaftNode } = require('kontiki');\n${WATCH_OPEN}\nexports.machine = ${MACHINE};`,
    );
    expect(resultOf(starterOf(module))).toEqual({ opened: 'bundle', isRefused: true });
  });

  it('runs the RaftNode that a module imports only later', () => {
    const module = write(
      'later.mjs',
      `export async function machine() {
        const { CommandRefused, RaftNode } = await import('kontiki');
        ${WATCH_OPEN}
        return (${MACHINE})();
      }`,
    );
    expect(resultOf(starterOf(module))).toEqual({ opened: 'bundle', isRefused: true });
  });

  it.each([
    ['hands the package to Node.js', {}, true],
    ['transforms the package', { server: { deps: { inline: ['kontiki'] } } }, false],
  ])("runs the module's RaftNode if Vitest %s", (_, test, isShared) => {
    write('vitest.config.mjs', `export default ${JSON.stringify({ test: { ...test, testTimeout: 0 } })};`);
    write(
      'worker.test.mjs',
      `import { createRequire } from 'node:module';
      import { CommandRefused, RaftNode } from 'kontiki';
      import { start } from 'kontiki/service';
      import { expect, test } from 'vitest';
      test('the worker', async () => {
        ${askWorker(esModule())}
        expect(seen).toEqual({ opened: 'bundle', isRefused: true });
        expect(createRequire(import.meta.url)('kontiki').RaftNode === RaftNode).toBe(${isShared});
      });`,
    );
    const env = { PATH: process.env.PATH, SystemRoot: process.env.SystemRoot, NO_COLOR: '1' };
    const args = ['node_modules/vitest/vitest.mjs', 'run', '--no-cache'];
    const { stdout, stderr } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
    expect(stdout, stderr).toMatch(/Tests +1 passed/);
  });
});

describe('the command line', () => {
  /** Exit code 4 means that the machine was too busy for the time bounds, and that every other check held. */
  const PASSED = [0, 4];
  const scenario = (): string => write('short.yaml', 'duration: 2s');
  const subjectWith = (options: string): string =>
    write(
      'subject.mjs',
      `import { RaftNode } from 'kontiki';
      import { fc } from 'kontiki/lab';
      ${WATCH_OPEN}
      process.on('exit', () => console.log(JSON.stringify(opened)));
      export default ${options};`,
    );
  const ON_MACHINE = '{ stateMachine: () => ({ apply: (n) => n, query() {} }), commands: fc.integer() }';

  it.each([
    ['run --machine', () => ['run', scenario(), '--machine', subjectWith(ON_MACHINE)]],
    ['fuzz --machine', () => ['fuzz', '--runs', '1', '--seed', '1', '--machine', subjectWith(ON_MACHINE)]],
    [
      'run --app',
      () => {
        write('app.mjs', "import 'kontiki';\nexport const app = ({ kv }) => kv.put('key', 1);");
        return ['run', scenario(), '--app', subjectWith("{ app: './app.mjs', check() {} }")];
      },
    ],
  ])("`kontiki %s` runs the RaftNode of the user's module", (_, args) => {
    expect(resultOf(CLI, ...args())).toBe('bundle');
  });

  it.skipIf(process.platform === 'win32')(
    "`kontiki run --command` loads its agent from the program's bundle",
    () => {
      const module = write(
        'agent.cjs',
        `const { appendFileSync } = require('node:fs');
        exports.machine = () => ({ stateMachine: { apply() {}, query() {} } });
        require('node:module').registerHooks({
          load(url, context, next) {
            if (url.includes('preload/agent')) appendFileSync(__filename + '.log', url + '\\n');
            return next(url, context);
          },
        });`,
      );
      write('server.mjs', `import { start } from 'kontiki/service';\nawait start({ module: '${module}' });`);
      const args = [CLI, 'run', scenario(), '--command', `"${process.execPath}" server.mjs`];
      const { status, stdout } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
      expect(PASSED, stdout).toContain(status);
      expect(readFileSync(join(cwd, `${module}.log`), 'utf8')).toMatch(/^(.*dist\/bundle\/.*\n)+$/);
    },
  );

  const kontiki = (line: string) =>
    spawnSync(process.execPath, [CLI, ...line.split(' ')], { cwd, encoding: 'utf8' });

  it('`kontiki run` uses several threads', () => {
    const { status, stdout, stderr } = kontiki(`run ${scenario()} --runs 2 --jobs 2`);
    expect(status, stdout + stderr).toBe(0);
  });

  it('`kontiki fuzz` makes the runs that it makes in a clone, and claims nothing about situations', () => {
    const line = 'fuzz --runs 1 --seed 1 --time 10m';
    const { status, stdout, stderr } = kontiki(`${line} --json shard.json`);
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).not.toMatch(/situation|no run had .*\braft\b/);
    const main = join(import.meta.dirname, '../..', manifest.bin.kontiki);
    const ofClone = execFileSync(process.execPath, [main, ...line.split(' ')], { cwd, encoding: 'utf8' });
    expect(ofClone).toMatch(/ [1-9]\d* of [\d,]+ situations reached/);
    expect(stdout).toContain(/^1 run, .*$/m.exec(ofClone)?.[0]);
    expect(kontiki('merge shard.json --situations').stdout).toContain('no situations were counted');
  });

  it('`kontiki fuzz --situations` asks for a clone', () => {
    expect(kontiki('fuzz --situations')).toMatchObject({
      status: 2,
      stderr: expect.stringContaining("run the command in a clone of Kontiki's repository"),
    });
  });

  it('`kontiki run --world processes` runs replicas of this package and of another', () => {
    const other = join(cwd, 'node_modules/other-kontiki');
    cpSync(join(dist, '..'), other, { recursive: true });
    const { status, stdout, stderr } = kontiki(
      `run ${scenario()} --world processes --replica n2=node_modules/other-kontiki`,
    );
    expect(PASSED, stdout + stderr).toContain(status);
  });
});

it.each(['esm', 'cjs'] as const)(
  'a bundler writes a service that runs without the package: %s',
  async (format) => {
    const input = write(
      'application.mjs',
      `import { start } from 'kontiki/service';
    start({ temporary: true }).then(async (cluster) => {
      await cluster.kv.put('key', 'value');
      console.log((await cluster.kv.get('key')).value);
      await cluster.close();
    });`,
    );
    const file = join(temporaryFolder(), format === 'esm' ? 'application.mjs' : 'application.cjs');
    await build({
      input,
      cwd,
      platform: 'node',
      logLevel: 'silent',
      output: { file, format, codeSplitting: false },
    });
    expect(execFileSync(process.execPath, [file], { cwd: join(file, '..'), encoding: 'utf8' })).toMatch(
      /^value$/m,
    );
  },
);

describe('the bundle', () => {
  it('gives a service with a module few files to load, because Node.js pays for each', () => {
    const { files } = runRecordingLoads([starterOf(esModule())], cwd, dist);
    expect(formsOf(RAFT_NODE, files)).toEqual(['bundle']);
    expect(new Set(files).size).toBeLessThan(45);
  });

  it('has stack traces with the name of each function, and a comment above its line that names the source', () => {
    const program = `import { RaftNode } from 'kontiki';
      console.log(JSON.stringify(await RaftNode.open({}).catch((error) => error.stack)));`;
    const stack = String(resultOf(write('stack.mjs', program)));
    const [, file = '', line] = /at (?:RaftNode|Function)\.open \((.*\.js):(\d+):/.exec(stack) ?? [];
    const above = readFileSync(new URL(file), 'utf8').split('\n', Number(line));
    expect(above.findLast((text) => text.startsWith('// '))).toBe('// src/node/raft-node.ts');
  });

  it('runs a scenario to the same digest as the separate modules', () => {
    const digestWith = (lab: string): unknown =>
      resultOf(
        write(
          'digest.mjs',
          `import { readFileSync } from 'node:fs';
          import { parseScenario, runScenario } from '${lab}';
          const text = readFileSync('node_modules/kontiki/scenarios/partition-leader.yaml', 'utf8').replace('operations-per-second: 100', 'operations-per-second: 5');
          console.log(JSON.stringify((await runScenario(parseScenario(text), { seed: 1 })).digest));`,
        ),
      );
    expect(digestWith('kontiki/lab')).toBe(digestWith(separateUrl('lab/index.js')));
  });

  it("lets the lab name the user's line", () => {
    write(
      'failing.mjs',
      "export async function app({ kv }) {\n  await kv.put('key', 1);\n  throw new Error('no');\n}",
    );
    const program = write(
      'lines.mjs',
      `import { fc, serviceUnderFaults, simulate, underFaults } from 'kontiki/lab';
      const stateMachine = () => ({ apply: () => Math.random(), query() {} });
      const failures = [
        await underFaults({ stateMachine, commands: fc.integer(), runs: 1 }).catch((error) => error.message),
        await simulate({ stateMachine, runs: 1 }, async () => { throw new Error('no'); }).catch((error) => error.stack),
        await serviceUnderFaults({ app: './failing.mjs', check() {}, rounds: 1 }).catch((error) => error.message),
      ];
      console.log(JSON.stringify(failures.map((text) => /[\\w-]+\\.[cm]?js:\\d+/.exec(text)?.[0])));`,
    );
    expect(resultOf(program)).toEqual(['lines.mjs:2', 'lines.mjs:5', 'failing.mjs:3']);
  });

  it.each(['await import', 'createRequire(import.meta.url)'])(
    'lets the lab run under fake timers that were enabled before %s loaded it, and keeps them out of named imports',
    (load) => {
      const program = write(
        'fake-timers.mjs',
        `import { createRequire } from 'node:module';
        import { mock } from 'node:test';
        import { setTimeout } from 'node:timers';
        const real = setTimeout;
        mock.timers.enable();
        const { fc, underFaults } = ${load}('kontiki/lab');
        const stateMachine = () => ({ apply: (n) => n, query: async () => 0 });
        const { clusters } = await underFaults({ stateMachine, commands: fc.integer(), queries: fc.constant(0), runs: 1 });
        console.log(JSON.stringify({ clusters, isReal: setTimeout === real }));`,
      );
      expect(resultOf('--no-warnings', program)).toEqual({ clusters: 1, isReal: true });
    },
  );
});
