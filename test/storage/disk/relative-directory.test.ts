import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { fileStorage } from '../../../src/storage/index.ts';

it('`fileStorage` resolves a relative directory immediately, so a later `chdir` does not move it', async () => {
  const [folder, other] = [
    await mkdtemp(join(tmpdir(), 'kontiki-at-')),
    await mkdtemp(join(tmpdir(), 'kontiki-at-')),
  ];
  const before = process.cwd();
  const storage = fileStorage({ directory: relative(before, join(folder, 'n1')) });
  try {
    process.chdir(other);
    const instance = await storage.open({ id: 'n1' });
    await instance.close();
    expect([await readdir(folder), await readdir(other)]).toEqual([['n1'], []]);
  } finally {
    process.chdir(before);
    await Promise.all([folder, other].map((one) => rm(one, { recursive: true })));
  }
});
