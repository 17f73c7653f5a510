import { expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { encodeItems } from '../../../src/common/items/items.ts';
import { encodeSessionRecord } from '../../../src/common/sessions/session-record.ts';
import { withSnapshotHead } from '../../../src/node/snapshots/snapshot-head.ts';
import { RowReplay } from '../../../src/service/archive/rows/row-replay.ts';
import { encodeActivation, encodeContentRecord } from '../../../src/storage/library-format.ts';

/** Puts the row `x` under the key `k` of the table `t`. */
const WRITES = Buffer.from('\x01t\x01k\x01x', 'latin1');
const stamp = { time: 0, seed: '0'.repeat(64) };
const versions = { format: 3, stateMachine: 1, stamped: true, index: 1 };

/** Returns the positions of the entries that write a row. */
async function writing(...payloads) {
  const head = { timeMs: 0, timeStepMaxMs: 0, resultBytesMax: 0, sessions: [], versions };
  const content = () => withSnapshotHead(head, encodeItems([['kontiki.tables', 2]]));
  const replay = await RowReplay.after({ header: { size: 1000 }, content });
  const effects = payloads.map((payload, at) =>
    replay.apply({ kind: 'session', index: 10 + at, term: 1, payload }),
  );
  return effects.flatMap((effect, at) => (effect?.writes.length ? at : []));
}

it('a command writes only if its session lets it run', async () => {
  const limits = { timeoutMs: 100, window: 8, sessionsMax: 8, resultBytesMax: 100, timeStepMaxMs: 1000 };
  const id = { index: 10, salt: '0'.repeat(16) };
  const command = msgpackCodec().encode([2, 'put', 0, [1, null], WRITES, []]);
  const call = (sequence, stampMs) =>
    encodeSessionRecord({ kind: 'command', id, sequence, lowestUnanswered: 1, command }, stampMs);
  const open = encodeSessionRecord({ kind: 'open', salt: id.salt, ...limits }, 0);
  expect(await writing(open, call(1, 1), call(1, 2), call(2, 3), call(3, 500))).toEqual([1, 3]);
});

it("a migration's parts count only at an activation that raises the version", async () => {
  const part = (bytes) =>
    encodeContentRecord({ isFirst: true, bytes: Buffer.concat([Uint8Array.of(1), bytes]) });
  const activate = (stateMachine) => encodeActivation({ ...versions, stateMachine, stamp, manifest: '2' });
  expect(await writing(part(WRITES), activate(1), part(WRITES), activate(2), activate(3))).toEqual([3]);
  expect(await writing(part(WRITES), part(Buffer.alloc(0)), activate(2))).toEqual([]);
});
