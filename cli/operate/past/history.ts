import { entryName } from '../../../src/definition/protocol/writes-entry.ts';
import { rangeOf } from '../../../src/definition/replica/admin/selection.ts';
import { dateText } from '../../../src/service/archive/ranges.ts';
import type { MissingEntries } from '../../../src/service/archive/rows/effects.ts';
import {
  type HistoryEntry,
  type HistoryRequest,
  historyOf,
  type TableCounts,
} from '../../../src/service/archive/rows/history.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, interruptible } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { reportFailure } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { Output, printableJson } from '../cluster/output.ts';
import { quotingHint } from '../rows/print-rows.ts';
import { parseKey, tagged } from '../rows/row-text.ts';
import type { history } from './commands.ts';
import { dateOption } from './dates.ts';
import { asInput, openArchive } from './open-backup.ts';
import { describeSides, sidesOf } from './row-changes.ts';

type Arguments = ArgumentsOf<typeof history>;

/** `kontiki history`: lists the entries in an archive that have changed some rows. */
export function historyCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const output = new Output(env, args.json === true);
  return interruptible(env, async (signal) => {
    try {
      const request = requestOf(args);
      const past = await openArchive(args.backup, args.clusterId, { output, signal });
      let count = 0;
      for await (const found of historyOf(past, request)) {
        count += 'why' in found ? 0 : found.length;
        print(found, output);
        await env.drained?.(signal);
      }
      if (count === 0) output.note(describeNothing(args));
      return exitCode.ok;
    } catch (error) {
      return reportFailure(asInput(error), 'history', undefined, { output, signal });
    } finally {
      output.clearProgress();
    }
  });
}

function print(found: readonly HistoryEntry[] | MissingEntries, output: Output): void {
  if ('why' in found) output.record({ gap: jsonOfGap(found) }, [describeGap(found)]);
  else if (found.length > 0)
    output.lines(
      output.isJson ? found.map((one) => printableJson(jsonOfEntry(one), 0)) : found.flatMap(linesOf),
    );
}

function requestOf({ words, ...args }: Arguments): HistoryRequest {
  const [table, key] = words;
  const problems =
    words.length > 2
      ? [`found too many arguments. A key with several parts is one argument, such as '["oslo",7]'`]
      : [];
  const now = Date.now();
  const [since, until] = (['since', 'until'] as const).map((name) =>
    dateOption(`--${name}`, args[name], now, problems),
  );
  if (Number(since) > Number(until)) problems.push('--since: expected a date before that of --until');
  if (problems.length > 0) throw new InvalidInput(...problems);
  if (table === undefined || key === undefined) return { table, since, until };
  return { table, key: rangeOf({ table, key: parseKey(key, 'the key') }, 'table').from, since, until };
}

/** The plain form of an entry, which the console shows too. */
export function jsonOfEntry({ index, date, handler, caller, user, tables, change }: HistoryEntry): object {
  const rows = change === undefined ? { tables } : (tagged(sidesOf(change)) as object);
  return { index, date: dateText(date), handler, caller, user, ...rows };
}

function linesOf({ index, date, handler, caller, user, tables, change }: HistoryEntry): string[] {
  const name = entryName(handler, { ...(caller !== null && { caller }), ...(user !== null && { user }) });
  const head = `${index}  ${dateText(date)}  ${name}`;
  if (change === undefined) return [`${head}  ${tables.map(describeCounts).join('; ')}`];
  return [head, ...describeSides(sidesOf(change)).map((line) => `    ${line}`)];
}

function describeCounts({ table, cleared, written, deleted }: TableCounts): string {
  const parts = [
    cleared ? 'all rows deleted' : [],
    written > 0 ? `${formatCount(written)} written` : [],
    deleted > 0 ? `${formatCount(deleted)} deleted` : [],
  ];
  return `${table}: ${parts.flat().join(', ')}`;
}

export function jsonOfGap({ from, to, why }: MissingEntries): object {
  return { from: from && dateText(from), to: to && dateText(to), why };
}

export function describeGap({ from, to, why }: MissingEntries): string {
  const dates = [from && ` after ${dateText(from)}`, to && ` before ${dateText(to)}`].filter(Boolean);
  return `Entries are missing${dates.join(' and')}: ${why}.`;
}

function describeNothing({ words: [table, key], since, until }: Arguments): string {
  const rows = [table ?? 'a row', key ?? []].flat().join(' ');
  const hint = key === undefined ? '' : quotingHint(parseKey(key, 'the key'));
  return `No entry in the archive has changed ${rows}${(since ?? until) ? ' in that period' : ''}.${hint}`;
}
