import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { drawChart } from './chart.ts';
import type { Results } from './results.ts';
import { formatHeadline, formatTables } from './tables.ts';

const START = '<!-- `npm run bench -- peers --publish` writes the text from here -->';
const END = '<!-- to here -->';
const CHART = 'docs/images/benchmarks.svg';

/**
 * Writes the results into the documentation of the checkout at `root`, and returns the paths that it wrote.
 *
 * @throws Error if a page lacks the markers. Nothing is written then.
 */
export async function publish(results: Results, root: string): Promise<string[]> {
  const pageWith = async (page: string, text: string): Promise<[string, string]> => {
    const old = await readFile(join(root, page), 'utf8');
    const [start, end] = [old.indexOf(START), old.indexOf(END)];
    if (start === -1 || end < start) throw new Error(`${page} must contain ${START} and then ${END}`);
    return [page, `${old.slice(0, start)}${START}\n\n${text}\n\n${old.slice(end)}`];
  };
  const image = `[![Bar charts of the throughput, latency and failover time of Kontiki and other systems](${CHART})](bench/README.md#comparison-with-other-systems)`;
  const files = new Map([
    await pageWith('README.md', `${image}\n\n${formatHeadline(results)}`),
    await pageWith('bench/README.md', formatTables(results)),
    [CHART, drawChart(results)],
    ['bench/peers.json', `${JSON.stringify(results, null, 2)}\n`],
  ]);
  for (const [path, content] of files) await writeFile(join(root, path), content);
  return [...files.keys()];
}
