// A row has at most 1 MiB, but it can weigh a hundred times as much. Every member decodes it for its indexes, at each restore and for
// each read. Heaps differ, so only a leader that runs handlers alone checks the weight limit.
import { weightOfData, weightWithoutParts } from '../../common/codec/weight.ts';
import { CommandFailed } from '../../common/errors.ts';
import { ItemReader } from '../../common/items/item-reader.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { asData, checkData, DEPTH_MAX } from '../base/data.ts';
import { ROW_BYTES_MAX } from './row-writer.ts';

/** A handler's failure that its caller gets as it is. */
export class TooHeavy extends CommandFailed {
  override readonly name = 'CommandFailed';
}

/** The parts of `Shared` that a check of the limit uses. */
interface Limited {
  readonly weights: WeightLimit | null;
  writeFailure: Error | null;
}

/**
 * Fails the running handler, even if it catches the error.
 *
 * @param subject - See `WeightLimit.explain`.
 * @throws TooHeavy if the weight exceeds the limit.
 */
export function checkWeight(shared: Limited, weight: number, subject: string): void {
  const { weights } = shared;
  if (weights === null || weight <= weights.maxOf('command')) return;
  shared.writeFailure ??= new TooHeavy(weights.explain('command', weight, subject), { reason: 'too-large' });
  throw shared.writeFailure;
}

/** Like `checkWeight`, for a row with this encoded length. */
export function checkRowWeight(shared: Limited, row: unknown, length: number): void {
  if (shared.weights?.mayExceed('command', length)) checkWeight(shared, weightOfData(row), 'the row weighs');
}

/**
 * Like `asData`, for a row. Each value takes at least one byte, so `encodeRow` refuses a row with more values than it may have
 * bytes. Such a row is checked but not copied, because a large input and its copy may not fit into the heap together.
 *
 * @throws CommandRefused if the value is not data.
 */
export function asRow<Value>(value: Value, root: string): Value {
  if (countValues(value, 0, 0) <= ROW_BYTES_MAX) return asData(value, root);
  checkData(value, root);
  return value;
}

/** Returns a reader of an operator's rows, which throws `TooHeavy` in the middle of a row that exceeds the limit. */
export function operatorRows(data: Uint8Array, { weights }: Limited): Pick<ItemReader, 'isAtEnd' | 'read'> {
  let weight = 0;
  const items = new ItemReader(bufferOf(data), (part) => {
    if (typeof part !== 'object') return;
    weight += weightWithoutParts(part);
    checkWeight({ weights, writeFailure: null }, weight, 'the row weighs at least');
  });
  return {
    get isAtEnd() {
      return items.isAtEnd;
    },
    read() {
      weight = 0;
      return items.read();
    },
  };
}

/** Adds the values that a copy would have to `before`, and stops once they are too many for a row. */
function countValues(value: unknown, before: number, depth: number): number {
  let count = before + 1;
  if (typeof value !== 'object' || value === null || depth === DEPTH_MAX) return count;
  if (Array.isArray(value))
    for (let at = 0; at < value.length && count <= ROW_BYTES_MAX; at += 1)
      count = countValues(value[at], count, depth + 1);
  else if (Object.getPrototypeOf(value) === Object.prototype)
    for (const name in value) {
      const field: unknown = value[name as never];
      if (field !== undefined && count <= ROW_BYTES_MAX) count = countValues(field, count, depth + 1);
    }
  return count;
}
