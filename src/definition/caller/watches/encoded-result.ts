// An event stream needs a result's value only while it makes the JSON, and that value can take many times as much as its bytes.
import { untrustedMsgpackCodec } from '../../../common/codec/command-codec.ts';
import { PackedReader } from '../../../common/codec/packed-check.ts';
import type { WatchedResult } from '../../../common/watches/protocol.ts';
import { type Outcome, settle } from '../../base/envelope.ts';
import type { VersionedResult } from './shared-value.ts';

const codec = untrustedMsgpackCodec<unknown>();
const results = new WeakMap<WatchedResult, VersionedResult>();

/** Returns a result that keeps no decoded value. @throws CommandRefused if the query has refused. */
export function encodedResultOf(watched: WatchedResult): VersionedResult {
  return results.getOrInsertComputed(watched, ({ outcome }) => {
    const result = (): unknown => settle(codec.decode(outcome) as Outcome);
    if (outcome[1] !== 1) result();
    return { result, bytes: outcome.length, version: new AnswerReader(outcome).version() };
  });
}

/** Reads `[1, answer]` or `[1, answer, version]`. */
class AnswerReader extends PackedReader {
  version(): number | undefined {
    if (this.bytes[0] !== 0x93) return undefined;
    this.skip(2);
    this.value(1);
    return codec.decode(this.bytes.subarray(this.at)) as number;
  }
}
