import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { formatPage } from '../../../lab/report/page/page.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { itInBrowser } from '../../browser/browser.ts';
import { recordedRun } from '../report/page/recorded-run.ts';

// The bug: a leader asks nobody before it takes an entry for committed.
vi.mock('../../../src/raft/log/commitment.ts', async (original) => {
  const real = await original<typeof import('../../../src/raft/log/commitment.ts')>();
  return { ...real, quorumCommitIndex: ({ log }: RaftState) => log.lastIndex };
});

itInBrowser(
  'a planted bug is drawn: the moment, the sentence, and the logs that lack the entry',
  async (open) => {
    const drawn = await recordedRun('duration: 3s\n');
    const { violation } = drawn.result;
    expect(violation?.checker).toBe('commit-quorum');
    const entry = /entry (\d+)/.exec(violation?.message ?? '')?.[1] ?? '';
    const folder = mkdtempSync(join(tmpdir(), 'kontiki-violation-'));
    try {
      const file = join(folder, 'run.html');
      writeFileSync(file, formatPage([drawn.result], drawn));
      const page = await open(file);
      await page.getByText(violation?.message ?? '').waitFor();
      const logs = page.getByRole('table', { name: /^The logs around that entry/ });
      expect(await logs.getByRole('columnheader').allTextContents()).toContain(entry);
      expect(await logs.getByRole('row').allTextContents()).toHaveLength(4);
      await page.getByRole('button', { name: 'the violation' }).click();
      await page.getByRole('heading', { name: /^At / }).waitFor();
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
);
