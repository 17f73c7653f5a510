import {
  boundsOf,
  checkedText,
  checkObject,
  checkOptions,
  invalid,
  type KeySelector,
  SELECTOR_OPTIONS,
} from './arguments.ts';
import { identifiers, type OriginOf } from './origins.ts';
import { type Bounds, type Condition, LIMITS, type Operator, type Step, TARGETS } from './protocol.ts';
import { type Entry, encodeValue } from './values.ts';

/** A lease, or its id. */
export type LeaseReference = number | { readonly id: number; readonly clusterId?: string | null | undefined };

/** Identifies one grant of a lock, or one leader's tenure. A `Lock` and a `Leadership` are fences. */
export interface Fence {
  readonly name: string;
  readonly token: number;
  /** The cluster that granted the lock. The fence holds in no other one. */
  readonly clusterId?: string | null | undefined;
}

/**
 * Compares one field of a key with the given operand, as in `{ key: 'a', version: 3, operator: '<' }`. The default
 * operator is `=`. A missing key fails every comparison of its `value`, and its other fields are 0. `{ lock }` holds
 * if the lock is still held with that token.
 */
export type Comparison<Value> =
  | ({ readonly key: string; readonly operator?: Operator | undefined } & (
      | { readonly value: Value }
      | { readonly version: number }
      | { readonly createRevision: number }
      | { readonly modRevision: number }
      | { readonly lease: LeaseReference | null }
    ))
  | { readonly lock: Fence };

/** An operation in a transaction. With `previous`, its result lists the entries that it replaced or deleted. */
export type Operation<Value> =
  | {
      readonly put: string;
      readonly value: Value;
      readonly lease?: LeaseReference | null | undefined;
      readonly previous?: boolean | undefined;
    }
  | { readonly delete: string | KeySelector; readonly previous?: boolean | undefined }
  | { readonly get: string | KeySelector; readonly limit?: number | undefined };

/** Runs `success` if every comparison holds, and otherwise `failure`. Operations see the writes of earlier ones. */
export interface Transaction<Value> {
  readonly compare?: readonly Comparison<Value>[];
  readonly success?: readonly Operation<Value>[] | undefined;
  readonly failure?: readonly Operation<Value>[] | undefined;
}

export interface TransactionResult<Value> {
  /** The store's revision after the transaction. */
  readonly revision: number;
  readonly succeeded: boolean;
  /** One result for each operation that ran. */
  readonly results: readonly OperationResult<Value>[];
}

export interface OperationResult<Value> {
  /** The number of keys that were put, were deleted, or are in the range of a `get`, whatever its `limit`. */
  readonly count: number;
  readonly entries: readonly Entry<Value>[];
}

export function leaseIdOf(lease: LeaseReference | null | undefined): number {
  return typeof lease === 'object' && lease !== null ? lease.id : (lease ?? 0);
}

/** Returns the cluster that granted the lease. Null if there is no lease. */
export function originOfLease(lease: LeaseReference | null | undefined, originOf: OriginOf): string | null {
  const id = leaseIdOf(lease);
  const own = typeof lease === 'object' ? lease?.clusterId : null;
  return id === 0 ? null : (own ?? originOf(identifiers.lease(id)));
}

/** Returns the cluster that issued a valid comparison's operand. Null if any cluster will do. */
export function originOfComparison<Value>(comparison: Comparison<Value>, originOf: OriginOf): string | null {
  if ('lock' in comparison) {
    const { name, token, clusterId } = comparison.lock;
    return clusterId ?? originOf(identifiers.token(name, token));
  }
  if ('lease' in comparison) return originOfLease(comparison.lease, originOf);
  const { key, modRevision, createRevision } = comparison as {
    key: string;
    modRevision?: number;
    createRevision?: number;
  };
  const revision = modRevision ?? createRevision;
  return revision ? originOf(identifiers.keyRevision(key, revision)) : null;
}

export function conditionOf<Value>(comparison: Comparison<Value>): Condition {
  checkOptions(comparison, COMPARISON_FIELDS);
  if ('lock' in comparison) {
    checkOptions(comparison, ['lock']);
    return ['lock', checkedText('lock.name', comparison.lock?.name), comparison.lock.token];
  }
  const [target, ...others] = TARGETS.filter((name) => name in comparison);
  if (target === undefined || others.length > 0)
    invalid(`compare: expected exactly one of ${TARGETS.join(', ')}`);
  const given = (comparison as Record<string, unknown>)[target];
  // Only a value can be undefined in the store.
  if (given === undefined && target !== 'value')
    invalid(
      `compare: found undefined as \`${target}\`. To require ${target === 'lease' ? 'no lease, write null' : 'a missing key, write 0'}`,
    );
  const operand = target === 'lease' ? leaseIdOf(given as LeaseReference) : encodeValue(given);
  return [target, checkedText('key', comparison.key), comparison.operator ?? '=', operand];
}

const COMPARISON_FIELDS = ['key', 'operator', 'lock', ...TARGETS];

export function stepOf<Value>(operation: Operation<Value>): Step {
  checkObject(operation);
  if ('put' in operation) {
    checkOptions(operation, ['put', 'value', 'lease', 'previous']);
    const { put, value, lease, previous } = operation;
    return ['put', checkedText('key', put), encodeValue(value), leaseIdOf(lease), previous === true];
  }
  if ('delete' in operation) {
    checkOptions(operation, ['delete', 'previous']);
    return ['delete', ...selected(operation.delete), operation.previous === true];
  }
  checkOptions(operation, ['get', 'limit']);
  return ['get', ...selected(operation.get), operation.limit ?? LIMITS.keys];
}

function selected(keys: string | KeySelector): Bounds {
  if (typeof keys === 'string') return boundsOf({ key: keys });
  checkOptions(keys, SELECTOR_OPTIONS);
  return boundsOf(keys);
}
