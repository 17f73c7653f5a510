// The text of `workload.value-size`. It stands for a user's records, so it must compress as their JSON would.

const CORPUS_LENGTH = 2 ** 20;
const WORDS =
  'order ticket invoice delivery payment refund customer account address request review update pending urgent monthly shipped'.split(
    ' ',
  );
const STATES = ['open', 'paid', 'sent', 'closed'];

let corpus: string | undefined;

/**
 * Returns the ASCII text that goes with a value. Consecutive values get consecutive parts of one long text, so their text repeats
 * only at a distance that no block of the log spans, and the history of a run keeps no copies.
 */
export function textOfValue(value: number, length: number): string {
  corpus ??= recordsAsJson();
  const start = (value * length) % (CORPUS_LENGTH - length);
  return corpus.slice(start, start + length);
}

/** The generator is fixed, so the text takes nothing from a run's random values. */
function recordsAsJson(): string {
  let state = 1;
  const below = (bound: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const records: string[] = [];
  for (let length = 0; length < CORPUS_LENGTH; length += records.at(-1)?.length ?? 0)
    records.push(
      JSON.stringify({
        id: below(2 ** 32).toString(16) + below(2 ** 32).toString(16),
        customer: below(100_000),
        state: STATES[below(STATES.length)],
        title: Array.from({ length: 4 }, () => WORDS[below(WORDS.length)]).join(' '),
        price: below(100_000) / 100,
        createdAt: 1_767_225_600_000 + below(2 ** 32),
      }),
    );
  return records.join('');
}
