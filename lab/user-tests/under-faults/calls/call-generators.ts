import * as fc from 'fast-check';
import { CommandRefused, InvalidOptions } from '../../../../src/common/errors.ts';
import {
  type CallFormat,
  type Envelope,
  FORMAT,
  ORIGINAL_FORMAT,
  originOf,
  withOrigin,
} from '../../../../src/definition/base/envelope.ts';
import { NO_ORIGIN, type Origin } from '../../../../src/definition/base/origin.ts';
import { callOf } from '../../../../src/definition/caller/call-sender.ts';
import type { Plan } from '../../../../src/definition/declaration/plan.ts';
import type { Gap } from '../../search/gaps.ts';
import { print, printedAsCall, printingOriginIf } from '../../search/print.ts';
import { SKIPPED_IN_ROW_MAX } from '../proposable-commands.ts';
import { type CallSource, DeferredCall, markAsOld } from './drawn-call.ts';
import { NotedInputs, noteDrawnInput } from './drawn-inputs.ts';
import { type DrawnOrigins, WITHOUT_ORIGIN } from './drawn-origins.ts';

type Section = 'commands' | 'queries';

/** Turns the arbitraries for a definition's inputs into arbitraries of calls, and knows which handlers got no call. */
export class CallGenerators {
  readonly origins: DrawnOrigins;
  readonly #plan: Plan;
  readonly #deployed: Plan | undefined;
  readonly #generated = new Set<string>();
  /** For each handler, the reason why its last call was skipped, or null once a call has been made. */
  readonly #skips = new Map<string, string | null>();

  /** @param deployed - The definition whose schemas half of the callers use. */
  constructor(plan: Plan, deployed: Plan | undefined, origins: DrawnOrigins) {
    this.origins = origins;
    this.#plan = plan;
    this.#deployed = deployed;
  }

  callsOf(section: Section, generators: object): fc.Arbitrary<unknown> {
    return fc.oneof(
      ...Object.entries(generators).map(([name, inputs]) =>
        this.#callsTo(section, name, new NotedInputs(inputs, `${section}.${name}`)),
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
    const { isChosen, isRead } = this.origins;
    const callFor = (given: unknown, origin: Origin, isOldCaller: boolean): unknown => {
      const signed = (call: unknown): unknown => printingOriginIf(isRead, printedAsCall(from(origin, call)));
      const callOn = (one: Plan, format: CallFormat): unknown =>
        callOrRefusal(one, name, given, format, signed);
      const [current, previous] = plans.map((one) => callOn(one, FORMAT));
      const isAwaited = current instanceof Promise || previous instanceof Promise;
      // An instance without a node cannot await an asynchronous schema, so the call then carries that schema's output.
      if (leadersConvert && !isAwaited)
        return callOn(current instanceof CommandRefused ? (plans[1] ?? plan) : plan, ORIGINAL_FORMAT);
      return previous === undefined ? current : eitherCall(current, previous, isOldCaller);
    };
    const draw = ([input, origin, isOldCaller = false]: [unknown, Origin, boolean?]): unknown => {
      const call = madeOrDeferred(source, input, (given) => callFor(given, origin, isOldCaller));
      noteDrawnInput(call as object, name, input, isChosen ? [origin] : []);
      return call;
    };
    if (section === 'commands') this.#generated.add(name);
    const origins = section === 'queries' || leadersConvert ? this.origins : WITHOUT_ORIGIN;
    const calls =
      plans.length > 1
        ? fc.tuple(inputs, origins, fc.boolean()).map(draw, (call) => [...partsOf(call, name), true])
        : fc.tuple(inputs, origins).map(draw, (call) => partsOf(call, name));
    return withoutRefusals(calls, source);
  }
}

function from({ caller, user }: Origin, call: unknown): unknown {
  return caller === undefined && user === undefined ? call : withOrigin(call as Envelope, { user }, caller);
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
function partsOf(call: unknown, name: string): [input: unknown, origin: Origin] {
  if (Array.isArray(call) && call[1] === name) return [call[2], originOf(call as unknown as Envelope)];
  if (call instanceof DeferredCall && call.source.name === name) return [call.input, NO_ORIGIN];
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

function callOrRefusal(
  plan: Plan,
  name: string,
  input: unknown,
  format: CallFormat,
  finish: (call: unknown) => unknown,
): unknown {
  try {
    const call: unknown = callOf(plan, name, input, undefined, format).envelope;
    return call instanceof Promise ? call.then(finish, onlyRefusal) : finish(call);
  } catch (error) {
    return onlyRefusal(error);
  }
}

function onlyRefusal(error: unknown): CommandRefused {
  if (error instanceof CommandRefused) return error;
  throw error;
}
