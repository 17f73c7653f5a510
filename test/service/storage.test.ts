import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { started } from './support.ts';

it('the storage of a service compresses its log, and keeps its number of shards', async () => {
  const [directory, value] = [temporaryFolder(), 'compressible '.repeat(1000)];
  const first = await started({ directory, storage: { codec: 'gzip', shards: 2 } });
  await first.kv.put('key', value);
  await first.close();
  const paths = readdirSync(directory, { recursive: true }).map((name) => join(directory, String(name)));
  expect(paths.filter((path) => statSync(path).isFile() && readFileSync(path).includes(value))).toEqual([]);

  await expect(started({ directory })).rejects.toThrow('was created with backend files and 2 shards');
  const second = await started({ directory, storage: { shards: 2 } });
  expect((await second.kv.get('key'))?.value).toBe(value);
});

it('a directory that was opened under a wrong id says when it may be emptied, and then works', async () => {
  const options = { directory: temporaryFolder(), allowStandalone: true };
  await (await started({ ...options, id: 'n2' })).close();
  await expect(started({ ...options, id: 'n3' })).rejects.toThrow(
    /belongs to replica n2, not to n3.*safe to empty the directory once the real n2 is ready.*Otherwise keep it/,
  );
  rmSync(join(options.directory, 'raft'), { recursive: true });
  await (await started({ ...options, id: 'n3' })).kv.put('key', 1);
});
