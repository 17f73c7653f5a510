import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { storageConformance } from '../../src/storage/conformance.ts';
import { fileStorage, memoryStorage } from '../../src/storage/index.ts';

storageConformance({ describe, it }, 'memory', async () => {
  const storage = memoryStorage();
  return { storage: () => storage, dispose: async () => {} };
});

const shardsOf = { none: 1, gzip: 3, zstd: 2 } as const;

for (const backend of ['files', 'level'] as const) {
  for (const codec of ['none', 'gzip', 'zstd'] as const) {
    const shards = shardsOf[codec];
    storageConformance({ describe, it }, `${backend}, ${codec}, ${shards} shards`, async () => {
      const directory = await mkdtemp(join(tmpdir(), 'kontiki-conformance-'));
      return {
        storage: () => fileStorage({ directory, backend, codec, shards }),
        dispose: () => rm(directory, { recursive: true, force: true }),
      };
    });
  }
}
