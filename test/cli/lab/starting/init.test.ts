import { mkdirSync, readdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { initCommand } from '../../../../cli/lab/starting/init.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const project = [
  '.gitignore',
  'cluster.mjs',
  'counters.mjs',
  'counters.test.mjs',
  'kontiki.yaml',
  'load.mjs',
  'members.mjs',
  'package.json',
  'server.mjs',
];

const dependencyIn = (folder: string): string =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).dependencies.kontiki;

/** The folder that npm installs for a `file:` dependency. */
const linkedFrom = (folder: string): string =>
  resolve(realpathSync(folder), dependencyIn(folder).replace('file:', ''));

it('init creates the directory, and writes a project with start and test scripts', () => {
  const folder = join(temporaryFolder(), 'new', 'my theatre');
  const machine = testMachine();
  expect(initCommand({ folder, template: 'counters' }, machine)).toBe(0);
  expect(readdirSync(folder).sort()).toEqual(project);
  for (const file of ['server.mjs', 'kontiki.yaml'])
    expect(readFileSync(join(folder, file), 'utf8')).toContain("group: 'my-theatre'");
  expect(JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).scripts.test).toBe('node --test');
  expect(machine.printed.join('')).toContain('npm install --ignore-scripts');
  // No package.json depends on Kontiki here, so the project refers to this checkout.
  expect(readdirSync(linkedFrom(folder))).toContain('lab');
});

it('init writes the chosen template, and names its group after the directory', () => {
  const folder = join(temporaryFolder(), 'reports');
  expect(initCommand({ folder, template: 'coordination' }, testMachine())).toBe(0);
  expect(readdirSync(folder)).toContain('app.test.mjs');
  expect(readFileSync(join(folder, 'server.mjs'), 'utf8')).toContain("group: 'reports'");
});

it('init writes the template `typescript` if none is chosen', () => {
  const [byDefault, byChoice] = [temporaryFolder(), temporaryFolder()];
  expect(initCommand({ folder: byDefault }, testMachine())).toBe(0);
  initCommand({ folder: byChoice, template: 'typescript' }, testMachine());
  expect(readdirSync(byDefault)).toContain('hotel.ts');
  expect(readdirSync(byDefault)).toEqual(readdirSync(byChoice));
});

it("the template `typescript` has container files, and keeps the folder's own", () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'compose.yaml'), 'mine');
  expect(initCommand({ folder, template: 'typescript' }, testMachine())).toBe(0);
  expect(readdirSync(folder)).toEqual(
    expect.arrayContaining(['Dockerfile', '.dockerignore', 'kubernetes.yaml']),
  );
  expect(readFileSync(join(folder, 'compose.yaml'), 'utf8')).toBe('mine');
});

it("init writes no compose.yaml that would hide the folder's docker-compose.yml", () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'docker-compose.yml'), 'mine');
  expect(initCommand({ folder, template: 'typescript' }, testMachine())).toBe(0);
  expect(readdirSync(folder)).not.toContain('compose.yaml');
});

it.each(['locks', 'sql', '..'])('init refuses the template %s, and writes nothing', (template) => {
  const folder = temporaryFolder();
  const machine = testMachine();
  expect(initCommand({ folder, template }, machine)).toBe(2);
  expect(machine.errors.join('')).toContain(
    '--template: expected service, counters, coordination or typescript',
  );
  expect(readdirSync(folder)).toEqual([]);
});

it('init refers to this checkout correctly from a directory behind a symbolic link', () => {
  const root = temporaryFolder();
  mkdirSync(join(root, 'a', 'b', 'c'), { recursive: true });
  symlinkSync(join(root, 'a', 'b', 'c'), join(root, 'link'), 'junction');
  const folder = join(root, 'link', 'counters');
  expect(initCommand({ folder, template: 'counters' }, testMachine())).toBe(0);
  expect(readdirSync(linkedFrom(folder))).toContain('lab');
});

it.each([
  ['file:../packed/kontiki-9.tgz', 'file:kontiki-9.tgz', ['kontiki-9.tgz']],
  ['file:../packed', 'file:../../packed', []],
  ['^9.0.0', '^9.0.0', []],
  ['git+https://example.org/kontiki.git', 'git+https://example.org/kontiki.git', []],
])(
  'init makes the new project depend on the same Kontiki as the package.json in its parent folder: %s',
  (specifier, expected, copied) => {
    const root = temporaryFolder();
    for (const folder of ['packed', 'first']) mkdirSync(join(root, folder));
    writeFileSync(join(root, 'packed', 'kontiki-9.tgz'), 'packed');
    writeFileSync(
      join(root, 'first', 'package.json'),
      JSON.stringify({ dependencies: { kontiki: specifier } }),
    );
    const folder = join(root, 'first', 'counters');
    expect(initCommand({ folder, template: 'counters' }, testMachine())).toBe(0);
    expect(dependencyIn(folder)).toBe(expected);
    expect(readdirSync(folder).filter((file) => !project.includes(file))).toEqual(copied);
  },
);

it('init leaves an existing package.json unchanged, and omits the install step if kontiki is installed', () => {
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'node_modules', 'kontiki'), { recursive: true });
  writeFileSync(join(folder, 'node_modules', 'kontiki', 'index.js'), '');
  writeFileSync(join(folder, 'package.json'), '{"name":"mine"}');
  const machine = testMachine();
  expect(initCommand({ folder, template: 'counters' }, machine)).toBe(0);
  expect(readFileSync(join(folder, 'package.json'), 'utf8')).toBe('{"name":"mine"}');
  expect(machine.printed.join('')).not.toMatch(/cannot import kontiki|npm install/);
});

it.each([
  ['app/.gitignore', '.env'],
  ['package.json', '{}'],
])('init refuses %s in UTF-16, and can be repeated once it is converted', (name, text) => {
  const root = temporaryFolder();
  const [folder, file, machine] = [join(root, 'app'), join(root, name), testMachine()];
  mkdirSync(folder);
  writeFileSync(file, `\ufeff${text}`, 'utf16le');
  expect(initCommand({ folder }, machine)).toBe(2);
  expect(machine.errors.join('')).toContain(
    `${basename(file)} has invalid UTF-8 in line 1: save it as UTF-8`,
  );
  expect(readFileSync(file, 'utf16le')).toBe(`\ufeff${text}`);
  writeFileSync(file, `\ufeff${text}`);
  expect(initCommand({ folder }, machine)).toBe(0);
});

it('init writes nothing if one of the project files already exists', () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'server.mjs'), 'mine');
  const machine = testMachine();
  expect(initCommand({ folder, template: 'counters' }, machine)).toBe(2);
  expect(machine.errors.join('')).toContain('already contains server.mjs. Nothing was written');
  expect(readdirSync(folder)).toEqual(['server.mjs']);
});

it('init reports why the directory cannot be created', () => {
  const file = join(temporaryFolder(), 'file');
  writeFileSync(file, '');
  const machine = testMachine();
  expect(initCommand({ folder: join(file, 'below') }, machine)).toBe(2);
  expect(machine.errors.join('')).toContain('ENOTDIR');
});
