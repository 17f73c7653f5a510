import { msgpackCodec } from '../../src/common/codec/command-codec.ts';
import { decodeRow } from '../../src/definition/tables/row-reader.ts';
import { TimerTable } from '../../src/node/time/timer-table.ts';

export const DATE = Date.UTC(2027, 0);
const codec = msgpackCodec();
export const hex = (bytes) => Buffer.from(bytes).toString('hex');

/** Leads a replica as the cluster with this id and date, from this index on. */
export function lead(replica, { clusterId = 'first', time = DATE, index = 0 } = {}) {
  const draft = replica.internals.evaluation.draft({
    version: 1,
    clusterId,
    entryBytesMax: 2 ** 20,
    timers: new TimerTable(),
    sequences: new Map(),
    newStamp: () => ({ time, seed: 'ab'.repeat(32) }),
    lagMs: () => 0,
    shortage: () => null,
  });
  draft.reset();
  const entries = [];
  const apply = ({ entry }) => {
    entries.push(hex(entry));
    return replica.apply(entry);
  };
  return {
    entries,
    call: (name, input, head: unknown = 3, ...keyed) =>
      apply(draft.open('n1', codec.encode([head, name, input, ...keyed]), false)(index + entries.length)),
    fire: (timer) => apply(draft.fire(timer, index + entries.length)),
  };
}

/** Decodes a task in the answer to a round. */
export const taskIn = (row) => decodeRow(Buffer.from(row).toString('latin1'));
