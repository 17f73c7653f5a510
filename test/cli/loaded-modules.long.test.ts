import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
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

it('`kontiki status` loads nothing of the lab', () => {
  const { output, loaded } = record(pathOf('cli/main.js'), 'status');
  expect(output).toContain('--endpoints');
  expect(loaded).toContain('cli/operate/cluster/status.js');
  expect(ofLab(loaded)).toEqual([]);
});

it("no module of the operators' commands loads anything of the lab", () => {
  const modules = readdirSync(pathOf('cli/operate'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.js'))
    .map((name) => `cli/operate/${name.replaceAll('\\', '/')}`);
  const imports = modules.map((path) => `import '${new URL(path, dist)}';`).join('');
  const { output, loaded } = record('--input-type=module', '--eval', imports);
  expect(output).toBe('');
  expect(loaded).toEqual(expect.arrayContaining([...modules, 'cli/operate/offline/verify.js']));
  expect(ofLab(loaded)).toEqual([]);
});

it('a command of the lab loads the V8 tuning before its own code', () => {
  const { loaded } = record(pathOf('cli/main.js'), 'list');
  expect(ofLab(loaded)[0]).toBe('lab/support/short-runs.js');
  expect(loaded).toContain('cli/lab/scenarios/list.js');
});
