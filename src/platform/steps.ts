/**
 * Long work as a generator that yields after each step. A step takes well under a millisecond, so that `Slices` can
 * stop in time.
 */
export type Steps<Result = void> = Generator<undefined, Result, void>;

/** Runs all steps without yielding to the event loop. Use it only for work that is known to be small. */
export function runAtOnce<Result>(steps: Iterator<unknown, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Returns the items in a stable order, with a bottom-up merge sort. `items` is overwritten. */
export function* sortInSteps<Item>(items: Item[], compare: (a: Item, b: Item) => number): Steps<Item[]> {
  const { length } = items;
  let [from, to] = [items, items.slice()];
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      for (let at = start, left = start, right = middle; at < end; at += 1) {
        const takesLeft =
          right === end || (left < middle && compare(from[left] as Item, from[right] as Item) <= 0);
        to[at] = from[takesLeft ? left++ : right++] as Item;
        if (at % MOVES_PER_STEP === MOVES_PER_STEP - 1) yield;
      }
    }
    [from, to] = [to, from];
  }
  return from;
}

const MOVES_PER_STEP = 128;
