import { cpSync, renameSync } from 'node:fs';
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
