import { chmodSync, cpSync, existsSync, linkSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { fileStorage } from '../../src/storage/index.ts';
import { localFilesOf } from '../../src/storage/local-files.ts';
import { temporaryFolder } from '../support/folders.ts';

it.skipIf(process.platform === 'win32').each(['data', 'data/mark', 'data/hard-state-2'])(
  'an open storage notices that %s was replaced by a copy, which gets none of its writes',
  async (name) => {
    const root = temporaryFolder();
    const storage = await fileStorage({ directory: join(root, 'data') }).open({ id: 'a', onSpace() {} });
    onTestFinished(() => storage.close());
    cpSync(join(root, name), join(root, 'copy'), { recursive: true });
    expect(await localFilesOf(storage).findLoss()).toBeNull();
    renameSync(join(root, name), join(root, 'original'));
    renameSync(join(root, 'copy'), join(root, name));
    expect((await localFilesOf(storage).findLoss())?.what).toMatch('was replaced by a copy');
  },
);

it.skipIf(process.platform === 'win32').each([
  ['links its files, as a backup does', (data) => linkSync(join(data, 'mark'), `${data}-mark`)],
  ['changes its permissions', (data) => chmodSync(join(data, 'hard-state-2'), 0o640)],
  ['adds a folder', (data) => mkdirSync(join(data, 'lost+found'))],
  [
    'moves it, and leaves a link in its place',
    (data) => {
      renameSync(data, `${data}-moved`);
      symlinkSync(`${data}-moved`, data);
    },
  ],
  [
    'makes it fail every access, as an outage of a network volume does',
    (data) => {
      renameSync(data, `${data}-away`);
      symlinkSync(data, data);
      onTestFinished(() => {
        rmSync(data);
        renameSync(`${data}-away`, data);
      });
    },
  ],
])('an open storage is not lost if another program %s', async (_, change) => {
  const directory = join(temporaryFolder(), 'data');
  const storage = await fileStorage({ directory }).open({ id: 'a', onSpace() {} });
  onTestFinished(() => storage.close());
  expect(await localFilesOf(storage).findLoss()).toBeNull();
  change(directory);
  expect(await localFilesOf(storage).findLoss()).toBeNull();
});

it.skipIf(process.platform === 'win32')(
  'a deleted directory is marked as lost by the time that it is abandoned',
  async () => {
    const directory = join(temporaryFolder(), 'data');
    const storage = await fileStorage({ directory }).open({ id: 'a', onSpace() {} });
    onTestFinished(() => storage.close());
    rmSync(directory, { recursive: true });
    const loss = await localFilesOf(storage).findLoss();
    expect(await loss?.abandon(true)).toMatch(/damaged-1$/);
    expect(existsSync(join(directory, 'identity'))).toBe(true);
  },
);
