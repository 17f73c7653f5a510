// Turns a caller's input into the call that travels (envelope.ts), and chooses its format.

import { isDeepStrictEqual } from 'node:util';
import { weightOfData } from '../../common/codec/weight.ts';
import { CommandRefused, ProposalDropped, ReadFailed } from '../../common/errors.ts';
import { weightLimits } from '../../common/requests/weight-limit.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import { asData, copyData, copyForSchema } from '../base/data.ts';
import {
  type CallFormat,
  checkIdempotencyKey,
  type DefinedCall,
  type Envelope,
  FORMAT,
  ORIGINAL_FORMAT,
  withOrigin,
} from '../base/envelope.ts';
import { isMalformedCall, type Refusal } from '../base/refusals.ts';
import { outputOf, type Validation } from '../base/standard-schema.ts';
import type { Plan } from '../declaration/plan.ts';
import { hashData } from '../tables/row-writer.ts';

/** One attempt at a command or query. */
export interface Call {
  /** This is a promise only if the schema has returned one, so that all other calls are sent in the order in which they were made. */
  readonly envelope: DefinedCall | Promise<DefinedCall>;
  readonly format: CallFormat;
  readonly name: string;
  /** A copy of the caller's input, unless that is not data. */
  readonly original: unknown;
  /** Why the original cannot travel, if it cannot. The caller gets this error if the cluster does not take the output instead. */
  readonly obstacle: Error | null;
  readonly key: string | undefined;
  readonly attempts: number;
}

/** A call changes its format once as a rule, and twice if the leader changes meanwhile. */
export const ATTEMPTS_MAX = 4;
/** A member that can serve at all takes a query whose input weighs no more than this. */
const LIGHT_INPUT_MAX = 64 * 1024;

/** The format that each target's cluster has last asked for. An application may call `bind` for every request. */
const askedFormats = new WeakMap<object, CallFormat>();

/**
 * A call carries its original input, so that a conversion takes effect once, in the replica's schema. A cluster that replays
 * commands refuses that format as malformed. The call is then repeated with the output of the caller's
 * schema, and so are later calls, until a replica asks for the original again (input-checks.ts).
 *
 * An original that is not data, or is too large, is replaced by its output too. The cluster takes that if its own schema leaves it
 * unchanged, as one does that only drops fields.
 *
 * **Why a repetition is safe.** Both refusals come before the handler runs, and use up no idempotency key. The caller learns of
 * a command's refusal from an applied entry, so that attempt can never take effect. The alternative would be to ask the
 * cluster for its mode, but it can change over to `'writes'` meanwhile.
 */
export class CallSender {
  readonly #plan: Plan;
  readonly #target: object;
  readonly #user: string | undefined;

  constructor(plan: Plan, target: object, user?: string) {
    this.#plan = plan;
    this.#target = target;
    this.#user = user;
  }

