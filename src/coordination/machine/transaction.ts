import { Buffer } from 'node:buffer';
import { CommandRefused } from '../../common/errors.ts';
import type { TimedMeta } from '../../index.ts';
import type { CoordinationRefusal } from '../errors.ts';
import { contains, sortKey } from '../key-order.ts';
import {
  type Commands,
  type Condition,
  LIMITS,
  type PutResult,
  type Step,
  type StepResult,
  type Stored,
  TARGETS,
} from '../protocol.ts';
import { check, checkInteger, checkKey, checkList, checkValue, refuse, sizeOf } from './checks.ts';
import { answerOf, type Item } from './item.ts';
import type { State } from './state.ts';

/** Runs a transaction with etcd's semantics. It makes at most one revision, and changes nothing if refused. */
export function transact(
  state: State,
  meta: TimedMeta,
  conditions: readonly Condition[],
  success: readonly Step[],
  failure: readonly Step[],
): ReturnType<Commands['transaction']> {
  const { keys, settings } = state;
  checkList('comparisons', conditions, LIMITS.steps);
  for (const condition of conditions) checkCondition(condition);
  checkBranch(success, settings.valueBytesMax);
  checkBranch(failure, settings.valueBytesMax);
  const succeeded = conditions.every((condition) => holds(state, condition));
  const { size, bytes } = keys;
  const results: StepResult[] = [];
  try {
    let answerBytes = 0;
    let answerKeys = 0;
    for (const step of succeeded ? success : failure) {
      const [count, items] = run(state, meta, step);
      for (const item of items) answerBytes += item.bytes;
      // The margin admits one value of the maximum size with its key.
      if (answerBytes > LIMITS.bytes + LIMITS.keyBytes) tooLarge(`returns more than ${LIMITS.bytes} bytes`);
      answerKeys += items.length;
      if (answerKeys > LIMITS.answerKeys && (meta.version ?? 1) >= 2)
        tooLarge(`returns more than ${LIMITS.answerKeys} entries`);
      results.push([count, items.map(answerOf)]);
    }
    checkGrowth(state, size, bytes);
  } catch (error) {
    keys.rollBack();
    throw error;
  }
  keys.commit(meta);
  return [keys.revision, succeeded, results];
}

/** Does the same as a transaction with one put, without its lists. Returns the new revision. */
export function putAlone(state: State, meta: TimedMeta, key: string, value: Stored, lease: number): number {
  const { keys, settings } = state;
  checkPut(key, value, lease, settings.valueBytesMax);
  const { size, bytes } = keys;
  try {
    put(state, meta, key, value, lease);
    checkGrowth(state, size, bytes);
  } catch (error) {
    keys.rollBack();
    throw error;
  }
  keys.commit(meta);
  return keys.revision;
}

/** Applies each put as if it were a command of its own. One that is refused does not affect the others. */
export function putEach(state: State, meta: TimedMeta, fields: readonly Stored[]): PutResult[] {
  checkList('fields', fields, 3 * LIMITS.steps);
  const results: PutResult[] = [];
  for (let at = 0; at < fields.length; at += 3) {
    try {
      results.push(
        putAlone(state, meta, fields[at] as string, fields[at + 1] as Stored, fields[at + 2] as number),
      );
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
      results.push([(error.details as { coordination: CoordinationRefusal }).coordination, error.message]);
    }
  }
  return results;
}

/** A store that is above a lowered limit still accepts the transactions that do not make it grow. */
function checkGrowth({ keys, settings }: State, sizeBefore: number, bytesBefore: number): void {
  if (keys.size > Math.max(sizeBefore, settings.keysMax))
    refuse('store-full', `the store would exceed keysMax (${settings.keysMax})`);
  if (keys.bytes > Math.max(bytesBefore, settings.storeBytesMax))
    refuse('store-full', `the store would exceed storeBytesMax (${settings.storeBytesMax})`);
}

