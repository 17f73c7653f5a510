import { mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import { expect, it } from 'vitest';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import { copyFolder, removeFolder } from '../../../src/storage/offline/folder-tree.ts';
import { temporaryFolder } from '../../support/folders.ts';

it('copying a folder into itself, even through a symlink, copies its content only once', async () => {
  const folder = temporaryFolder();
  await mkdir(join(folder, 'from', 'deep'), { recursive: true });
  await writeFile(join(folder, 'from', 'deep', 'file'), 'x');
  await symlink(join(folder, 'from'), join(folder, 'alias'), 'junction');
  await copyFolder(nodeDisk(), { from: join(folder, 'from'), to: join(folder, 'alias', 'copy') });
  const names = await readdir(join(folder, 'from'), { recursive: true });
  expect(names.sort()).toEqual(['copy', 'copy/deep', 'copy/deep/file', 'deep', 'deep/file'].map(normalize));
});

it.skipIf(process.platform === 'win32')(
  'removing a folder removes a dangling link, as a killed process without LevelDB leaves it',
  async () => {
    const folder = temporaryFolder();
    await symlink(join(folder, 'gone'), join(folder, 'CURRENT'));
    await removeFolder(nodeDisk(), folder);
    await expect(readdir(folder)).rejects.toMatchObject({ code: 'ENOENT' });
  },
);