  /** @throws CommandRefused if the input or the key is invalid. */
  callOf(name: string, given: unknown, key?: string): Call {
    this.#checkWeight(name, given);
    if (this.#user !== undefined && this.#plan.replicate === 'commands' && this.#plan.commands.has(name))
      throw new ProposalDropped("a command can have a user only with `replicate: 'writes'`", {
        reason: 'not-allowed',
      });
    return this.#callOf(name, given, key, askedFormats.get(this.#target));
  }

  #callOf(name: string, given: unknown, key: string | undefined, format: CallFormat | undefined): Call {
    return callOf(this.#plan, name, given, key, format, this.#user);
  }

  /** A call copies its input, so a member refuses one of its own that is too heavy before that. */
  #checkWeight(name: string, input: unknown): void {
    const limit = weightLimits.get(this.#target);
    if (limit === undefined || typeof input !== 'object') return;
    const kind = this.#plan.commands.has(name) ? 'command' : 'query';
    const max = limit.maxOf(kind);
    const weight = weightOfData(input, max);
    if (weight > max) throw limit.refusalOf(kind, weight, `the ${kind} weighs at least`);
  }

  /** Returns the next attempt if the refusal concerns only the format of the call, and otherwise null. */
  after({ format, name, original, obstacle, key, attempts }: Call, refusal: Refusal): Call | null {
    const isOtherAsked =
      format === FORMAT ? Object(refusal.details).reason === 'outdated-caller' : isMalformedCall(refusal);
    if (!isOtherAsked || attempts >= ATTEMPTS_MAX) return null;
    if (obstacle !== null) throw obstacle;
    const other = format === FORMAT ? ORIGINAL_FORMAT : FORMAT;
    askedFormats.set(this.#target, other);
    return { ...this.#callOf(name, original, key, other), attempts: attempts + 1 };
  }

  /**
   * Returns the next attempt at a call that has not run because of its size.
   *
   * @throws the error if it has another cause, or if no schema can shorten the call.
   */
  shortened({ format, name, original, key, attempts }: Call, error: unknown): Call {
    if (!isTooLarge(error, original) || format === FORMAT || !this.#plan.inputs.has(name)) throw error;
    return { ...this.#callOf(name, original, key, FORMAT), obstacle: error, attempts };
  }
}

/**
 * Returns the first attempt at a call. The caller's schema runs for either format, so that an invalid input costs no log entry.
 *
 * @throws CommandRefused if the input or the key is invalid.
 */
export function callOf(
  plan: Plan,
  name: string,
  given: unknown,
  key?: string,
  asked: CallFormat = plan.replicate === 'writes' ? ORIGINAL_FORMAT : FORMAT,
  user?: string,
): Call {
  const schema = plan.inputs.get(name)?.['~standard'];
  const copy = schema === undefined ? copyData : copyForSchema;
  const original = copyOrRefusal(given, copy);
  const obstacle = original instanceof CommandRefused ? original : null;
  const isData = obstacle === null;
  const format = isData ? asked : FORMAT;
  const seal = (input: unknown): DefinedCall => {
    if (key === undefined) return asCall([format, name, input], user);
    checkIdempotencyKey(key);
    // A retry is recognized by what the caller gave, because a schema can add a random default, or change in a deploy.
    const hash = hashData([name, isData ? asData(original, 'input') : input]);
    return asCall([format, name, input, copyData(key, 'idempotencyKey'), hash, plan.idempotencyMs], user);
  };
  const finish = (result: Validation | null): DefinedCall => {
    const output = result && outputOf(result);
    if (result !== null && format === FORMAT) return seal(copyData(output, 'input'));
    if (!isData) throw obstacle;
    return seal(original);
  };
  const result = schema === undefined ? null : schema.validate(given);
  const envelope = !isPromiseLike(result)
    ? finish(result)
    : Promise.resolve(result).then((later) => {
        if (!isData || isDeepStrictEqual(original, copyOrRefusal(given, copy))) return finish(later);
        // The caller has changed its input meanwhile. A schema's output can share objects with its input, as Yup's does.
        return Promise.resolve(schema?.validate(copy(original, 'input')) ?? null).then(finish);
      });
  return { envelope, format, name, original, obstacle, key, attempts: 1 };
}

/** A query also fails with that reason for what it reads, and a second run would then be wasted. */
function isTooLarge(error: unknown, input: unknown): error is Error {
  if (isInstance(error, ProposalDropped)) return error.reason === 'too-large';
  if (!isInstance(error, ReadFailed) || error.reason !== 'too-large') return false;
  return weightOfData(input, LIGHT_INPUT_MAX) > LIGHT_INPUT_MAX;
}

function copyOrRefusal(given: unknown, copy: typeof copyData): unknown {
  try {
    return copy(given, 'input');
  } catch (error) {
    if (error instanceof CommandRefused) return error;
    throw error;
  }
}

function asCall(envelope: Envelope, user: string | undefined): DefinedCall {
  return (user === undefined ? envelope : withOrigin(envelope, { user })) as unknown as DefinedCall;
}
