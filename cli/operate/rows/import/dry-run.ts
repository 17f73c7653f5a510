import { formatCount, formatCounted } from '../../../../src/tooling/quantities.ts';
import { table as tableOf } from '../../../../src/tooling/table.ts';
import { type ExitCode, exitCode } from '../../../exit-code.ts';
import type { ClusterContext } from '../../cluster/cluster-command.ts';
import type { ClusterRows } from '../cluster-rows.ts';
import { batchesIn, bytesOf, describeProgress } from './batches.ts';
import { checkTable, type RequestedImport } from './import-rows.ts';
import { RowCheck } from './row-check.ts';
import { describeWarnings, RowSurvey } from './row-survey.ts';

/** `kontiki rows import --dry-run`: compares all rows of an input with their table. It makes only calls that read. */
export async function tryImport(
  cluster: ClusterRows,
  { table, input, force }: RequestedImport,
  { output, signal }: ClusterContext,
): Promise<ExitCode> {
  checkTable(table, await cluster.list());
  const check = await RowCheck.open(cluster, table);
  const survey = new RowSurvey(check.stored);
  let isMistyped = false;
  for await (const rows of batchesIn(input, signal)) {
    survey.add(rows, await cluster.check(table, bytesOf(rows)));
    // As in an import, this extends the sample until a row has a type that the table lacks.
    if (!isMistyped) isMistyped = (await check.firstMistyped(rows)) !== null;
    output.progress(() => `checked ${describeProgress(survey.types.rows, input)}`);
  }
  const { types, stored, refused, firstRefusal, warnings } = survey;
  const [fields, indexes] = [fieldsOf(survey), [...survey.indexes.values()]];
  const parts = [
    [`${input.name} has ${formatCounted(types.rows, 'row')}. ${describeSample(table, stored.rows)}`],
    describeFields(survey),
    describeIndexes(survey),
    force ? [] : describeWarnings(warnings),
    describeRefusals(survey),
    ['Nothing was written. A dry run does not check the uniqueness of keys, memory or commandBytesMax.'],
  ];
  output.result(
    { table, rows: types.rows, sampled: stored.rows, fields, indexes, warnings, refused, firstRefusal },
    parts.flatMap((lines, at) => (at === 0 || lines.length === 0 ? lines : ['', ...lines])),
  );
  return refused === 0 && (force || warnings.length === 0) ? exitCode.ok : exitCode.refused;
}

function describeSample(table: string, rows: number): string {
  return rows === 0
    ? `The table ${table} is empty, so compare the types with those that your handlers store.`
    : `The stored types come from ${formatCounted(rows, 'row')} of ${table}.`;
}

function fieldsOf({ types, stored }: RowSurvey): { name: string; types: string[]; stored: string[] }[] {
  const names = new Set([...types.fields, ...stored.fields]);
  return [...names].map((name) => ({ name, types: types.typesOf(name), stored: stored.typesOf(name) }));
}

function describeFields(survey: RowSurvey): string[] {
  const listed = (types: readonly string[]): string => types.join(', ') || '-';
  const rows = fieldsOf(survey).map(({ name, types, stored }) => [name, listed(types), listed(stored)]);
  if (rows.length === 0) return [];
  const isPartial = survey.types.isPartial || survey.stored.isPartial;
  return [
    ...tableOf([['FIELD', 'IN THE FILE', 'STORED'], ...rows]),
    ...(isPartial ? ['The rows have further fields, which were not compared.'] : []),
  ];
}

function describeIndexes({ indexes }: RowSurvey): string[] {
  const rows = [...indexes.values()].map((one) => [
    one.name,
    formatCount(one.leftOut),
    formatCount(one.invalid),
  ]);
  return rows.length === 0 ? [] : tableOf([['INDEX', 'ROWS LEFT OUT', 'WITH AN INVALID KEY'], ...rows]);
}

function describeRefusals({ refused, firstRefusal }: RowSurvey): string[] {
  if (firstRefusal === null) return [];
  const { line, message } = firstRefusal;
  return [
    `The table cannot take ${formatCounted(refused, 'row')}. The first is in line ${line}: ${message}.`,
  ];
}
