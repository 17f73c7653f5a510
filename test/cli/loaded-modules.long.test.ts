import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { temporaryFolder } from '../support/folders.ts';
import { modulesIn, runRecordingLoads } from '../support/loaded-files.ts';

const dist = new URL('../../dist/', import.meta.url);
const pathOf = (file: string): string => fileURLToPath(new URL(file, dist));

/** Runs Node.js, and returns its output and the modules that it loaded in either form. */
function record(...args: string[]): { output: string; loaded: string[] } {
  const { output, files } = runRecordingLoads(args, temporaryFolder(), pathOf('.'));
  return { output, loaded: files.flatMap((file) => modulesIn(pathOf('.'), file)) };
}

/** The definitions of the lab's commands are plain data for `--help`, and import nothing. */
const ofLab = (loaded: string[]): string[] =>
  loaded.filter((path) => /^(cli\/)?lab\//.test(path) && !/^cli\/lab\/\w+\/commands\.js$/.test(path));

const ofConsole = (loaded: string[]): string[] =>
  loaded.filter((path) => path.startsWith('cli/operate/console/') && !path.endsWith('/commands.js'));

it.each([
  ['status', 'cli/operate/cluster/status.js'],
  ['kv put key value', 'cli/operate/coordination/kv.js'],
])('`kontiki %s` loads no replica, and nothing of the lab or the console', (command, module) => {
  const { output, loaded } = record(pathOf('cli/main.js'), ...command.split(' '));
  expect(output).toContain('--endpoints');
  expect(loaded).toContain(module);
  expect(loaded).not.toContain('src/node/raft-node.js');
  expect(ofLab(loaded)).toEqual([]);
  expect(ofConsole(loaded)).toEqual([]);
});

it('only `kontiki console` loads the console, and no entry point of the library does', () => {
  expect(ofConsole(record(pathOf('cli/main.js'), 'console').loaded)).toContain('cli/operate/console/desk.js');
  const imports = Object.values(manifest.exports)
    .flatMap((target) =>
      typeof target === 'string' ? [] : `import '${new URL(`../${target.default}`, dist)}';`,
    )
    .join('');
  const { output, loaded } = record('--input-type=module', '--eval', imports);
  expect(output).toBe('');
  expect(loaded).toContain('src/node/raft-node.js');
  expect(ofConsole(loaded)).toEqual([]);
});

it.each(['cli/operate', 'bundle'])(
  "no file of the operators' commands in %s loads anything of the lab",
  (folder) => {
    const files = readdirSync(pathOf(folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.js'))
      .map((name) => `${folder}/${name.replaceAll('\\', '/')}`)
      .filter((file) => modulesIn(pathOf('.'), file).some((module) => module.startsWith('cli/operate/')));
    const imports = files.map((path) => `import '${new URL(path, dist)}';`).join('');
    const { output, loaded } = record('--input-type=module', '--eval', imports);
    expect(output).toBe('');
    expect(loaded).toContain('cli/operate/offline/verify.js');
    expect(ofLab(loaded)).toEqual([]);
  },
);

it('a command of the lab loads the V8 tuning before its own code', () => {
  const { loaded } = record(pathOf('cli/main.js'), 'list');
  expect(ofLab(loaded)[0]).toBe('lab/support/short-runs.js');
  expect(loaded).toContain('cli/lab/scenarios/list.js');
});
