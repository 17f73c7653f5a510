import { Packr, Unpackr } from 'msgpackr';
import { bufferOf } from '../doors/buffer-of.ts';
import { shown } from '../raft/option-mistakes.ts';
import { holdsItself } from './holds-itself.ts';
import { logMemory } from './log-memory.ts';
import { checkPacked } from './packed-check.ts';
import type { CommandCodec } from './state-machine.ts';
import { unpackedBytes, ValuePacker } from './value-packer.ts';

/**
 * The default codec: it gives back what it was given, or refuses it (ValueRefused). It takes text, numbers, bigints,
 * booleans, null and undefined; dates, buffers and typed arrays; regular expressions, as far as every replica's Node
 * knows them; the language's own errors, without their stack; and plain objects, arrays and sets of all that.
 */
export function msgpackCodec<Command>(): CommandCodec<Command> {
  return codecWith(new ValuePacker());
}

/** The same for the commands of one log. */
export function logCodec<Command>(): CommandCodec<Command> {
  return codecWith(new ValuePacker(logMemory()));
}

/**
 * Of a value that the default codec refuses, what the first release kept: plain data in its place, as far as msgpackr knows any.
 *
 * @throws where there is none, or nobody could read it.
 */
export function packedLoosely(value: unknown): Uint8Array {
  if (holdsItself(value)) throw new RangeError('it holds itself');
  const bytes = Uint8Array.prototype.slice.call(loose.pack(value));
  loose.unpack(bytes);
  return bytes;
}

const loose = new Packr({ useRecords: false, moreTypes: true, copyBuffers: true });

function codecWith<Value>(packer: ValuePacker): CommandCodec<Value> {
  // Buffers are copied: else what was unpacked shows the bytes themselves, which stay in the log or for a session's
  // retries, and whoever changes what they were given would change those too.
  const unpackr = new Unpackr({ useRecords: false, copyBuffers: true });
  return {
    encode: (value) => packer.pack(value),
    decode: (bytes) => (unpackedBytes(bytes) ?? unpack(unpackr, bytes)) as Value,
  };
}

/** msgpackr prepares each buffer that is new to it, which takes longer than to unpack a small value. So those go through one. */
function unpack(unpackr: Unpackr, bytes: Uint8Array): unknown {
  if (bytes.length > passage.length) return unpackr.unpack(bufferOf(bytes));
  passage.set(bytes);
  return unpackr.unpack(passage, bytes.length);
}

const passage = Buffer.alloc(4096);

/** The same for bytes that somebody else sends. @throws RangeError from `decode` when they are no value of this codec's. */
export function foreignMsgpackCodec<Value>(): CommandCodec<Value> {
  // What it makes leaves soon, and may share its memory.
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
 * A codec of the user's, as a node uses it. What it encodes is checked, and copied, since it may be a part of something
 * that goes on changing. What it decodes is a Buffer on every replica, wherever the bytes come from: a leader has its own,
 * others what their transport or disk gave, and `bytes.toString()` is text for one and a list of numbers for another. Its memory is
 * nobody else's: what was read there may be changed, or handed to a worker, and the log stays as it is.
 *
 * @param option - the one it was given as.
 */
export function userCodec<Value>(
  option: 'codec' | 'resultCodec' | 'queryCodec' | 'answerCodec',
  codec: CommandCodec<Value>,
): CommandCodec<Value> {
  return {
    encode(value) {
      const bytes: unknown = codec.encode(value);
      if (bytes instanceof Uint8Array) return new Uint8Array(bytes);
      const found = typeof bytes === 'string' ? 'a string' : shown(bytes);
      throw new TypeError(`${option}.encode gave ${found}; it has to give bytes, as Buffer.from(text) does`);
    },
    decode: (bytes) => codec.decode(bufferOf(new Uint8Array(bytes))),
  };
}
