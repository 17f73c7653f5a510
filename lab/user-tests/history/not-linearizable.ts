import { printable } from '../../../src/platform/printable.ts';
import { barsMarkup } from '../../reports/report/page/evidence-markup.ts';
import { element, escapeHtml } from '../../reports/report/page/markup.ts';
import { pageStyle } from '../../reports/report/page/page-style.ts';
import { type Contradiction, hasReturned, type RankedCall, type RecordedCall } from './model.ts';
import { shown } from './plain-data.ts';

/** A message lists only this many calls, which are the last ones. */
const LISTED_MAX = 10;

/** Thrown by `checkHistory` if no single copy of the system could have given the recorded outputs. */
export class NotLinearizable extends Error {
  override readonly name = 'NotLinearizable';
  readonly code = 'KONTIKI_NOT_LINEARIZABLE';
  /** A minimal set of calls that contradict each other, in the order in which they began. */
  declare readonly calls: readonly RecordedCall[];
  readonly #heading: string;
  readonly #contradiction: Contradiction;
  readonly #placeOf: (call: RecordedCall) => string;

  /** @internal */
  constructor(key: unknown, contradiction: Contradiction, placeOf: (call: RecordedCall) => string) {
    const { calls, notes } = contradiction;
    const where = key === undefined ? '' : ` on key ${shown(key)}`;
    const heading =
      calls.length === 1
        ? `this call${where} has an output that no order of the calls explains`
        : `these ${calls.length} calls${where} cannot be put in one order`;
    const omitted =
      calls.length > LISTED_MAX ? [`  ${calls.length - LISTED_MAX} earlier calls, and then:`] : [];
    const rows = barsOf(calls.slice(-LISTED_MAX)).map(({ source, from, to, end }) => {
      const bar = `${'  '.repeat(from)}|${'-'.repeat(2 * (to - from) - 1)}|`.padEnd(2 * end + 1);
      return `  ${bar}  ${describeCall(source)} (${placeOf(source)})`;
    });
    super([`${heading}:`, ...omitted, ...rows, ...notes].map(printable).join('\n'));
    // A test runner would print an enumerable property, and so repeat the message at length.
    Object.defineProperty(this, 'calls', { value: calls.map(({ source }) => source) });
    this.#heading = heading;
    this.#contradiction = contradiction;
    this.#placeOf = placeOf;
  }

  /** Returns an HTML page that draws the calls as bars. */
  page(): string {
    const { calls, notes } = this.#contradiction;
    const bars = barsOf(calls).map(({ source, from, to }) => ({
      from,
      to,
      what: describeCall(source),
      when: this.#placeOf(source),
    }));
    const caption =
      'Each call took effect at one moment within its bar. The bars show the order of events, and are not to scale.';
    return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Not linearizable</title>
<style>${pageStyle}</style>
<h1>Not linearizable: ${escapeHtml(this.#heading)}</h1>
${barsMarkup(caption, bars)}
${notes.map((note) => element('p', {}, escapeHtml(note))).join('')}
</html>
`;
  }
}

/** Describes the times of a call, such as `from 3 to 8`. */
export function describeTimes(call: RecordedCall): string {
  return `from ${call.call}${hasReturned(call) ? ` to ${call.return}` : ''}`;
}

function describeCall({ input, output }: RecordedCall): string {
  return output === undefined ? shown(input) : `${shown(input)} returned ${shown(output)}`;
}

/** Numbers the calls and returns from 0 to `end`, so that each step between two of them is visible. */
function barsOf(
  calls: readonly RankedCall[],
): { source: RecordedCall; from: number; to: number; end: number }[] {
  const ranks = calls.flatMap(({ called, returned }) => [called, returned]).sort((a, b) => a - b);
  const places = new Map(ranks.map((rank, place) => [rank, place]));
  return calls.map(({ source, called, returned }) => ({
    source,
    from: places.get(called) ?? 0,
    to: places.get(returned) ?? 0,
    end: ranks.length - 1,
  }));
}
