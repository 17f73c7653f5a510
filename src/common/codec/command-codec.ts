import { types } from 'node:util';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { Allocate } from '../../transport/wire/byte-writer.ts';
import { hiddenInCall, hiddenInValue } from './hidden-data.ts';
import { logMemory } from './log-memory.ts';
import { warnOfLostMethods } from './lost-methods.ts';
import { appliedRegExpRefusal } from './regexp-refusal.ts';
import { unpackedBytes, ValuePacker } from './value-packer.ts';
import { unpackValue } from './value-unpacker.ts';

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
 * - dates, buffers, and typed arrays other than `Float16Array`;
 * - regular expressions without modifiers or duplicate group names;
 * - errors that have only a name, a message and a cause, without their stack;
 * - plain objects, arrays and sets of these;
 * - class instances, which decode to the result of their `toJSON()`, or else to a plain object of their own
 *   enumerable fields. Methods, getters of the class and `#private` fields are lost. A node or a client therefore
 *   refuses a command with such a getter or field. A `Temporal` value decodes to its ISO 8601 text.
 */
export function msgpackCodec<Command>(): CommandCodec<Command> {
  return codecWith(new ValuePacker());
}

/**
 * Returns the default codec for the commands of one log. To save memory, it places small encoded commands
 * side by side in shared buffers.
 *
 * @param dropped - See `logMemory`.
 */
export function logCodec<Command>(dropped?: () => number): CommandCodec<Command> {
  return codecWith(ofCommands(new ValuePacker(logMemory(dropped))));
}

function ofCommands(packer: ValuePacker): ValuePacker {
  packer.onLostClass = warnOfLostMethods;
  packer.hiddenData = hiddenInCall;
  return packer;
}

/** Returns the codec for the events of `meta.emit`. */
export function eventCodec(allocate?: Allocate): CommandCodec<unknown> {
  return codecWith(new ValuePacker(allocate, appliedRegExpRefusal));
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

function codecWith<Value>(packer: ValuePacker, isUntrusted = false): CommandCodec<Value> {
  return {
    encode: (value) => packer.pack(value),
    decode: (bytes) => (unpackedBytes(bytes) ?? unpackValue(bytes, isUntrusted)) as Value,
  };
}

/**
 * Returns the default codec for bytes received from another process. Its `decode` validates the bytes first,
 * and throws a RangeError if they are not a value that this codec could have encoded.
 */
export function untrustedMsgpackCodec<Value>(): CommandCodec<Value> {
  // The encoded bytes are sent and released quickly, so they can use Node's shared buffer pool.
  return codecWith(new ValuePacker(Buffer.allocUnsafe), true);
}

/** Like `untrustedMsgpackCodec`, for the values of keys. It refuses an instance that would be stored without its data. */
export function storedValueCodec(): CommandCodec<unknown> {
  const packer = new ValuePacker(Buffer.allocUnsafe);
  packer.hiddenData = hiddenInValue;
  return codecWith(packer, true);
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
      if (types.isUint8Array(bytes)) return new Uint8Array(bytes);
      const found = typeof bytes === 'string' ? 'a string' : formatValue(bytes);
      throw new TypeError(
        `${option}.encode returned ${found}; it must return bytes, such as Buffer.from(text)`,
      );
    },
    decode: (bytes) => codec.decode(bufferOf(new Uint8Array(bytes))),
  };
}

/**
 * Returns the codec for values that pass between a client and a node: the user's, or else the default.
 *
 * @param allocate - Replaces Node's pool, for bytes that are not released at once.
 */
export function remoteCodec<Value>(
  name: Parameters<typeof userCodec>[0],
  codec: CommandCodec<Value> | undefined,
  allocate: Allocate = Buffer.allocUnsafe,
): CommandCodec<Value> {
  if (codec !== undefined) return userCodec(name, codec);
  const packer = new ValuePacker(allocate);
  if (name === 'queryCodec') packer.hiddenData = hiddenInCall;
  return codecWith(name === 'codec' ? ofCommands(packer) : packer, true);
}
