import { printable } from '../../../../src/platform/printable.ts';
import { padded, table, widthOf } from '../../../../src/tooling/table.ts';
import type { RunResult } from '../../../worlds/world/results/run-result.ts';
import { type Remark, remarksOf } from '../omissions.ts';
import { rerunCommand, settingsOf } from '../replay.ts';
import type { Style } from '../style.ts';
import { remarkRows } from '../terminal.ts';
import { type Column, type ComparedRuns, columnsOf, footnotesOf, groupsOf } from './figures.ts';

const GROUP_GAP = '    ';

/** Formats a table with one row for each scenario or variant. Ends with a newline. */
export function formatComparison(rows: readonly ComparedRuns[], style: Style): string {
  const columns = columnsOf(rows);
  const blocks = groupsOf(columns).map((group) => linesOfGroup(group, style));
  const [groups = '', headings = '', ...body] = (blocks[0] ?? []).map((_, line) =>
    blocks
      .map((block) => block[line])
      .join(GROUP_GAP)
      .trimEnd(),
  );
  return [style.faint(groups), style.faint(headings), ...body, ...footnotesOf(rows), ''].join('\n');
}

/**
 * Formats what the table of several variants leaves out: the first run of each that did not pass, and the remarks on its
 * runs. A remark on all variants with certain settings appears once, under those settings.
 */
export function formatVariantRemarks(rows: readonly ComparedRuns[], style: Style): string {
  const firsts = rows.flatMap(({ results }) => results.slice(0, 1));
  const hasSeveralFiles = firsts.some(({ file }) => file !== firsts[0]?.file);
  const traits = firsts.map((run) => [...(hasSeveralFiles ? [printable(run.file)] : []), ...settingsOf(run)]);
  const distinct = traits.map((ofRow) =>
    ofRow.filter((one) => !traits.every((other) => other.includes(one))),
  );
  const remarks = rows.map(({ results }): Remark[] => [
    ...failureRemarks(results),
    ...remarksOf(results),
    ['files kept in', results.flatMap(({ kept }) => kept ?? [])],
  ]);
  const titleOf = (at: number, label: string, line: string): string => {
    const having = distinct.filter((_, row) =>
      remarks[row]?.some((one) => one[0] === label && one[1].includes(line)),
    );
    const shared = (distinct[at] ?? []).filter((one) => having.every((ofRow) => ofRow.includes(one)));
    const matching = distinct.filter((ofRow) => shared.every((one) => ofRow.includes(one)));
    return (matching.length === having.length ? shared : (distinct[at] ?? [])).join(' ') || 'All variants';
  };
  const sections = new Map<string, Map<string, Set<string>>>();
  for (const [at, ofRow] of remarks.entries())
    for (const [label, line] of ofRow.flatMap(([label, lines]) =>
      lines.map((one) => [label, one] as const),
    )) {
      const title = titleOf(at, label, line);
      const section = sections.get(title) ?? new Map<string, Set<string>>();
      sections.set(title, section.set(label, (section.get(label) ?? new Set<string>()).add(line)));
    }
  return [...sections]
    .flatMap(([title, section]) => [
      '',
      style.strong(title),
      ...remarkRows(
        [...section].map(([label, lines]) => [label, [...lines]]),
        style,
      ),
    ])
    .map((line) => `${line}\n`)
    .join('');
}

function failureRemarks(results: readonly RunResult[]): Remark[] {
  return (['violated', 'undecided'] as const).flatMap((verdict): Remark[] => {
    const run = results.find((one) => one.verdict === verdict);
    return run === undefined
      ? []
      : [
          [verdict, [run.violation?.message ?? '']],
          ['replay', [rerunCommand(run)]],
        ];
  });
}

/** Returns lines of equal width: the group's heading, the columns' headings, and the rows. */
function linesOfGroup(columns: readonly Column[], style: Style): string[] {
  const cellOf = ({ cells, marks }: Column, row: number): string => {
    const [text = '', mark] = [cells[row], marks?.[row]];
    return mark === 'best' ? style.good(text) : mark === 'bad' ? style.bad(text) : text;
  };
  const lines = table(
    [
      columns.map(({ heading }) => heading),
      ...(columns[0]?.cells ?? []).map((_, row) => columns.map((column) => cellOf(column, row))),
    ],
    { rightAligned: columns.flatMap(({ isText }, at) => (isText ? [] : at)) },
  );
  const group = columns[0]?.group ?? '';
  const width = Math.max(...lines.map(widthOf));
  // A group's heading that is wider than its columns moves them to the right.
  const indent = ' '.repeat(Math.max(0, group.length - width));
  return [group.padStart(width), ...lines.map((line) => indent + padded(line, width))];
}
