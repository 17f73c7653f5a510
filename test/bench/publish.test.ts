import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { publish } from '../../bench/peers/publish.ts';
import { CALLERS, type Results } from '../../bench/peers/results.ts';
import { temporaryFolder } from '../support/folders.ts';

/** Returns the results of a run in which no other system was installed. */
function resultsWith(perSecond: number): Results {
  const medians = { perSecond, perSecondMin: 1, perSecondMax: 1e6, p50Ms: 1, p99Ms: 2 };
  const loads = {
    closed: Object.fromEntries(CALLERS.map((callers) => [callers, medians])),
    open: { 1000: medians },
  };
  const spread = { median: 47, min: 40, max: 60 };
  return {
    date: '2026-01-01',
    release: '1.2.3',
    commit: 'abcdef01',
    machine: '2 cores (some processor), Linux, Node 20.19.0',
    stealPercent: null,
    plan: { rounds: 3, warmSeconds: 15, closedSeconds: 1, openSeconds: 1, kills: 3 },
    systems: [
      { id: 'kontiki', name: 'Kontiki', ...loads },
      {
        id: 'kontiki-client',
        name: 'Client',
        ...loads,
        outages: { failoverMs: spread, firstWriteMs: spread },
      },
    ],
  };
}

/** Copies the repository's two pages into a temporary directory. */
function copyPages(): { root: string; read: (path: string) => string } {
  const root = temporaryFolder();
  for (const folder of ['bench', 'docs/images']) mkdirSync(join(root, folder), { recursive: true });
  for (const page of ['README.md', 'bench/README.md'])
    copyFileSync(new URL(`../../${page}`, import.meta.url), join(root, page));
  return { root, read: (path) => readFileSync(join(root, path), 'utf8') };
}

it('publishing replaces all earlier figures, and leaves the text outside its markers and rows unchanged', async () => {
  const { root, read } = copyPages();
  const prose = (): string[] =>
    ['README.md', 'bench/README.md'].map((page) =>
      read(page)
        .replace(/peers --publish` writes the text from here -->.*?<!-- to here/s, '')
        .replace(/^\|.*#comparison-with-other-systems\) \|$/gm, ''),
    );
  const before = prose();
  await publish(resultsWith(987_000), root);
  const paths = await publish(resultsWith(654_000), root);
  expect(paths).toHaveLength(4);
  for (const path of paths) {
    expect(read(path)).toMatch(/654,?000/);
    expect(read(path)).not.toMatch(/987,?000|NaN/);
  }
  expect(prose()).toEqual(before);
});

it('publishing writes nothing if a page has lost its markers', async () => {
  const { root, read } = copyPages();
  const before = read('README.md');
  writeFileSync(join(root, 'bench/README.md'), '# Benchmarks\n');
  await expect(publish(resultsWith(1), root)).rejects.toThrow('bench/README.md must contain');
  expect(read('README.md')).toBe(before);
});
