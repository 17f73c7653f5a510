import { minimalSubset } from '../../worlds/checkers/history/minimal-subset.ts';
import { hasReturned, type Model, type RankedCall, type Verdict } from './model.ts';
import { type Demand, searchModel } from './model-search.ts';
import { shown, valueText } from './plain-data.ts';

/** A search for a smaller contradiction gets this many steps. Without optional calls, it also gets `STEPS_FACTOR` times those of the first search. */
const STEPS_MIN = 50_000;
const STEPS_FACTOR = 4;
/** The searches for a smaller contradiction end after this many, or after as many as `UNDECIDED_MAX` without a result. */
const SEARCHES_MAX = 400;
const UNDECIDED_MAX = 4;

/**
 * Checks the calls on one key against any model, and shrinks a violation to a minimal set of calls.
 *
 * Leaving a call out would invent contradictions, such as a read of a value that no call wrote. The other calls are therefore
 * only relaxed, which allows every order that was allowed before: they may have any output, and may have had no effect. If
 * that leaves too many states to search, as in a long history of a queue, only their outputs are ignored.
 */
export function checkModel(calls: readonly RankedCall[], model: Model, stepsMax: number): Verdict {
  const demands = calls.map((call) => ({
    ...call,
    output: hasReturned(call.source) ? valueText(call.source.output) : null,
    isOptional: false,
  }));
  const { result, steps } = searchModel(demands, model, stepsMax);
  if (typeof result === 'string') return result;
  const { blocked, outputs } = result;
  // No order gets past this return, so the calls that began before it contain a contradiction.
  const suspects = new Set(
    demands.filter(({ called, output }) => called < blocked.returned && output !== null),
  );
  const strong = shrink(demands, suspects, model, STEPS_MIN, true);
  const { kept, isMinimal } = strong.isMinimal
    ? strong
    : shrink(demands, suspects, model, STEPS_MIN + STEPS_FACTOR * steps, false);
  const sources = new Set(kept.map(({ source }) => source));
  const notes = [
    ...(strong.isMinimal
      ? []
      : ['This assumes that the other calls with an answer took effect, whatever they returned.']),
    ...(isMinimal ? [] : ['Fewer calls may be enough, but the search for them was too long.']),
    ...(outputs.size === 0
      ? []
      : [
          `In the longest orders, the model answers ${shown(blocked.source.input)} with ${[...outputs].join(' or ')}.`,
        ]),
  ];
  return { calls: calls.filter(({ source }) => sources.has(source)), notes };
}

function shrink(
  demands: readonly Demand[],
  suspects: ReadonlySet<Demand>,
  model: Model,
  stepsMax: number,
  isOptional: boolean,
): { kept: Demand[]; isMinimal: boolean } {
  // A call that began after the last return of a suspect cannot explain any of their outputs.
  const until = suspects.values().reduce((last, { returned }) => Math.max(last, returned), 0);
  const prefix = demands.filter(({ called }) => called < until);
  let [searches, undecided] = [0, 0];
  const contradicts = (checked: ReadonlySet<Demand>): boolean => {
    searches += 1;
    // One undecided search already rules out a minimal set with optional calls.
    if (searches > SEARCHES_MAX || undecided >= (isOptional ? 1 : UNDECIDED_MAX)) return false;
    const weaker = prefix.map((one) => (checked.has(one) ? one : { ...one, output: null, isOptional }));
    const { result } = searchModel(weaker, model, stepsMax);
    if (result === 'undecided') undecided += 1;
    return typeof result !== 'string';
  };
  // A contradiction usually lies among the last few calls. Beginning with those saves most of the searches.
  const latest = (count: number): Set<Demand> => new Set([...suspects].slice(-count));
  let count = 1;
  while (count < suspects.size && !contradicts(latest(count))) count *= 4;
  const within = latest(count);
  const kept = minimalSubset([...within], (relaxed) => contradicts(within.difference(relaxed)));
  return { kept, isMinimal: undecided === 0 && searches <= SEARCHES_MAX };
}
