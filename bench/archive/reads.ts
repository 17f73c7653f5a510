// Measures the commands that read an archive, for some rows and entries and for ten times as many.
import { join } from 'node:path';
import { start } from 'kontiki/service';
import { newSecret } from '../../src/transport/tcp/tls/secret.ts';
import { beginStep } from '../support/progress.ts';
import { inScratchDirectory } from '../support/scratch-directory.ts';
import { row } from '../support/table.ts';
import { CommandLine, type Ran } from './command-line.ts';
import { MODULE, machine, orderOf } from './machine.ts';

const CALLERS = 512;
const ROWS_PER_FILL = 2000;
/** A standalone member would warn that it is one. */
const QUIET = { info(): void {}, warn(): void {}, error: console.error };

export async function benchArchiveReads(scratch: string, count: number): Promise<void> {
  const [small, large] = [await measure(scratch, count / 10), await measure(scratch, count)];
  console.log(
    `\nThe commands on an archive of ${count} rows and as many entries, and the ratio to a tenth of that`,
  );
  row('', 'seconds', 'processor', 'ratio', 'peak MiB', 'ratio');
  for (const [name, { seconds, processorSeconds, peakMiB }] of large) {
    const other = small.get(name) as Ran;
    const figures = [
      seconds,
      processorSeconds,
      processorSeconds / other.processorSeconds,
      peakMiB,
      peakMiB / other.peakMiB,
    ];
    row(name, ...figures.map((figure) => figure.toFixed(1)));
  }
}

function measure(scratch: string, count: number): Promise<Map<string, Ran>> {
  return inScratchDirectory({ scratch, name: 'archive-reads', bytesFree: 4e9 }, async (directory) => {
    beginStep(`writing ${count} rows and entries`);
    const [secret, folder] = [newSecret(), join(directory, 'archive')];
    await using service = await start({
      directory: join(directory, 'member'),
      module: MODULE,
      secret,
      logger: QUIET,
    });
    const api = machine.bind(service.machine());
    for (const [name, rows] of [
      ['orders', count],
      ['drafts', count / 10],
    ] as const)
      for (let from = 0; from < rows; from += ROWS_PER_FILL)
        await api.fill([name, from, Math.min(rows, from + ROWS_PER_FILL)]);
    const kontiki = new CommandLine(`${service.id}=${service.address}`, secret);
    const stop = await kontiki.archive(folder);
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < count) await api.save(orderOf(next++, 1));
    };
    await Promise.all(Array.from({ length: CALLERS }, write));
    await api.dropDrafts();
    await stop();

    const results = new Map<string, Ran>();
    const run = async (name: string, ...args: string[]): Promise<string> => {
      beginStep(name);
      results.set(name, await kontiki.run(...args));
      return results.get(name)?.out ?? '';
    };
    await run('verify', 'verify', folder);
    await run('restore', 'restore', folder, '--out', join(directory, 'restored'), '--no-wait-for-leases');
    await run('rows, one', 'rows', 'orders', '7', '--backup', folder);
    await run('rows, all', 'rows', 'orders', '--backup', folder);
    await run('history, one row', 'history', 'orders', '7', '--backup', folder);
    const index =
      /^(\d+) .* dropDrafts/m.exec(await run('history, all', 'history', '--backup', folder))?.[1] ?? '';
    const { phrase } = JSON.parse(await run('undo, preview', 'undo', index, '--backup', folder, '--json'));
    await run('undo of a tenth', 'undo', index, '--backup', folder, '--confirm', phrase);
    console.log(`The undo has brought back ${await api.drafts()} of ${count / 10} rows.`);
    return results;
  });
}
