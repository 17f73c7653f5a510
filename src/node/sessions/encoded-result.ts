import { Buffer } from 'node:buffer';
import { unpackValue } from '../../common/codec/value-unpacker.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { bytesOfKept, type KeptAnswer } from './session-content.ts';

/** Up to this length, a string takes less heap than the two objects of a buffer, and much less time to allocate and free. */
const TEXT_BYTES_MAX = 160;

/**
 * A result that the leader has encoded with the default codec. One object is the outcome of `apply`, the answer that the session
 * keeps, and the outcome of the session's entry, because most replicas have no caller who would read any of them.
 */
export class EncodedResult implements KeptAnswer {
  readonly kind = 'result';
  readonly isRefusal = false;
  readonly bytes: Uint8Array | string;

  /** Copies the result, because an idle session must not keep the memory of the log alive. */
  constructor(entry: Uint8Array, from: number, to: number) {
    this.bytes =
      to - from <= TEXT_BYTES_MAX
        ? bufferOf(entry).toString('latin1', from, to)
        : Buffer.from(new Uint8Array(entry.subarray(from, to)).buffer);
  }

  get value(): unknown {
    return unpackValue(bytesOfKept(this.bytes), false);
  }
}

/** The outcome of a session's entry. Only the replica of the caller reads `result`. */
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
