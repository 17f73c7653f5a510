// The replica's side of a definition's schemas. The caller has run a schema too, but its code may be older than the replica's.
import { isDeepStrictEqual } from 'node:util';
import { CommandFailed, CommandRefused } from '../../../common/errors.ts';
import { isPromiseLike } from '../../../platform/promise-like.ts';
import { copyData } from '../../base/data.ts';
import { type Envelope, formatOf, ORIGINAL_FORMAT } from '../../base/envelope.ts';
import { outputOf, type Validation } from '../../base/standard-schema.ts';
import type { Plan } from '../../declaration/plan.ts';
import type { Waits } from '../../tables/trial-loops.ts';

/** Returns the input for the handler. It throws the schema's refusal, or what the schema has thrown. */
export type CheckedInput = () => unknown;

export type Validated = Validation | PromiseLike<Validation>;

/** The commands behind an asynchronous schema wait for it, so one that never settles must not stop them all. */
const SCHEMA_TIMEOUT_MS = 5000;

export class InputChecks {
  /** Whether a call of format 1 passes without a schema. That lets any caller skip it, so only replayed commands and the lab allow it. */
  trustsOutputs = (): boolean => false;
  /** Whether any schema has returned a promise so far. */
  isAsynchronous = false;
  /** Null until the state machine has a node. A schema then has no time limit. */
  waits: Waits | null = null;
  /** Makes each call of a schema. A service's worker and the lab replace it, to give the schema an async context of its own. */
  surround = (_name: string, _input: unknown, validate: () => Validated): Validated => validate();
  readonly #schemas: Plan['inputs'];

  constructor(plan: Plan) {
    this.#schemas = plan.inputs;
  }

  /** Runs the call's schema. It neither throws nor rejects, and returns a promise only if the schema does. */
  check(call: Envelope): CheckedInput | Promise<CheckedInput> {
    const [, name, input] = call;
    const schema = this.#schemas.get(name);
    const isOriginal = formatOf(call) === ORIGINAL_FORMAT;
    if (schema === undefined || (!isOriginal && this.trustsOutputs())) return () => input;
    // The copy of the output keeps a handler from changing the schema's defaults.
    const checked = (result: Validation): CheckedInput =>
      isOriginal ? () => copyData(outputOf(result), 'input') : () => unchanged(name, input, result);
    try {
      const given = isOriginal ? input : copyData(input, 'input');
      const result = this.surround(name, given, () => schema['~standard'].validate(given));
      if (!isPromiseLike(result)) return checked(result);
      this.isAsynchronous = true;
      return inTime(name, result, this.waits).then(checked, failing);
    } catch (error) {
      return failing(error);
    }
  }
}

function inTime(name: string, result: PromiseLike<Validation>, waits: Waits | null): Promise<Validation> {
  const ended = new AbortController();
  return new Promise<Validation>((resolve, reject) => {
    result.then(resolve, reject);
    void waits?.sleep(SCHEMA_TIMEOUT_MS, ended.signal).then(() => {
      if (!ended.signal.aborted)
        reject(new Error(`the schema of ${name} did not finish within ${SCHEMA_TIMEOUT_MS} ms`));
    });
  }).finally(() => ended.abort(null));
}

function failing(error: unknown): CheckedInput {
  return () => {
    throw error;
  };
}

/**
 * An input that the caller has converted must not be converted again, so it passes only if the schema leaves it as it is. The
 * failure uses up no idempotency key, and a caller that knows format 3 repeats its call in that format.
 */
function unchanged(name: string, input: unknown, result: Validation): unknown {
  let problem = 'changes it';
  try {
    if (isDeepStrictEqual(copyData(outputOf(result), 'input'), input)) return input;
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    problem = `refuses it (${error.message})`;
  }
  throw new CommandFailed(
    `the caller sent the output of its own schema for ${name}, and the cluster's schema ${problem}. Call it through bind(), with an input that is data`,
    { reason: 'outdated-caller' },
  );
}