function run(state: State, meta: TimedMeta, step: Step): [count: number, items: readonly Item[]] {
  const { keys } = state;
  // A result has no next page, so the range is not cut short. `transact` refuses one that is too large.
  if (step[0] === 'get') return keys.range(step[1], step[2], step[3]);
  const room = LIMITS.keys - keys.uncommittedChanges;
  if (step[0] === 'delete') {
    const [count, items] = keys.range(step[1], step[2], room);
    if (count > room) tooLarge(`changes more than ${LIMITS.keys} keys`);
    for (const item of items) keys.delete(item.key, item);
    return [count, step[3] ? items : []];
  }
  const [, key, value, lease, returnsPrevious] = step;
  if (room === 0) tooLarge(`changes more than ${LIMITS.keys} keys`);
  const before = put(state, meta, key, value, lease);
  return [1, returnsPrevious && before !== undefined ? [before] : []];
}

/** Returns the previous item. */
function put(
  { keys, leases }: State,
  meta: TimedMeta,
  key: string,
  value: Stored,
  lease: number,
): Item | undefined {
  if (lease !== 0) leases.require(lease, meta);
  const before = keys.put(key, value, lease);
  if (lease !== 0 && keys.countOfLease(lease) > LIMITS.keys)
    refuse('lease-full', `lease ${lease} already has ${LIMITS.keys} keys`);
  return before;
}

function holds({ keys, locks }: State, condition: Condition): boolean {
  if (condition[0] === 'lock') return locks.isHeld(condition[1], condition[2]);
  const [target, key, operator, operand] = condition;
  const item = keys.get(key);
  // As in etcd, a missing key has no value to compare, even with `!=`, and its other fields are 0.
  const actual = target === 'value' ? item?.value : (item?.[target] ?? 0);
  if (actual === undefined) return false;
  const order = compare(actual, operand);
  if (operator === '=') return order === 0;
  if (operator === '!=') return order !== 0;
  return operator === '<' ? order < 0 : order > 0;
}

/** Returns NaN for values that differ and have no order: any but two strings or two numbers. */
function compare(a: Stored, b: Stored): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  if (typeof a === 'string' && typeof b === 'string') return a === b ? 0 : sortKey(a) < sortKey(b) ? -1 : 1;
  return typeof a === 'object' && typeof b === 'object' && Buffer.compare(a, b) === 0 ? 0 : Number.NaN;
}

function checkCondition(condition: Condition): void {
  check(Array.isArray(condition), 'a comparison');
  checkKey(condition[1]);
  if (condition[0] === 'lock') checkInteger('token', condition[2]);
  else {
    const [target, , operator, operand] = condition;
    check(TARGETS.includes(target), 'the target of a comparison');
    check(['=', '!=', '<', '>'].includes(operator), "the operator '=', '!=', '<' or '>'");
    if (target === 'value') checkValue(operand, LIMITS.bytes);
    else checkInteger(target, operand as number);
  }
}

function checkBranch(steps: readonly Step[], valueBytesMax: number): void {
  checkList('operations', steps, LIMITS.steps);
  let bytes = 0;
  for (const step of steps) {
    check(Array.isArray(step) && ['put', 'delete', 'get'].includes(step[0]), 'an operation');
    if (step[0] === 'put') {
      checkPut(step[1], step[2], step[3], valueBytesMax);
      bytes += sizeOf(step[2]);
    } else check(typeof step[1] === 'string' && (step[2] === null || typeof step[2] === 'string'), 'a range');
    if (step[0] === 'get') checkInteger('limit', step[3], 0, LIMITS.keys);
  }
  if (bytes > LIMITS.bytes) tooLarge(`writes more than ${LIMITS.bytes} bytes`);
  // As in etcd, a revision changes each key at most once, and the branch that does not run is checked too.
  for (const step of steps) {
    if (step[0] === 'put' && steps.some((other) => other !== step && writes(other, step[1])))
      refuse('duplicate-key', `the transaction writes the key ${JSON.stringify(step[1])} twice`);
  }
}

function checkPut(key: string, value: Stored, lease: number, valueBytesMax: number): void {
  checkKey(key);
  checkValue(value, valueBytesMax);
  checkInteger('lease', lease);
}

function writes(step: Step, key: string): boolean {
  return step[0] === 'put' ? step[1] === key : step[0] === 'delete' && contains([step[1], step[2]], key);
}

function tooLarge(what: string): never {
  refuse('transaction-too-large', `the transaction ${what}`);
}
