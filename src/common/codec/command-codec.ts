import { Packr, Unpackr } from 'msgpackr';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { formatValue } from '../../raft/option-validation.ts';
import { hasCircularReference } from './circular-reference.ts';
import { logMemory } from './log-memory.ts';
import { checkPacked } from './packed-check.ts';
import { appliedRegExpRefusal } from './regexp-refusal.ts';
import { unpackedBytes, ValuePacker } from './value-packer.ts';

/** Converts commands, or other values, to and from bytes. The default is `msgpackCodec`. */
export interface CommandCodec<Command> {
  /**
   * Encodes a value. Never return bytes that `decode` cannot read, because such a command stops every
   * replica. An error thrown here rejects the call to `propose`.
   */
  encode(command: Command): Uint8Array;
  /**
   * Decodes a value. `bytes` is a `Buffer` that the codec may keep or modify. An error thrown while decoding
   * a command is handled like an error from `apply`: it stops the replica, unless it is a `CommandRefused`.
   */
  decode(bytes: Uint8Array): Command;
}

/**
 * Returns the default codec, which uses MessagePack. `encode` throws `ValueRefused` for a value that would
 * visibly lose data, such as a `Map`, a function or a promise.
 *
 * Supported values:
 *
 * - strings, numbers, bigints, booleans, null and undefined;
 * - dates, buffers and typed arrays;
 * - regular expressions whose syntax every supported Node version can parse;
 * - errors that have only a name, a message and a cause, without their stack;
 * - plain objects, arrays and sets of these;
 * - class instances, which decode to the result of their `toJSON()`, or else to a plain object of their own
 *   enumerable fields. Methods, getters of the class and `#private` fields are lost.
 */
export function msgpackCodec<Command>(): CommandCodec<Command> {
  return codecWith(new ValuePacker());
}

/**
 * Returns the default codec for the commands of one log. To save memory, it places small encoded commands
 * side by side in shared buffers.
 */
export function logCodec<Command>(): CommandCodec<Command> {
  return codecWith(new ValuePacker(logMemory()));
}

/** Returns the codec for the events of `meta.emit`. Like `logCodec`, it places small values in shared buffers. */
export function eventCodec(): CommandCodec<unknown> {
  return codecWith(new ValuePacker(logMemory(), appliedRegExpRefusal));
}

/** A codec for the results that sessions store. */
export interface ResultCodec<Result> extends CommandCodec<Result> {
  /** Returns whether the last encoded result contained a class instance, which decodes to plain data. */
  lostClass?(): boolean;
}

/** Returns the default codec for the results that sessions store. */
export function defaultResultCodec<Result>(): ResultCodec<Result> {
  const packer = new ValuePacker(undefined, appliedRegExpRefusal);
  return { ...codecWith<Result>(packer), lostClass: () => packer.lostClass };
}

/**
 * Encodes a value that the default codec refuses. Like Kontiki's first release, it lets msgpackr substitute
 * plain data where it can, so information may be lost.
 *
 * @throws if the value is circular, or cannot be encoded or decoded even with loss.
 */
export function packLossy(value: unknown): Uint8Array {
  if (hasCircularReference(value)) throw new RangeError('the value contains a circular reference');
  const bytes = Uint8Array.prototype.slice.call(lossyPackr.pack(value));
  lossyPackr.unpack(bytes);
  return bytes;
}

const lossyPackr = new Packr({ useRecords: false, moreTypes: true, copyBuffers: true });

function codecWith<Value>(packer: ValuePacker): CommandCodec<Value> {
  // Copy buffers when decoding. Otherwise a decoded value would alias bytes that remain in the log or in a
  // session's cached results, and a caller that modified the value would corrupt them.
  const unpackr = new Unpackr({ useRecords: false, copyBuffers: true });
  return {
    encode: (value) => packer.pack(value),
    decode: (bytes) => (unpackedBytes(bytes) ?? unpack(unpackr, bytes)) as Value,
  };
}

/**
 * Decodes small values through one reused scratch buffer. msgpackr does setup work for every buffer that it
 * has not seen before, which takes longer than decoding a small value.
 */
function unpack(unpackr: Unpackr, bytes: Uint8Array): unknown {
  if (bytes.length > scratchBuffer.length) return unpackr.unpack(bufferOf(bytes));
  scratchBuffer.set(bytes);
  return unpackr.unpack(scratchBuffer, bytes.length);
}

const scratchBuffer = Buffer.alloc(4096);

/**
 * Returns the default codec for bytes received from another process. Its `decode` validates the bytes first,
 * and throws a RangeError if they are not a value that this codec could have encoded.
 */
export function untrustedMsgpackCodec<Value>(): CommandCodec<Value> {
  // The encoded bytes are sent and released quickly, so they can use Node's shared buffer pool.
  const codec = codecWith<Value>(new ValuePacker(Buffer.allocUnsafe));
  return {
    encode: codec.encode,
    decode: (bytes) => {
      checkPacked(bytes);
      return codec.decode(bytes);
    },
  };
}

/**
 * Wraps a user-supplied codec for use by a node.
 *
 * The result of `encode` is type-checked and copied, because it may be a view of memory that the user keeps
 * modifying.
 *
 * `decode` always receives a `Buffer`. Otherwise the type would differ between the leader, which encoded the
 * bytes, and replicas that read them from the transport or disk, and `bytes.toString()` would return text on
 * one and a list of numbers on another. The buffer is a private copy, so user code can modify it or transfer
 * it to a worker without affecting the log.
 *
 * @param option - The name of the option that supplied the codec, for error messages.
 */
export function userCodec<Value>(
  option: 'codec' | 'resultCodec' | 'queryCodec' | 'answerCodec',
  codec: CommandCodec<Value>,
): CommandCodec<Value> {
  return {
    encode(value) {
      const bytes: unknown = codec.encode(value);
      if (bytes instanceof Uint8Array) return new Uint8Array(bytes);
      const found = typeof bytes === 'string' ? 'a string' : formatValue(bytes);
      throw new TypeError(
        `${option}.encode returned ${found}; it must return bytes, such as Buffer.from(text)`,
      );
    },
    decode: (bytes) => codec.decode(bufferOf(new Uint8Array(bytes))),
  };
}

/** Returns the codec for values that pass between a client and a node: the user's, or else the default. */
export function remoteCodec<Value>(
  name: Parameters<typeof userCodec>[0],
  codec: CommandCodec<Value> | undefined,
): CommandCodec<Value> {
  return codec === undefined ? untrustedMsgpackCodec() : userCodec(name, codec);
}
