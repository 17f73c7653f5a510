// A row has at most 1 MiB, but it can decode to thousands of times as much. Every member decodes it for its indexes, at each restore
// and for each read, so a leader must not store one that a member's heap cannot hold.
import { sparseBytesOf } from '../../common/codec/object-layouts.ts';
import { ItemReader } from '../../common/items/item-reader.ts';
import { ASK_MEMBERS_FROM_BYTES } from '../../common/memory-factors.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { asData, checkData, DEPTH_MAX } from '../data.ts';
import { ROW_BYTES_MAX } from './row-writer.ts';

/** Returns the heap that one decoded row may take. */
export type RowHeapMax = () => number;

/** The heap of a part of a decoded row, in bytes. A short array has room for 17 items, because it is filled one by one. */
const Size = { slot: 8, object: 56, array: 184, binary: 216 } as const;

/**
 * Like `asData`, for a row. Each value takes at least one byte, so `encodeRow` refuses a row with more values than it may have
 * bytes. Such a row is checked but not copied, because a large input and its copy may not fit into the heap together.
 *
 * @param heapMax - Heaps differ, so only a leader that runs handlers alone may give this.
 * @throws CommandRefused if the value is not data, or RangeError if it takes more than `heapMax`.
 */
export function asRow<Value>(value: Value, root: string, heapMax: RowHeapMax | null): Value {
  const size = { values: 0, bytes: 0 };
  measure(value, size, 0);
  if (size.values > ROW_BYTES_MAX) {
    checkData(value, root);
    return value;
  }
  checkHeap(size.bytes, heapMax);
  return asData(value, root);
}

/** Returns a reader of an operator's rows, which stops in the middle of a row that takes more than `heapMax`. */
export function operatorRows(data: Uint8Array, heapMax: RowHeapMax): Pick<ItemReader, 'isAtEnd' | 'read'> {
  let bytes = 0;
  const items = new ItemReader(bufferOf(data), (object) => {
    bytes += Size.object + sparseBytesOf(object);
    checkHeap(bytes, heapMax);
  });
  return {
    get isAtEnd() {
      return items.isAtEnd;
    },
    read() {
      bytes = 0;
      return items.read();
    },
  };
}

function checkHeap(bytes: number, heapMax: RowHeapMax | null): void {
  if (bytes <= ASK_MEMBERS_FROM_BYTES || heapMax === null || bytes <= heapMax()) return;
  throw new RangeError(
    `the row would take more than ${Math.floor(heapMax() / 2 ** 20)} MiB of a member's heap each time that it is read. Divide it into ` +
      'several rows. An object whose keys are small numbers takes the most, so store such data as an array of pairs',
  );
}

/** Adds the values that a copy would have, and stops once they are too many for a row. */
function measure(value: unknown, size: { values: number; bytes: number }, depth: number): void {
  size.values += 1;
  size.bytes += Size.slot;
  if (typeof value !== 'object' || value === null || depth === DEPTH_MAX) return;
  if (Array.isArray(value)) {
    size.bytes += Size.array;
    for (let at = 0; at < value.length && size.values <= ROW_BYTES_MAX; at += 1)
      measure(value[at], size, depth + 1);
  } else if (Object.getPrototypeOf(value) === Object.prototype) measureFields(value, size, depth);
  else size.bytes += Size.binary;
}

function measureFields(object: object, size: { values: number; bytes: number }, depth: number): void {
  size.bytes += Size.object + sparseBytesOf(object);
  for (const name in object) {
    const field: unknown = object[name as never];
    if (field !== undefined && size.values <= ROW_BYTES_MAX) measure(field, size, depth + 1);
  }
}
