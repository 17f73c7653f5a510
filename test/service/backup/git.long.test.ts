import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { exportDatabase } from '../../../src/sqlite/index.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { started } from '../support.ts';
import { driver, sql } from './support.ts';

it('`git add .` takes no backup, export or restored directory', async () => {
  const [cwd, directory] = [temporaryFolder(), temporaryFolder()];
  const at = (name: string): string => join(cwd, name);
  const git = (...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' });
  git('init', '--quiet', '--template=');
  for (const name of ['server.js', 'nightly', 'weekly']) writeFileSync(at(name), 'text');
  const service = await started({ directory, thread: 'main', sql });
  await service.backup(at('nightly'));
  expect(service.log.join()).toContain('so it was listed in');
  await exportDatabase({ backup: at('nightly'), out: at('from-code'), driver });
  const variables = { KONTIKI_CONFIG: join(directory, 'connection.json') };
  for (const args of [
    ['backup', at('weekly'), '--service', '--overwrite'],
    ['sql-export', at('live'), '--driver', driver],
    ['sql-export', at('old'), '--driver', driver, '--backup', at('nightly')],
  ]) {
    const { code, out, err } = await runCli([...args, '--json'], testMachine({ variables }));
    expect([code, JSON.parse(out).file], err).toEqual([0, args[1]]);
    expect(err).toContain(
      `${args[1]} has the cluster's data, and is in a git work tree, so it was listed in`,
    );
  }
  const restore = ['restore', at('nightly'), '--out', at('new'), '--member', 'a=127.0.0.1:1'];
  expect(await runCli(restore, testMachine())).toMatchObject({ code: 0 });
  git('add', '.');
  expect(git('ls-files')).toBe('server.js\n');
  // The files that the backups have moved aside are listed, and the export's temporary backup is not.
  const listed = readFileSync(at('.git/info/exclude'), 'utf8').match(/[^/\n]+/g) ?? [];
  expect([...listed, '.git', 'new', 'server.js'].sort()).toEqual(readdirSync(cwd).sort());
});
