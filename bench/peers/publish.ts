import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { drawChart } from './chart.ts';
import type { Results } from './results.ts';
import { formatTables, headlineRows } from './tables.ts';

const START = '<!-- `npm run bench -- peers --publish` writes the text from here -->';
const END = '<!-- to here -->';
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
    ['bench/README.md', withTables(await read('bench/README.md'), formatTables(results))],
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

function withTables(page: string, tables: string): string {
  const [start, end] = [page.indexOf(START), page.indexOf(END)];
  if (start === -1 || end < start) throw new Error(`bench/README.md must contain ${START} and then ${END}`);
  return `${page.slice(0, start)}${START}\n\n${tables}\n\n${page.slice(end)}`;
}
