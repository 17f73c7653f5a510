import { unpackValue } from '../../common/codec/value-unpacker.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { ownCopy } from '../../platform/bytes/own-copy.ts';
import { bytesOfKept, type KeptAnswer } from './session-content.ts';

/** Up to this length, a string takes less heap than the two objects of a buffer, and much less time to allocate and free. */
const TEXT_BYTES_MAX = 160;

/** A result that the leader has encoded with the default codec. It is both the outcome of `apply` and the answer that a session keeps. */
export class EncodedResult implements KeptAnswer {
  readonly kind = 'result';
  readonly isRefusal = false;
  readonly bytes: Uint8Array | string;

  /** Copies the result, because an idle session must not keep the memory of the log alive. */
  constructor(entry: Uint8Array, from: number, to: number) {
    this.bytes =
      to - from <= TEXT_BYTES_MAX
        ? bufferOf(entry).toString('latin1', from, to)
        : ownCopy(entry.subarray(from, to));
  }

  get value(): unknown {
    return unpackValue(bytesOfKept(this.bytes), false);
  }
}

/** The outcome of a session's entry with such a result. `result` is made on demand, because only the caller's replica reads it. */
export class ExecutedEncoded {
  readonly kind = 'executed';
  readonly answer: EncodedResult;

  constructor(answer: EncodedResult) {
    this.answer = answer;
  }

  get result(): Uint8Array {
    return bytesOfKept(this.answer.bytes);
  }
}
