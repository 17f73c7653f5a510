import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { initCommand } from '../../../../cli/lab/starting/init.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const GUIDE = join(import.meta.dirname, '../../../../docs/guide');
const guides = readdirSync(GUIDE)
  .filter((page) => page.endsWith('.md'))
  .map((page) => readFileSync(join(GUIDE, page), 'utf8'))
  .join('\n');
const named = (pattern: RegExp): string[] => Array.from(guides.matchAll(pattern), ([, path]) => path);

const PRIVATE = [
  ...named(/npx kontiki certs ([\w-]+)/g).map((folder) => `${folder}/ca.key`),
  ...named(/([\w-]+\.(?:backup|sqlite|jsonl|db))\b/g),
  ...named(/> ([\w-]+\.json)\b/g),
  ...named(/kontiki secret\S* >>? ([\w.-]+)/g),
  ...named(/kontiki (?:restore|recover) ([\w/]+) /g).map((folder) => `${folder}/raft/log`),
  ...named(/kontiki (?:restore|recover) .*--out (\w+)/g).map((folder) => `${folder}/n1/raft/log`),
  ...named(/(?:directory: ['"`]|KONTIKI_DIRECTORY=)([\w-]+)/g).map((folder) => `${folder}/raft/log`),
  'deploy/tls/n1.key',
  'old/monday.backup',
  'monday.backup.3fa9.partial',
];

function ignoredOf(cwd: string, paths: readonly string[]): string[] {
  spawnSync('git', ['init', '--quiet'], { cwd });
  const { stdout } = spawnSync('git', ['check-ignore', ...paths], { cwd, encoding: 'utf8' });
  return stdout.split('\n').slice(0, -1);
}

it.each(['counters', 'coordination', 'service', 'typescript'])(
  'git ignores the secrets, keys, backups and data of the guides in the template %s, but no source',
  (template) => {
    const folder = temporaryFolder();
    expect(initCommand({ folder, template }, testMachine())).toBe(0);
    expect(PRIVATE).toEqual(
      expect.arrayContaining([
        '.env',
        'cluster.secret',
        'new-certs/ca.key',
        'left/n2/raft/log',
        'before.sqlite',
      ]),
    );
    const sources = [...readdirSync(folder), 'src/data/rooms.ts', 'src/left/text.ts', 'test/rows.jsonl'];
    expect(ignoredOf(folder, [...PRIVATE, ...sources])).toEqual(PRIVATE);
  },
);

it('existing ignore files keep their lines, and get the missing ones', () => {
  const folder = temporaryFolder();
  for (const file of ['.gitignore', '.dockerignore']) writeFileSync(join(folder, file), '*.backup\r\n.idea');
  const machine = testMachine();
  expect(initCommand({ folder, template: 'service' }, machine)).toBe(0);
  expect(machine.printed.join('')).toContain('.gitignore (added lines)');
  expect(ignoredOf(folder, ['.idea', ...PRIVATE])).toEqual(['.idea', ...PRIVATE]);
  expect(readFileSync(join(folder, '.gitignore'), 'utf8').match(/\*\.backup/g)).toHaveLength(1);
  expect(readFileSync(join(folder, '.dockerignore'), 'utf8').split('\n')).toEqual(
    expect.arrayContaining(['.idea', '**/.env', '**/*.secret', '**/*.key', '**/*.backup', 'data/']),
  );
});

it("an existing file's exceptions still win, and a member's files are ignored wherever they lie, but no source code is", () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, '.gitignore'), '!test/fixture.db\n');
  expect(initCommand({ folder, template: 'service' }, testMachine())).toBe(0);
  const data = ['ops/data/n1/raft/identity', 'ops/data/n1/raft/shard-0/000000000001.blocks'];
  expect(ignoredOf(folder, ['test/fixture.db', 'src/backups/job.ts', 'src/raft/log.ts', ...data])).toEqual(
    data,
  );
});
