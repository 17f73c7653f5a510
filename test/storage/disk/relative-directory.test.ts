import { readdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { fileStorage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';

it('`fileStorage` resolves a relative directory immediately, so a later `chdir` does not move it', async () => {
  const [folder, other] = [temporaryFolder(), temporaryFolder()];
  const before = process.cwd();
  const storage = fileStorage({ directory: relative(before, join(folder, 'n1')) });
  try {
    process.chdir(other);
    const instance = await storage.open({ id: 'n1' });
    await instance.close();
    expect([await readdir(folder), await readdir(other)]).toEqual([['n1'], []]);
  } finally {
    process.chdir(before);
  }
});
