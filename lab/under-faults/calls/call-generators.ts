import * as fc from 'fast-check';
import { CommandRefused, InvalidOptions } from '../../../src/common/errors.ts';
import { callOf } from '../../../src/definition/call-sender.ts';
import { type CallFormat, FORMAT, ORIGINAL_FORMAT } from '../../../src/definition/envelope.ts';
import type { Plan } from '../../../src/definition/plan.ts';
import type { Gap } from '../gaps.ts';
import { print, printedAsCall } from '../instance/print.ts';
import { SKIPPED_IN_ROW_MAX } from '../proposable-commands.ts';
import { type CallSource, DeferredCall, markAsOld } from './drawn-call.ts';
import { NotedInputs, noteDrawnInput } from './drawn-inputs.ts';

type Section = 'commands' | 'queries';

/** Turns the arbitraries for a definition's inputs into arbitraries of calls, and knows which handlers got no call. */
export class CallGenerators {
  readonly #plan: Plan;
  readonly #deployed: Plan | undefined;
  readonly #generated = new Set<string>();
  /** For each handler, the reason why its last call was skipped, or null once a call has been made. */
  readonly #skips = new Map<string, string | null>();

  /** @param deployed - The definition whose schemas half of the callers use. */
  constructor(plan: Plan, deployed: Plan | undefined) {
    this.#plan = plan;
    this.#deployed = deployed;
  }

  callsOf(section: Section, generators: object): fc.Arbitrary<unknown> {
    return fc.oneof(
      ...Object.entries(generators).map(([name, inputs]) =>
        this.#callsTo(section, name, new NotedInputs(inputs)),
      ),
    );
  }

  gaps(): Gap[] {
    const { commands, versions } = this.#plan;
    const untested = [...commands].filter(
      ([name, { until }]) => until > versions.max && !this.#generated.has(name),
    );
    return [
      ...untested.map(([name]) => ({
        name,
        message: `the command ${name} was never called: give it an arbitrary in \`commands\``,
        isByChance: false,
      })),
      ...this.skipped(),
    ];
  }

  skipped(): Gap[] {
    return [...this.#skips].flatMap(([name, why]) =>
      why === null
        ? []
        : { name, message: `every call of ${name} was skipped, because ${why}`, isByChance: true },
    );
  }

  #callsTo(section: Section, name: string, inputs: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
    const plan = this.#plan;
    const deployed = this.#deployed;
    const source: CallSource = {
      option: `${section}.${name}`,
      name,
      onResolved: (why) => {
        if (this.#skips.get(name) !== null) this.#skips.set(name, why);
      },
    };
    const plans = deployed?.[section].has(name) ? [plan, deployed] : [plan];
    const leadersConvert = [plan, deployed ?? plan].every(({ replicate }) => replicate === 'writes');
    const callFor = (given: unknown, isOldCaller: boolean): unknown => {
      const [current, previous] = plans.map((one) => callOrRefusal(one, name, given, FORMAT));
      const isAwaited = current instanceof Promise || previous instanceof Promise;
      // An instance without a node cannot await an asynchronous schema, so the call then carries that schema's output.
      if (leadersConvert && !isAwaited)
        return callOrRefusal(
          current instanceof CommandRefused ? (plans[1] ?? plan) : plan,
          name,
          given,
          ORIGINAL_FORMAT,
        );
      return previous === undefined ? current : eitherCall(current, previous, isOldCaller);
    };
    const draw = (input: unknown): unknown => drawnCall(source, input, (given) => callFor(given, false));
    const drawMixed = ([input, isOldCaller]: [unknown, boolean]): unknown =>
      drawnCall(source, input, (given) => callFor(given, isOldCaller));
    if (section === 'commands') this.#generated.add(name);
    const calls =
      plans.length > 1
        ? fc.tuple(inputs, fc.boolean()).map(drawMixed, (call) => [inputOf(call, name), true])
        : inputs.map(draw, (call) => inputOf(call, name));
    return withoutRefusals(calls, source);
  }
}

function drawnCall(source: CallSource, input: unknown, callFor: (input: unknown) => unknown): unknown {
  const call = madeOrDeferred(source, input, callFor);
  noteDrawnInput(call as object, source.name, input);
  return call;
}

function madeOrDeferred(source: CallSource, input: unknown, callFor: (input: unknown) => unknown): unknown {
  if (typeof input === 'function') return new DeferredCall(source, input, callFor);
  const call = callFor(input);
  if (!(call instanceof Promise)) {
    if (Array.isArray(call)) source.onResolved(null);
    return call;
  }
  // Many drawn calls are never made. The error of a schema is reported for one that is.
  call.catch(() => {});
  return new DeferredCall(source, input, () => call);
}

/** Lets fast-check also shrink a call that it has not generated in the same search. */
function inputOf(call: unknown, name: string): unknown {
  if (Array.isArray(call) && call[1] === name) return call[2];
  if (call instanceof DeferredCall && call.source.name === name) return call.input;
  throw new Error('the call is of another handler');
}

/** A caller refuses an invalid input before any replica sees it. */
function withoutRefusals(calls: fc.Arbitrary<unknown>, { option }: CallSource): fc.Arbitrary<unknown> {
  let skipped = 0;
  return calls.filter((call) => {
    skipped = call instanceof CommandRefused ? skipped + 1 : 0;
    if (skipped <= SKIPPED_IN_ROW_MAX) return skipped === 0;
    throw new InvalidOptions([`${option}: generates no valid input (${(call as Error).message})`]);
  });
}

/**
 * Chooses between the results of both schemas, because old and new callers each apply their own during a deploy. An input
 * that only one schema accepts comes from a caller with that schema.
 */
function eitherCall(current: unknown, previous: unknown, isOldCaller: boolean): unknown {
  if (current instanceof Promise || previous instanceof Promise)
    return Promise.all([current, previous]).then((both) => eitherCall(...both, isOldCaller));
  if (previous instanceof CommandRefused) return current;
  const isOld = current instanceof CommandRefused || (isOldCaller && print(previous) !== print(current));
  if (!isOld) return current;
  markAsOld(previous as object, current);
  return printedAsCall(previous, ' from a caller with the previous schema');
}

function callOrRefusal(plan: Plan, name: string, input: unknown, format: CallFormat): unknown {
  try {
    const call: unknown = callOf(plan, name, input, undefined, format).envelope;
    return call instanceof Promise ? call.then(printedAsCall, onlyRefusal) : printedAsCall(call);
  } catch (error) {
    return onlyRefusal(error);
  }
}

function onlyRefusal(error: unknown): CommandRefused {
  if (error instanceof CommandRefused) return error;
  throw error;
}
