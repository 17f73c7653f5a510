import { InvalidInput } from '../../cluster/failures.ts';
import { refuseUnfinished } from '../exact-json.ts';
import { itemFrom } from '../row-item.ts';
import { hasFields, parseValue } from '../row-text.ts';
import { type InputText, InvalidEncoding } from './input-text.ts';
import { NoRow, RowSplitter, type RowText } from './row-splitter.ts';

export interface InputRow {
  /** The encoded row, with one character for each byte. */
  readonly item: string;
  readonly value: unknown;
  readonly line: number;
}

/** An import stops at a line, because its text is no valid row. */
export class BadLine extends InvalidInput {
  readonly line: number;
  constructor(line: number, problem: string) {
    super(problem);
    this.line = line;
  }
}

export const placeOf = ({ name }: InputText, line: number): string => `${name}, line ${line}`;

/** Yields the rows of an input in their order. @throws BadLine after the rows before it, or FileRefused. */
export async function* rowsIn(input: InputText, signal: AbortSignal): AsyncGenerator<InputRow> {
  const splitter = new RowSplitter();
  try {
    try {
      for await (const text of input.read(signal))
        for (const row of splitter.push(text)) yield parse(row, input);
    } catch (error) {
      if (!(error instanceof InvalidEncoding)) throw error;
      for (const row of splitter.flush()) yield parse(row, input);
      throw new NoRow(splitter.line, error.message);
    }
    for (const row of splitter.end()) yield parse(row, input);
  } catch (error) {
    throw error instanceof NoRow
      ? new BadLine(error.line, `${placeOf(input, error.line)}: ${error.message}`)
      : error;
  }
}

function parse({ text, line, isUnfinished }: RowText, input: InputText): InputRow {
  const place = placeOf(input, line);
  try {
    if (isUnfinished) refuseUnfinished(text, place);
    const value = parseValue(text, place);
    if (isErrorOfExport(value))
      throw new InvalidInput(
        `${place}: found the error of a failed export, so rows are missing. Export them again`,
      );
    return { item: itemFrom(value, place), value, line };
  } catch (error) {
    throw error instanceof InvalidInput ? new BadLine(line, error.message) : error;
  }
}

/** With `--json`, this is the last line of an export that has failed. */
function isErrorOfExport(value: unknown): boolean {
  if (!hasFields(value) || !hasFields(value.error) || Object.keys(value).length > 1) return false;
  return Object.keys(value.error).sort().join() === 'advice,code,message,reason';
}
