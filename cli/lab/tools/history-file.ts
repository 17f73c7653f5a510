import { callProblem } from '../../../lab/user-tests/history/check-history.ts';
import type { Model, RecordedCall } from '../../../lab/user-tests/history/model.ts';
import { messageOf } from '../../environment.ts';
import { InvalidInput } from '../../operate/cluster/failures.ts';

const PROBLEMS_MAX = 5;
/** Only a text with this many digits in a row can have an integer that a number cannot hold. */
const LONG_INTEGER = /\d{16}/;

/**
 * Reads a history with one JSON object on each line, or with one JSON array of them.
 *
 * @returns The place of each call in the file, such as `line 7`.
 * @throws InvalidInput with the first bad lines.
 */
export function parseHistoryFile(text: string, file: string, model: Model): Map<RecordedCall, string> {
  const places = new Map<RecordedCall, string>();
  const problems: string[] = [];
  for (const [place, value] of valuesOf(text, file)) {
    const problem = callProblem(value, model);
    if (problem === null) places.set(value as RecordedCall, place);
    else if (problems.push(`${file}, ${place}: ${problem}`) === PROBLEMS_MAX) break;
  }
  if (problems.length > 0) throw new InvalidInput(...problems);
  if (places.size === 0) throw new InvalidInput(`${file} has no calls`);
  return places;
}

function* valuesOf(text: string, file: string): Generator<[place: string, value: unknown]> {
  if (/^\s*\[\s*[{\]]/.test(text)) {
    const items = parse(text.trim(), `${file} begins as a JSON array, but`, '') as unknown[];
    yield* items.entries().map(([at, item]): [string, unknown] => [`item ${at + 1}`, item]);
    return;
  }
  for (const [at, given] of text.split(/\r\n?|\n/).entries()) {
    // `trim` also removes the byte order mark of each file that was concatenated into this one.
    const line = given.trim();
    const place = `line ${at + 1}`;
    if (line !== '')
      yield [
        place,
        parse(line, `${file}, ${place}`, '. Write each call as one JSON object on one line, as `jq -c` does'),
      ];
  }
}

/** Keeps large integers exact. Rounded times in nanoseconds would make successive calls concurrent, and different ids equal. */
function parse(text: string, subject: string, advice: string): unknown {
  try {
    return LONG_INTEGER.test(text) ? JSON.parse(text, exactly) : JSON.parse(text);
  } catch (error) {
    throw new InvalidInput(`${subject} is not JSON (${messageOf(error)})${advice}`);
  }
}

function exactly(_key: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source)
    ? BigInt(source)
    : value;
}
