// The package holds separate modules and their bundle. These tests run users' programs against the packed package, and
// check which form each gets (docs/reference/platforms.md#commonjs-nestjs-and-jest).
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { beforeAll, describe, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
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
  return holders.map((file) => (file.startsWith('cjs/') ? 'bundle' : 'separate'));
}

const RAFT_NODE = 'src/node/raft-node.js';
const separateUrl = (file: string): string => pathToFileURL(join(dist, file)).href;
const mainOf = (form: Form): string => (form === 'bundle' ? 'kontiki' : separateUrl('src/index.js'));

/** Sets `opened` to the form of the `RaftNode` in scope, if a replica is opened through that very class. */
const WATCH_OPEN = `let opened = null;
const { open } = RaftNode;
RaftNode.open = function (...given) {
  opened = /dist.cjs/.test(new Error().stack) ? 'bundle' : 'separate';
  return open.apply(this, given);
};`;
const MACHINE = `() => ({ stateMachine: { apply() { throw new CommandRefused('no'); }, query: () => opened } })`;

const moduleOn = (form: Form): string =>
  write(
    `${form}-module.mjs`,
    `import { CommandRefused, RaftNode } from '${mainOf(form)}';\n${WATCH_OPEN}\nexport const machine = ${MACHINE};`,
  );

/** Sets `seen` to what the worker's module has watched, and to whether its refusal has the application's class. */
const askWorker = (module: string): string => `
const cluster = await start({ temporary: true, module: '${module}' });
const isRefused = await cluster.machine().propose(1).catch((error) => error instanceof CommandRefused);
const seen = { opened: await cluster.machine().read(null), isRefused };
await cluster.close();`;

function starterOn(form: Form, module: string): string {
  const service = form === 'bundle' ? 'kontiki/service' : separateUrl('src/service/index.js');
  const imports = `import { CommandRefused } from '${mainOf(form)}';\nimport { start } from '${service}';`;
  return write('starter.mjs', `${imports}${askWorker(module)}\nconsole.log(JSON.stringify(seen));`);
}

