import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withPublishedText } from '../support/published-text.ts';
import { drawChart } from './chart.ts';
import type { Results } from './results.ts';
import { formatTables, headlineRows } from './tables.ts';

const CHART = 'docs/images/benchmarks.svg';

/**
 * Writes the results into the documentation of the checkout at `root`, and returns the paths that it wrote.
 *
 * @throws Error if a page lacks its markers or rows. Nothing is written then.
 */
export async function publish(results: Results, root: string): Promise<string[]> {
  const read = (page: string): Promise<string> => readFile(join(root, page), 'utf8');
  const files = new Map([
    ['README.md', headlineRows(results).reduce(withRow, await read('README.md'))],
    ['bench/README.md', withPublishedText(await read('bench/README.md'), 'peers', formatTables(results))],
    [CHART, drawChart(results)],
    ['bench/peers.json', `${JSON.stringify(results, null, 2)}\n`],
  ]);
  for (const [path, content] of files) await writeFile(join(root, path), content);
  return [...files.keys()];
}

/** Replaces the row that has the same first cell. Markers would end the table, whose other rows come from other benchmarks. */
function withRow(page: string, cells: readonly string[]): string {
  const lines = page.split('\n');
  const at = lines.findIndex((line) => line.startsWith(`| ${cells[0]} |`));
  if (at === -1) throw new Error(`README.md must contain a row for "${cells[0]}"`);
  return lines.with(at, `| ${cells.join(' | ')} |`).join('\n');
}
