import { formatCounted } from '../../../src/tooling/quantities.ts';
import { NothingToCheck, TestUndecided } from '../../support/undecided.ts';
import { checkModel } from './check-model.ts';
import { hasReturned, type Model, type RecordedCall, ranked } from './model.ts';
import { describeTimes, NotLinearizable } from './not-linearizable.ts';
import { comparing, shown, valueText } from './plain-data.ts';
import { checkRegister, registerProblem, registers } from './registers.ts';

export interface CheckHistoryOptions {
  /** The most steps that the search may take for one key. Default: 1,000,000, and 20 more for each call on that key. */
  readonly stepsMax?: number | undefined;
}

/** What a check has covered. */
export interface HistoryReport {
  readonly calls: number;
  /** The number of calls without an answer. */
  readonly unknown: number;
  readonly keys: number;
}

/** How the command line adapts a check. */
interface Presentation {
  /** Says where the reader finds a call. */
  placeOf(call: RecordedCall): string;
  readonly stepsOption: string;
  onProgress?(checkedCalls: number): void;
}

const [STEPS_MAX, STEPS_PER_CALL] = [1_000_000, 20];

/**
 * Checks that a history is linearizable: that the model gives the recorded outputs in some order of the calls, in which each
 * takes effect between its call and its return.
 *
 * @param history - A `History`, or calls from any other source.
 * @throws NotLinearizable with a minimal set of calls that contradict each other.
 * @throws TestUndecided if no call has an answer, or if the search exceeds `stepsMax`.
 * @throws TypeError if a call or the model is malformed, or if a value is not plain data.
 */
export function checkHistory<State, Input, Output>(
  history: Iterable<RecordedCall>,
  model: Model<State, Input, Output>,
  options: CheckHistoryOptions = {},
): HistoryReport {
  if (typeof history === 'string' || !(Symbol.iterator in Object(history)))
    throw new TypeError(`expected a History or an array of calls, found ${shown(history)}`);
  const problem = modelProblem(model) ?? optionsProblem(options);
  if (problem !== null) throw new TypeError(problem);
  const calls = [...history];
  for (const [at, call] of calls.entries()) {
    const wrong = callProblem(call, model);
    if (wrong !== null) throw new TypeError(`call ${at + 1} of the history: ${wrong}`);
  }
  return checkCalls(calls, model, options, { placeOf: describeTimes, stepsOption: '`stepsMax`' });
}

/** Does the work of `checkHistory` for a model and calls that have no problem. */
export function checkCalls(
  calls: readonly RecordedCall[],
  model: Model,
  { stepsMax }: CheckHistoryOptions,
  { placeOf, stepsOption, onProgress }: Presentation,
): HistoryReport {
  const unknown = calls.filter((call) => !hasReturned(call)).length;
  if (unknown === calls.length)
    throw new NothingToCheck(
      `the history has ${formatCounted(unknown, 'call')}, and none with a \`return\`, so there is nothing to check`,
    );
  const keyOf = (call: RecordedCall | undefined): unknown => model.key?.(call?.input);
  // Linearizability is a local property (Herlihy and Wing 1990), so each key can be checked alone.
  const keys = Map.groupBy(calls, (call) =>
    comparing(() => `the key of ${shown(call.input)}`, valueText.bind(null, keyOf(call))),
  );
  let undecided: string | null = null;
  let checked = 0;
  for (const ofKey of keys.values()) {
    const key = keyOf(ofKey[0]);
    const steps = stepsMax ?? STEPS_MAX + STEPS_PER_CALL * ofKey.length;
    const verdict =
      model === registers ? checkRegister(ranked(ofKey), steps) : checkModel(ranked(ofKey), model, steps);
    if (typeof verdict !== 'string') throw new NotLinearizable(key, verdict, placeOf);
    // A violation on a later key would still decide the history.
    if (verdict === 'undecided')
      undecided ??= `the ${formatCounted(ofKey.length, 'call')}${key === undefined ? '' : ` on key ${shown(key)}`} could not be decided within ${formatCounted(steps, 'step')}`;
    checked += ofKey.length;
    onProgress?.(checked);
  }
  if (undecided !== null)
    throw new TestUndecided(
      `${undecided}. Use more keys, fewer concurrent or unanswered calls, or raise ${stepsOption}`,
    );
  return { calls: calls.length, unknown, keys: keys.size };
}

/** Returns why a value is not a model, or null. */
export function modelProblem(model: unknown): string | null {
  const { init, step, key } = Object(model);
  const isModel =
    typeof init === 'function' &&
    typeof step === 'function' &&
    ['function', 'undefined'].includes(typeof key);
  return isModel
    ? null
    : `expected a model with the functions \`init\`, \`step\` and optionally \`key\`, found ${shown(model)}`;
}

function optionsProblem({ stepsMax, ...others }: CheckHistoryOptions): string | null {
  const [other] = Object.keys(others);
  if (other !== undefined) return `found the option \`${other}\`, but checkHistory has only \`stepsMax\``;
  return stepsMax === undefined || (typeof stepsMax === 'number' && stepsMax >= 1)
    ? null
    : `expected a positive number as \`stepsMax\`, found ${shown(stepsMax)}`;
}

/** Returns why a value is not a call of the model, or null. */
export function callProblem(value: unknown, model: Model): string | null {
  const call: RecordedCall = Object(value);
  if (!('input' in call))
    return `expected an object with \`input\`, \`output\`, \`call\` and \`return\`, found ${shown(value)}`;
  const isTime = (time: unknown): boolean => typeof time === 'bigint' || Number.isFinite(time);
  if (!isTime(call.call)) return `expected a number as the time \`call\`, found ${shown(call.call)}`;
  if (hasReturned(call)) {
    if (!isTime(call.return) || (call.return ?? 0) < call.call)
      return `expected a number of at least ${call.call} as the time \`return\`, or null for a call without an answer, found ${shown(call.return)}`;
  } else if (call.output !== undefined && call.output !== null)
    return 'found an `output` without the time `return`. Add the time, or leave out both for a call without an answer';
  try {
    valueText([call.input, call.output]);
  } catch (error) {
    return (error as Error).message;
  }
  return model === registers ? registerProblem(call) : null;
}
