import { spawnSync } from 'node:child_process';
import { realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, posix, resolve } from 'node:path';
import { globSync } from 'tinyglobby';
import { expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { temporaryFolder } from '../support/folders.ts';
import { projectWithPackage } from '../support/packed-package.ts';

const modules = join(import.meta.dirname, '../../node_modules');
const entryPoints = Object.entries(manifest.exports)
  .filter(([, target]) => typeof target !== 'string')
  .map(([path]) => posix.join('kontiki', path));

it('the packed declarations compile for every entry point, and none of them is unreachable', () => {
  const cwd = projectWithPackage(temporaryFolder());
  symlinkSync(join(modules, '@types'), join(cwd, 'node_modules/@types'), 'junction');
  const imports = entryPoints.map((name, at) => `export * as entry${at} from '${name}';`);
  writeFileSync(join(cwd, 'program.mts'), imports.join('\n'));
  const installed = realpathSync(join(cwd, 'node_modules/kontiki'));
  const packed = globSync('dist/**/*.d.ts', { cwd: installed }).map((file) => resolve(installed, file));
  expect(packed.length).toBeGreaterThan(entryPoints.length);

  for (const [resolution, module] of Object.entries({ node16: 'node16', bundler: 'esnext' })) {
    const flags = `--noEmit --strict --skipLibCheck false --target es2022 --types node --listFiles --module ${module} --moduleResolution ${resolution}`;
    const command = [join(modules, 'typescript/bin/tsc'), ...flags.split(' '), 'program.mts'];
    const { status, stdout } = spawnSync(process.execPath, command, { cwd, encoding: 'utf8' });
    const lines = stdout.split(/\r?\n/);
    expect([resolution, status, lines.filter((line) => line.includes('error TS'))]).toEqual([
      resolution,
      0,
      [],
    ]);
    const read = new Set(lines.map((line) => resolve(line)));
    expect(packed.filter((file) => !read.has(file))).toEqual([]);
  }
});

it("a user's declarations can name the types that Kontiki infers", () => {
  const cwd = projectWithPackage(temporaryFolder());
  symlinkSync(join(modules, '@types'), join(cwd, 'node_modules/@types'), 'junction');
  writeFileSync(
    join(cwd, 'program.ts'),
    `import { cell, defineStateMachine, RaftNode } from 'kontiki';
    import { connect } from 'kontiki/client';
    import { start } from 'kontiki/service';
    const stateMachine = { apply: (n: number) => n, query: () => 1 };
    export const node = RaftNode.open({ id: 'a', storage: null!, transport: null!, stateMachine });
    export const client = connect({ members: [] });
    export const machine = defineStateMachine({ tables: { total: cell(0) }, commands: {}, queries: {} });
    export const service = start({ module: { machine } });
    export const untyped = start().then((cluster) => cluster.machine());`,
  );
  const flags =
    '--declaration --strict --skipLibCheck --types node --module commonjs --moduleResolution bundler';
  const command = [join(modules, 'typescript/bin/tsc'), ...flags.split(' '), 'program.ts'];
  expect(spawnSync(process.execPath, command, { cwd, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: '',
  });
});
