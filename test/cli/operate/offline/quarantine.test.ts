import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fileStorage } from '../../../../src/storage/index.ts';
import { kontiki } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

function directoryWith(...folders: string[]): string {
  const directory = temporaryFolder();
  for (const folder of folders) {
    mkdirSync(join(directory, folder), { recursive: true });
    writeFileSync(join(directory, folder, 'file'), 'data');
  }
  return directory;
}

it('lists the states that the Level adapter keeps, wherever a member has put its database', async () => {
  const names = ['machine-quarantined-1', 'machine/db-quarantined-2', 'machine/db/quarantined-1'];
  const directory = directoryWith(...names, 'machine/unquarantined-1', 'neighbour/sql/quarantined-1');
  const { copies } = JSON.parse((await kontiki('quarantine', directory, '--json')).out);
  expect(copies.map(({ name }) => name).sort()).toEqual(names.map(normalize));
});

it.each(['sql/quarantined-1', 'raft/damaged-1'])(
  'without a storage that shows that the member has rejoined, deleting %s needs --force',
  async (name) => {
    const directory = directoryWith(name);
    const words = ['quarantine', directory, '--delete', name];
    expect([(await kontiki(...words)).code, existsSync(join(directory, name))]).toEqual([2, true]);
    expect([(await kontiki(...words, '--force')).code, existsSync(join(directory, name))]).toEqual([
      0,
      false,
    ]);
  },
);

it.skipIf(process.platform === 'win32')(
  'lists and deletes folders when no temporary file can be written',
  async () => {
    const directory = directoryWith('sql/quarantined-1');
    await (await fileStorage({ directory: join(directory, 'raft') }).open({ id: 'a' })).close();
    vi.stubEnv('TMPDIR', join(directory, 'raft/identity'));
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await kontiki('quarantine', directory)).toMatchObject({
      out: expect.stringContaining('sql/quarantined-1'),
      err: expect.stringContaining('only folders are listed'),
    });
    expect((await kontiki('quarantine', directory, '--delete', 'sql/quarantined-1', '--force')).code).toBe(0);
  },
);
