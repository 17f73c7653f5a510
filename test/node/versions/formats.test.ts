import { describe, expect, it, vi } from 'vitest';
import { formatFoundEntry } from '../../../cli/operate/offline/entry-line.ts';
import { ChunkReader } from '../../../src/common/chunk-reader.ts';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { Applier } from '../../../src/node/apply/applier.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { Negotiation } from '../../../src/node/negotiation/negotiation.ts';
import { AppliedSessions } from '../../../src/node/sessions/applied-sessions.ts';
import {
  readSnapshotHead,
  type SnapshotHead,
  withSnapshotHead,
} from '../../../src/node/snapshots/snapshot-head.ts';
import { StampTable } from '../../../src/node/time/stamp-table.ts';
import { AppliedVersions } from '../../../src/node/versions/applied-versions.ts';
import { offerSupport } from '../../../src/node/versions/reported-support.ts';
import { supportOf } from '../../../src/node/versions/support.ts';
import type { SessionEntry } from '../../../src/raft/log/entry.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import {
  encodeActivation,
  encodeStampRecord,
  initialVersions,
  parseActivation,
  parseStampRecord,
} from '../../../src/storage/library-format.ts';
import golden from '../../fixtures/versions/golden.json' with { type: 'json' };
import { goldenFile } from '../../golden-file.ts';
import { ManualClock } from '../manual-clock.ts';

// The golden bytes follow the layouts that the sources document. Never change them: add a new format instead.

const versions = { format: 2, stateMachine: 258, index: 7 };
const noSessions = { timeMs: 0, timeStepMaxMs: 0, resultBytesMax: 0, sessions: [] };
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const entryOf = (payload: Uint8Array): SessionEntry => ({ kind: 'session', index: 7, term: 1, payload });

async function written(head: SnapshotHead): Promise<string> {
  let text = '';
  for await (const piece of withSnapshotHead(head, [])) text += hex(piece);
  return text;
}

function read(bytes: Uint8Array): Promise<SnapshotHead> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield bytes;
  }
  return readSnapshotHead(new ChunkReader(chunks()), bytes.length);
}

describe('an activation entry', () => {
  it('has the golden bytes, which `kontiki inspect` describes', () => {
    const payload = Buffer.from(golden.activation, 'hex');
    expect(hex(encodeActivation(versions))).toBe(golden.activation);
    expect(parseActivation(payload)).toEqual({ format: 2, stateMachine: 258 });
    expect(formatFoundEntry({ kind: 'entry', entry: entryOf(payload), block: 1 })[0]).toContain(
      'activates state machine version 258, format 2',
    );
  });

  it('has no effect if a later version is active', async () => {
    const applied = new AppliedVersions({ versions: { min: 1, max: 300 } });
    applied.adopt(versions);
    await applied.apply({ index: 9, term: 1 }, { format: 2, stateMachine: 2 });
    expect(applied.active).toEqual(versions);
  });

  it.each([
    [
      encodeActivation({ format: 3, stateMachine: 1 }),
      /versions 1 to 2 of Kontiki's replicated format, not version 3/,
    ],
    [Uint8Array.of(2, 1, 2, 0, 1, 0), /library record that this release does not know/],
    [Uint8Array.of(2, 9, 2, 0, 1, 0), /library record that this release does not know/],
    [Uint8Array.of(2), /library record that this release does not know/],
  ])('of a later release stops the replica (%#)', async (payload, message) => {
    const [stateMachine, sessions] = [
      { apply: () => null },
      new AppliedSessions(msgpackCodec(), () => {}, null),
    ];
    const applier = new Applier(
      stateMachine,
      msgpackCodec(),
      new PendingRequests(),
      sessions,
      new ManualClock(),
      () => {},
    );
    await expect(async () => applier.apply([{ ...entryOf(payload), index: 1 }])).rejects.toThrow(message);
  });
});

describe('a snapshot head', () => {
  it('has the golden bytes after an activation, and nothing new before one', async () => {
    expect(await written({ ...noSessions, versions })).toBe(golden.snapshotHead);
    expect(await read(Buffer.from(golden.snapshotHead, 'hex'))).toEqual({ ...noSessions, versions });
    expect(await written({ ...noSessions, versions: initialVersions })).toBe(await written(noSessions));
  });

  it.each([
    ['a later format', 22, 4, 'other-format'],
    ['a wrong length', 11, 0x36, 'damaged'],
    ['another first table', 13, 1, 'damaged'],
    ['a second prefix in place of the session table', 38, 3, 'other-format'],
  ])('with %s is refused', async (_name, offset, value, reason) => {
    const bytes = Buffer.from(golden.snapshotHead, 'hex');
    bytes[offset] = value;
    await expect(read(bytes)).rejects.toMatchObject({ reason });
  });
});

it('stamps have the golden bytes, and give a command the golden seed', async () => {
  const stamp = { time: Date.UTC(2030, 1, 3), seed: '0123456789abcdef'.repeat(4) };
  const stamped = { ...versions, stamped: true } as const;
  const table = new StampTable();
  table.set(stamp);
  const current = {
    activation: hex(encodeActivation({ ...stamped, stamp })),
    record: hex(encodeStampRecord(stamp)),
    snapshotHead: await written({ ...noSessions, versions: stamped }),
    rows: [...table.freeze()].map(([key, bytes]) => [key, hex(bytes)]),
    seeds: [8, 8, 9].map((index) => table.next(index).seed),
  };
  const stored = JSON.parse(
    `${await goldenFile('versions/stamps.json', () => `${JSON.stringify(current, null, 2)}\n`)}`,
  );
  expect(current).toEqual(stored);
  expect(parseActivation(Buffer.from(stored.activation, 'hex'))).toEqual({
    format: 2,
    stateMachine: 258,
    stamped: true,
    stamp,
  });
  expect(parseStampRecord(Buffer.from(stored.record, 'hex'))).toEqual(stamp);
  expect(await read(Buffer.from(stored.snapshotHead, 'hex'))).toEqual({ ...noSessions, versions: stamped });
});

it('a feature query and its report have the golden bytes', () => {
  const sent: Envelope[] = [];
  // The golden report has only the features that this test offers.
  const offer = vi.spyOn(Negotiation.prototype, 'offer').mockImplementation(() => {});
  const [a, b] = ['a', 'b'].map((id) => {
    const state = { self: { id, incarnation: id, boot: 3 }, clusterId: null, group: 'default', boots: [] };
    return new Negotiation(state as unknown as RaftState, (envelope) => sent.push(envelope));
  }) as [Negotiation, Negotiation];
  offer.mockRestore();
  offerSupport(b, supportOf({ versions: { min: 2, max: 5 } }));
  a.beginRound();
  a.ask({ id: 'b', incarnation: 'b' });
  b.receive(sent[0] as Envelope);
  expect(sent.map(({ message }) => message)).toEqual(
    [golden.featureQuery, golden.featureReport].map((payload) => ({
      kind: 'RepairAnswer',
      requestId: { boot: 0, sequence: 0 },
      held: true,
      entries: [{ kind: 'command', index: 1, term: 1, payload: new Uint8Array(Buffer.from(payload, 'hex')) }],
    })),
  );
});
