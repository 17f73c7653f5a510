import type { KvResult, Operation } from '../../../lab/worlds/workload/history.ts';
import { History } from '../../../lab/worlds/workload/history.ts';

/**
 * Parses a history from a text diagram with one operation per line:
 *
 *     c0 |---|        write 1
 *     c1     |----|   read 1
 *     c2   |---?      write 2      outcome unknown
 *     c2   |---x      write 2      failed
 *     c3   |--        cas 1 2      still running
 *
 * Columns represent time. `cas E V` is a compare-and-set that swapped, and `cas E V no` is one that did not.
 * The value `-` means null. The key is `k` unless the line ends with `on KEY`.
 */
export function parseHistory(diagram: string): Operation[] {
  const lines = diagram.split('\n').filter((line) => line.trim() !== '');
  const rows = lines.map((line) => {
    const match = /^\s*c(\d+)(\s+)(\|-*[|?x]?)\s+(.*?)(?:\s+on (\w+))?\s*$/.exec(line);
    if (!match) throw new Error(`cannot parse ${JSON.stringify(line)}`);
    const [, client = '', gap = '', bar = '', what = '', key = 'k'] = match;
    const start = line.indexOf('|');
    return { client: Number(client), start, gap, bar, what, key };
  });
  const history = new History();
  const operations = new Map<(typeof rows)[number], Operation>();
  const last = Math.max(...rows.map(({ start, bar }) => start + bar.length));
  for (let column = 0; column <= last; column += 1) {
    for (const row of rows) {
      // Record calls before returns, so that an operation that starts in the column where another ends
      // overlaps it.
      if (row.start === column) {
        operations.set(row, history.call(row.client, parseOperation(row).call, column));
      }
    }
    for (const row of rows) {
      const operation = operations.get(row);
      if (!operation || row.start + row.bar.length - 1 !== column) continue;
      const end = row.bar.length > 1 ? row.bar.at(-1) : '-';
      if (end === '|') history.ok(operation, parseOperation(row).result, column);
      else if (end === '?') history.unknown(operation, 'timed out', column);
      else if (end === 'x') history.failed(operation, 'NotLeader', column);
    }
  }
  return [...history.operations];
}

/** Parses the operation text at the end of a diagram line, such as `cas 1 2`. */
export function parseOperation({ what, key }: { what: string; key: string }): {
  call: Operation['call'];
  result: KvResult;
} {
  const [kind = '', first = '', second = '', no] = what.split(/\s+/);
  const value = (text: string): number | null => (text === '-' ? null : Number(text));
  switch (kind) {
    case 'read':
      return { call: { kind, key }, result: { kind, value: value(first) } };
    case 'write':
      return { call: { kind, key, value: Number(first) }, result: { kind } };
    case 'cas':
      return {
        call: { kind, key, expected: value(first), value: Number(second) },
        result: { kind, swapped: no !== 'no' },
      };
    default:
      throw new Error(`unknown operation ${kind}`);
  }
}
