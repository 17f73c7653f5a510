import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openStorage } from '../../../src/node/repair/lost-storage.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';

// Earlier releases stored no watermark before the first entry.
test.each(['with', 'without'])(
  'a replica that has only voted is quarantined if both copies of its vote are damaged, %s a watermark',
  async (mark) => {
    const directory = temporaryFolder();
    const storage = fileStorage({ directory });
    const before = await storage.open({ id: 'n1' });
    const log = await before.openLog('default');
    const writeId = { boot: before.identity.boot, sequence: 1 };
    await log.write({
      writeId,
      hardState: { term: 2, votedFor: { id: 'n2', incarnation: 'a' } },
      entries: [],
    });
    await before.close();
    if (mark === 'without') await rm(join(directory, 'mark'));
    for (const name of ['hard-state-1', 'hard-state-2']) {
      const bytes = await readFile(join(directory, name));
      await writeFile(
        join(directory, name),
        bytes.map((byte) => byte ^ 0xff),
      );
    }

    const settings = { id: 'n1', bootstrap: null, join: [{ id: 'n2', address: 'n2' }] };
    const after = await openStorage(storage, { id: 'n1' }, settings);
    onTestFinished(() => after.close());

    expect(after.identity.putAside?.why).toMatch(/both copies of the hard state are damaged/);
    expect(after.identity.incarnation).not.toBe(before.identity.incarnation);
    expect((await after.openLog('default')).recovered.hardState.term).toBe(0);
  },
);
