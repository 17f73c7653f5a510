import type { Correction, Preview } from '../../../src/definition/protocol/admin.ts';
import { table } from '../../../src/tooling/table.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { Output } from '../cluster/output.ts';
import type { ClusterRows } from './cluster-rows.ts';
import { noSuchRow } from './print-rows.ts';
import { valueIn } from './row-item.ts';
import { formatKey, formatValue, hasFields, tagged } from './row-text.ts';

export interface RequestedCorrection {
  readonly correction: Correction;
  /** The new row as an item. */
  readonly row: Uint8Array | undefined;
  readonly confirm: string | undefined;
}

/** A side is absent if the key has no row there. The value of a cell can be undefined. */
interface Sides {
  readonly before?: unknown;
  readonly after?: unknown;
}

const DONE = { add: 'Added', replace: 'Replaced', delete: 'Deleted' } as const;
const OTHER_KEY =
  'No row has this key yet. If you have edited the key, the old row stays until you delete it.';
const KEEPS_CHANGING =
  'If the application keeps changing this row, as it does a counter or a sum, every phrase will be out of date. ' +
  'Pause those writes, or make the change with a command of your own.';

/** Shows a correction, and makes it if its phrase was given. The phrase fits only this row, before and after. */
export async function correctRow(
  rows: ClusterRows,
  requested: RequestedCorrection,
  output: Output,
): Promise<ExitCode> {
  const { correction, row, confirm } = requested;
  const { action, table } = correction;
  const preview = await rows.preview(correction, row);
  const { isChange, fingerprint } = preview;
  const key = preview.kind === 'table' ? preview.key : undefined;
  if (action === 'delete' && !isChange && key !== undefined) throw noSuchRow(table, key);

  const sides: Sides = {
    ...(preview.before && { before: valueIn(preview.before) }),
    ...(row && { after: valueIn(row) }),
  };
  const verb = verbOf(correction, preview);
  const phrase = isChange ? `${verb}-${fingerprint.slice(0, 10)}` : null;
  const subject = key === undefined ? `the value of ${table}` : `the row ${formatKey(key)} of ${table}`;
  const end = (isChanged: boolean, ...lines: string[]): void =>
    output.result(tagged({ table, key: key ?? null, ...sides, phrase, isChanged }), lines);
  if (phrase === null) {
    end(false, `Nothing was changed, because ${subject} is already ${row ? 'as given' : 'unset'}.`);
    return exitCode.ok;
  }
  if (!output.isJson)
    output.result(null, [
      `This will ${verb} ${subject}.`,
      ...describe(sides),
      ...(verb === 'add' ? [OTHER_KEY] : []),
    ]);
  if (confirm !== phrase) {
    end(false, ...askToConfirm(phrase, confirm));
    return exitCode.refused;
  }
  await rows.correct({ action, table, key, fingerprint }, row).catch(throwWithRemedy);
  end(true, `${DONE[verb]} ${subject}.`);
  return exitCode.ok;
}

function throwWithRemedy(error: unknown): never {
  if (error instanceof CommandFailed && error.reason === 'row-changed')
    error.message += `. ${KEEPS_CHANGING}`;
  throw error;
}

function verbOf({ action }: Correction, { kind, before }: Preview): keyof typeof DONE {
  if (action === 'delete') return action;
  return kind === 'table' && before === null ? 'add' : 'replace';
}

/** The list of fields exposes a partial row, and a field that the application has written since the row was printed. */
function describe(sides: Sides): string[] {
  const lines = table(
    Object.entries(sides).map(([side, value]) => ['', side, formatValue(value)]),
    { widthsMin: [0, 6] },
  );
  const { before, after } = sides;
  if (!hasFields(before) || !hasFields(after)) return lines;
  const fields = Object.keys({ ...before, ...after }).flatMap((name) => {
    if (!Object.hasOwn(after, name)) return `${name} (removed)`;
    if (!Object.hasOwn(before, name)) return `${name} (added)`;
    const types = [before[name], after[name]].map(typeOf);
    if (types[0] !== types[1]) return `${name} (${types.join(' to ')})`;
    return formatValue(before[name]) === formatValue(after[name]) ? [] : name;
  });
  return [...lines, `  changes ${fields.join(', ') || 'only the order of the fields'}`];
}

/** No schema checks a correction, so the operator must notice a date or a number that has become text. */
function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function askToConfirm(phrase: string, given: string | undefined): string[] {
  return [
    '',
    ...(given === undefined
      ? []
      : [
          `--confirm ${given} does not match. The stored row or your input may have changed.`,
          KEEPS_CHANGING,
        ]),
    'Nothing was changed. To accept this and continue, run the same command again with',
    `  --confirm ${phrase}`,
  ];
}
