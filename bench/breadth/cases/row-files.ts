// The import, export, backup and restart of a definition's table.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Service } from 'kontiki/service';
import { machine } from '../application.ts';
import { programBaseline } from '../baselines.ts';
import { COMMAND_LINE, endpointFlags, START, startStandalone } from '../interfaces.ts';
import { amount, type Case, compareSlow, type Row, settings } from '../measure.ts';
import { type Order, order, range, SCHEMA } from '../orders.ts';
import { kontiki } from '../programs.ts';

const FIELDS = Object.keys(order(0)).map((name) => `line->>'${name}'`);
const IMPORT_INTO_SQLITE = [
  SCHEMA,
  'CREATE TEMP TABLE lines (line)',
  '.mode ascii',
  '.separator "\\037" "\\n"',
  '.import rows.jsonl lines',
  `INSERT INTO orders SELECT ${FIELDS} FROM lines`,
];

const remove = (path: string) => (): void => rmSync(path, { recursive: true, force: true });

export async function* timeCase(): Case {
  yield* timeSize(1000);
  yield* timeSize(settings.isShort ? 5000 : 200_000);
}

async function* timeSize(size: number): Case {
  const rowOf = (operation: string, baseline: string, via = COMMAND_LINE): Row => ({
    operation,
    via,
    baseline,
    input: amount(size, 'rows'),
  });
  writeRows(size);
  let service: Service = await startStandalone('data');
  const command = (...words: string[]): Promise<void> => kontiki(...words, ...endpointFlags(service));
  const emptyMember = async (): Promise<void> => {
    await service.close();
    remove('data')();
    service = await startStandalone('data');
  };

  yield* compareSlow(
    rowOf('`rows import`', 'sqlite3'),
    { isOnce: true, prepare: emptyMember, run: () => command('rows', 'import', 'orders', 'rows.jsonl') },
    programBaseline('sqlite3', ['plain.db', ...IMPORT_INTO_SQLITE], remove('plain.db')),
  );
  yield* compareSlow(
    rowOf('Export with `rows`', 'sqlite3'),
    { run: () => command('rows', 'orders') },
    programBaseline('sqlite3', ['plain.db', '.mode json', 'SELECT * FROM orders']),
  );
  yield* compareSlow(
    rowOf('`backup`', 'sqlite3'),
    {
      isOnce: true,
      // After a write, the backup needs a new snapshot.
      prepare: () => machine.bind(service.machine()).save({ id: 0, version: performance.now(), body: '' }),
      run: (call) => command('backup', `${call}.backup`, '--service'),
    },
    programBaseline('sqlite3', ['plain.db', '.backup copy.db'], remove('copy.db')),
  );
  yield* compareSlow(
    rowOf('Restart from a snapshot', '`JSON.parse`', START),
    {
      isOnce: true,
      prepare: () => service.close(),
      async run() {
        service = await startStandalone('data');
        if ((await machine.bind(service.machine()).size()) !== size) throw new Error('rows are missing');
      },
    },
    { run: () => new Map(JSON.parse(readFileSync('rows.json', 'utf8')).map((row: Order) => [row.id, row])) },
  );
  await service.close();
}

function writeRows(size: number): void {
  const lines = range(size)
    .map(order)
    .map((row) => JSON.stringify({ ...row, createdAt: { $date: row.createdAt } }));
  writeFileSync('rows.jsonl', `${lines.join('\n')}\n`);
  writeFileSync('rows.json', `[${lines}]`);
}