describe('`import` and `require`', () => {
  it.each([
    [[], 'bundle'],
    [['--no-experimental-require-module'], 'bundle'],
    [['--no-addons'], 'separate'],
  ])('with the flags %j, return one RaftNode, in the form %s', (flags, form) => {
    const program = write(
      'both.cjs',
      `const { RaftNode } = require('kontiki');
      import('kontiki').then((imported) => console.log(imported.RaftNode === RaftNode));`,
    );
    const { output, files } = runRecordingLoads([...flags, program], cwd, dist);
    expect(output).toMatch(/^true$/m);
    expect(formsOf(RAFT_NODE, files)).toEqual([form]);
  });

  it('give the lab the fast-check that an application imports and configures', () => {
    const program = `import own from 'fast-check';
      import { fc } from 'kontiki/lab';
      own.configureGlobal({ seed: 7 });
      console.log(JSON.stringify([fc === own, fc.readConfigureGlobal()]));`;
    expect(resultOf(write('configured.mjs', program))).toEqual([true, { seed: 7 }]);
  });

  it('give every entry point the exports of its separate module, under their names', () => {
    const entries = Object.entries(manifest.exports).flatMap(([path, target]) =>
      typeof target === 'string' ? [] : [[`kontiki${path.slice(1)}`, separateUrl(`../${target.default}`)]],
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

  it('resolve `kontiki/browser` to CommonJS under the conditions of Jest with jsdom', () => {
    const program = write('jsdom.cjs', "console.log(JSON.stringify(require.resolve('kontiki/browser')));");
    expect(resultOf('--no-addons', '--conditions=browser', program)).toMatch(/browser\.cjs$/);
  });

  it('end every set of conditions with `default`, because Vite 7 does not leave a set that it has entered', () => {
    const setsIn = (target: unknown): object[] =>
      typeof target === 'string' ? [] : [target, ...Object.values(target).flatMap(setsIn)];
    const sets = Object.values(manifest.exports).flatMap(setsIn);
    expect(sets.filter((conditions) => Object.keys(conditions).at(-1) !== 'default')).toEqual([]);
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
  it.each<[Form, Form]>([
    ['bundle', 'bundle'],
    ['bundle', 'separate'],
    ['separate', 'bundle'],
    ['separate', 'separate'],
  ])('that was started from the form %s runs the RaftNode of a module on the form %s', (starter, module) => {
    expect(resultOf(starterOn(starter, moduleOn(module)))).toEqual({ opened: module, isRefused: true });
  });

  it('runs the RaftNode of a CommonJS module', () => {
    const module = write(
      'module.cjs',
      `const { CommandRefused, RaftNode } = require('kontiki');\n${WATCH_OPEN}\nexports.machine = ${MACHINE};`,
    );
    expect(resultOf(starterOn('bundle', module))).toEqual({ opened: 'bundle', isRefused: true });
  });

  it.each([
    [[], 'bundle'],
    [['--no-addons'], 'separate'],
  ])('with the flags %j, runs the RaftNode that a module imports only later', (flags, form) => {
    const module = write(
      'later.mjs',
      `export async function machine() {
        const { CommandRefused, RaftNode } = await import('kontiki');
        ${WATCH_OPEN}
        return (${MACHINE})();
      }`,
    );
    expect(resultOf(...flags, starterOn('bundle', module))).toEqual({ opened: form, isRefused: true });
  });

  it("runs the module's RaftNode after a preload has imported the other form", () => {
    const preload = write('preload.cjs', "require('kontiki');");
    const starter = starterOn('bundle', moduleOn('separate'));
    expect(resultOf('--require', `./${preload}`, starter)).toEqual({ opened: 'separate', isRefused: true });
  });

  it.each([
    ['hands the package to Node.js', {}, true],
    ['transforms the separate modules', { server: { deps: { inline: ['kontiki'] } } }, false],
  ])("runs the module's RaftNode if Vitest %s", (_, test, isShared) => {
    write('vitest.config.mjs', `export default ${JSON.stringify({ test: { ...test, testTimeout: 0 } })};`);
    write(
      'worker.test.mjs',
      `import { createRequire } from 'node:module';
      import { CommandRefused, RaftNode } from 'kontiki';
      import { start } from 'kontiki/service';
      import { expect, test } from 'vitest';
      test('the worker', async () => {
        ${askWorker(moduleOn('bundle'))}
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
    ['fuzz --machine=', () => ['fuzz', '--runs', '1', '--seed', '1', `--machine=${subjectWith(ON_MACHINE)}`]],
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
        `const { writeFileSync } = require('node:fs');
      exports.machine = () => ({ stateMachine: { apply() {}, query() {} } });
      setInterval(() => {
        const agent = Object.keys(require.cache).find((file) => /preload.agent/.test(file));
        if (agent !== undefined) writeFileSync(agent.replace(/.*dist./, '').replaceAll('/', ' '), '');
      }, 20).unref();`,
      );
      write('server.mjs', `import { start } from 'kontiki/service';\nawait start({ module: '${module}' });`);
      const args = [CLI, 'run', scenario(), '--command', `"${process.execPath}" server.mjs`];
      const { status, stdout } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
      expect(PASSED, stdout).toContain(status);
      expect(readdirSync(cwd)).toContain('cjs lab commands preload agent.cjs');
    },
  );

  it.each<[string, Form]>([
    ['run short.yaml --runs 2 --jobs 2', 'bundle'],
    ['fuzz --runs 1 --seed 1 --jobs 1', 'separate'],
  ])('`kontiki %s` and its threads load RaftNode only in the form %s', (command, form) => {
    scenario();
    const { output, status, files } = runRecordingLoads([CLI, ...command.split(' ')], cwd, dist);
    expect(status, output).toBe(0);
    expect(formsOf(RAFT_NODE, files)).toEqual([form]);
  });

  it('`kontiki run --world processes` runs its replicas in the bundle', () => {
    // The replicas are killed in the end, so they write no coverage.
    const preload = write(
      'forms.cjs',
      `const forms = [];
      Object.defineProperty(globalThis, Symbol.for('kontiki.loadedForms'), { value: forms });
      if (process.argv[1].includes('replica-program'))
        forms.push = (form) => require('node:fs').appendFileSync(__filename + '.log', form + ' ');`,
    );
    const env = { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(join(cwd, preload))}` };
    const args = [CLI, 'run', scenario(), '--world', 'processes'];
    const { status, stdout } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
    expect(PASSED, stdout).toContain(status);
    expect(readFileSync(join(cwd, `${preload}.log`), 'utf8')).toMatch(/^(bundle ){3,}$/);
  });

  it.each(['zoo', 'explore'])('`kontiki %s` loads nothing of the bundle', (command) => {
    const { output, files } = runRecordingLoads([CLI, command, 'unknown'], cwd, dist);
    expect(output).toContain('unknown');
    expect(files).toContain('lab/zoo/plant.js');
    expect(files.filter((file) => file.startsWith('cjs/'))).toEqual([]);
  });
});

describe('a bundler', () => {
  async function bundled(conditionNames?: string[]): Promise<{ modules: string; output: string }> {
    const input = write(
      'application.mjs',
      `import { start } from 'kontiki/service';
      start({ temporary: true }).then(async (cluster) => {
        await cluster.kv.put('key', 'value');
        console.log((await cluster.kv.get('key')).value);
        await cluster.close();
      });`,
    );
    const file = join(temporaryFolder(), 'application.cjs');
    const { output } = await build({
      input,
      cwd,
      platform: 'node',
      logLevel: 'silent',
      resolve: conditionNames === undefined ? {} : { conditionNames },
      output: { file, format: 'cjs', codeSplitting: false },
    });
    return {
      modules: output[0].moduleIds.join().replaceAll('\\', '/'),
      output: execFileSync(process.execPath, [file], { cwd: join(file, '..'), encoding: 'utf8' }),
    };
  }

  it('gets the separate modules', async () => {
    const { modules, output } = await bundled();
    expect(modules).toContain(`dist/${RAFT_NODE}`);
    expect(modules).not.toContain('dist/cjs/');
    expect(output).toMatch(/^value$/m);
  });

  it("that resolves as Node.js does, like Bun's, gets a service that runs without the package", async () => {
    const { modules, output } = await bundled(['node', 'node-addons', 'module-sync', 'default']);
    expect(modules).toContain('dist/cjs/service.cjs');
    expect(output).toMatch(/^value$/m);
  });
});

describe('the bundle', () => {
  it('is strict code, like the modules that it was made from', () => {
    const files = readdirSync(join(dist, 'cjs'), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.cjs'))
      .map((name) => join(dist, 'cjs', name));
    expect(files.length).toBeGreaterThan(14);
    expect(files.filter((file) => !readFileSync(file, 'utf8').startsWith('"use strict";'))).toEqual([]);
  });

  it('has stack traces with the name of each function, and a comment above its line that names the source', () => {
    const program = `import { RaftNode } from 'kontiki';
      console.log(JSON.stringify(await RaftNode.open({}).catch((error) => error.stack)));`;
    const stack = String(resultOf(write('stack.mjs', program)));
    const [, file = '', line] = /at (?:RaftNode|Function)\.open \((.*\.cjs):(\d+):/.exec(stack) ?? [];
    const above = readFileSync(file, 'utf8').split('\n', Number(line));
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
