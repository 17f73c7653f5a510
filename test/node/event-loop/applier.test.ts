import { describe, expect, it } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { StateMachineFailed } from '../../../src/common/errors.ts';
import { Applier } from '../../../src/node/apply/applier.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { AppliedSessions } from '../../../src/node/sessions/applied-sessions.ts';
import { SnapshotContent } from '../../../src/node/snapshots/snapshot-content.ts';
import { sha256 } from '../../../src/platform/bytes/digest.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import { StorageRefused } from '../../../src/storage/index.ts';
import { commandEntry } from '../../support/entries.ts';
import { ManualClock } from '../manual-clock.ts';
import { emptyHead } from '../sessions/snapshot-bytes.ts';

const codec = msgpackCodec<string>();
const command = (index: number, text: string): Entry => commandEntry(index, 1, codec.encode(text));

function applierOf(apply: (text: string) => unknown, clock = new ManualClock()) {
  const order: string[] = [];
  const applier = new Applier<string, unknown>(
    { apply },
    codec,
    new PendingRequests(),
    new AppliedSessions(msgpackCodec(), () => {}),
    clock,
    (entry, result) => order.push(`${entry.index}=${String(result)}`),
  );
  return { applier, order };
}

describe('applying committed entries to the state machine (Applier.apply)', () => {
  it('runs synchronously with a synchronous state machine, and skips entries that are not commands', () => {
    const { applier, order } = applierOf((text) => text.toUpperCase());
    const outcome = applier.apply([command(1, 'a'), { kind: 'noop', index: 2, term: 1 }, command(3, 'c')]);
    expect(outcome).toBeUndefined();
    expect(order).toEqual(['1=A', '2=undefined', '3=C']);
    expect(applier.appliedIndex).toBe(3);
  });

  it('yields to the event loop when the state machine is slow, then continues', async () => {
    const clock = new ManualClock();
    const { applier, order } = applierOf((text) => {
      clock.advance(4);
      return text;
    }, clock);
    const outcome = applier.apply(['a', 'b', 'c', 'd', 'e'].map((text, at) => command(at + 1, text)));
    expect(order).toEqual(['1=a', '2=b', '3=c']);
    expect(applier.midCommand).toBe(false);
    clock.endTurn();
    expect(order).toEqual(['1=a', '2=b', '3=c', '4=d', '5=e']);
    await outcome;
  });

  it('also yields when an asynchronous state machine resolves immediately', async () => {
    const clock = new ManualClock();
    const { applier, order } = applierOf(async (text) => {
      clock.advance(4);
      return text;
    }, clock);
    const outcome = applier.apply(['a', 'b', 'c', 'd', 'e'].map((text, at) => command(at + 1, text)));
    await new Promise((resolve) => setImmediate(resolve));
    expect(order).toEqual(['1=a', '2=b', '3=c']);
    clock.endTurn();
    await outcome;
    expect(order).toEqual(['1=a', '2=b', '3=c', '4=d', '5=e']);
  });

  it('reports a failure on an entry that is applied in a later event-loop turn', async () => {
    const clock = new ManualClock();
    const { applier } = applierOf((text) => {
      clock.advance(10);
      if (text === 'bad') throw new Error('cannot');
      return text;
    }, clock);
    const outcome = applier.apply([command(1, 'good'), command(2, 'bad')]);
    clock.endTurn();
    await expect(outcome).rejects.toThrow(/failed on entry 2 \(term 1\): cannot/);
    expect(applier.appliedIndex).toBe(1);
  });

  it('keeps entries in order when the state machine is asynchronous', async () => {
    const { applier, order } = applierOf((text) =>
      text === 'slow' ? new Promise((resolve) => setImmediate(() => resolve(text))) : text,
    );
    const outcome = applier.apply([command(1, 'slow'), command(2, 'fast')]);
    expect(applier.appliedIndex).toBe(0);
    await outcome;
    expect(order).toEqual(['1=slow', '2=fast']);
    await applier.idle();
  });

  it('stops at an entry on which the state machine throws, names it, and does not count it as applied', () => {
    const { applier } = applierOf((text) => {
      if (text === 'bad') throw new Error('cannot');
      return text;
    });
    expect(() => applier.apply([command(1, 'good'), command(2, 'bad'), command(3, 'never')])).toThrow(
      /failed on entry 2 \(term 1\): cannot/,
    );
    expect(applier.appliedIndex).toBe(1);
  });

  it('rejects when the state machine rejects', async () => {
    const { applier } = applierOf(() => Promise.reject(new Error('later')));
    await expect(applier.apply([command(1, 'x')])).rejects.toBeInstanceOf(StateMachineFailed);
    await applier.idle();
    expect(applier.appliedIndex).toBe(0);
  });

  it('throws on a skipped or repeated entry', () => {
    const { applier } = applierOf((text) => text);
    applier.apply([command(1, 'a')]);
    expect(() => applier.apply([command(1, 'a')])).toThrow(
      /entry 1 is out of order: the last applied entry is 1/,
    );
    expect(() => applier.apply([command(3, 'c')])).toThrow(
      /entry 3 is out of order: the last applied entry is 1/,
    );
  });

  it('applies nothing after the current entry once stopped, and idle() does not wait for that entry', async () => {
    let settle: (value: string) => void = () => {};
    const { applier, order } = applierOf(() => new Promise<string>((resolve) => (settle = resolve)));
    const outcome = applier.apply([command(1, 'a'), command(2, 'b')]);
    applier.stop();
    await applier.idle();
    expect(order).toEqual([]);
    settle('late');
    await outcome;
    expect(order).toEqual(['1=late']);
  });

  it('treats an undecodable command as a state machine failure', () => {
    const { applier } = applierOf((text) => text);
    const garbage: Entry = commandEntry(1, 1, new Uint8Array([0xdb, 0x00]));
    expect(() => applier.apply([garbage])).toThrow(StateMachineFailed);
  });
});

describe('restoring the state machine from a snapshot (Applier.restore)', () => {
  const meta: SnapshotMeta = {
    index: 7,
    term: 2,
    configuration: emptyConfiguration,
    size: emptyHead.length + 5,
    digest: sha256Of(Buffer.concat([emptyHead, Buffer.from('state')])),
  };
  const stored = (content: string) =>
    new SnapshotContent(
      {
        read: async (_, { offset, length }) =>
          Buffer.concat([emptyHead, Buffer.from(content)]).subarray(offset, offset + length),
      },
      meta,
      2,
    );

  function restoring(restore?: (chunks: AsyncIterable<Uint8Array>) => void | Promise<void>) {
    const machine = { apply: (text: string) => text, ...(restore === undefined ? {} : { restore }) };
    return new Applier<string, unknown>(
      machine,
      codec,
      new PendingRequests(),
      new AppliedSessions(msgpackCodec(), () => {}),
      new ManualClock(),
      () => {},
    );
  }

  it('passes the entire snapshot to the state machine, and continues after its index', async () => {
    let text = '';
    const applier = restoring(async (chunks) => {
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
    });
    const outcome = applier.restore(meta, stored('state'));
    expect(applier.midCommand).toBe(true);
    await outcome;
    expect([text, applier.appliedIndex, applier.midCommand]).toEqual(['state', 7, false]);
    applier.apply([command(8, 'x')]);
    expect(applier.appliedIndex).toBe(8);
  });

  it('fails with StateMachineFailed when restore() throws or is missing', async () => {
    const throwing = restoring(() => Promise.reject(new Error('cannot')));
    await expect(throwing.restore(meta, stored('state'))).rejects.toBeInstanceOf(StateMachineFailed);
    await expect(restoring().restore(meta, stored('state'))).rejects.toThrow(/has no restore\(\)/);
    expect(throwing.appliedIndex).toBe(0);
  });

  it('fails with a storage error when the snapshot is corrupt, even if the state machine ignores or wraps the error', async () => {
    const careless = restoring(() => {});
    await expect(careless.restore(meta, stored('stale'))).rejects.toBeInstanceOf(StorageRefused);
    const wrapping = restoring(async (chunks) => {
      try {
        for await (const _ of chunks);
      } catch (cause) {
        throw new Error('could not read it', { cause });
      }
    });
    await expect(wrapping.restore(meta, stored('stale'))).rejects.toBeInstanceOf(StorageRefused);
    expect([careless.appliedIndex, wrapping.appliedIndex]).toEqual([0, 0]);
  });

  it('reports a corrupt snapshot header as damage, not as a different format version', async () => {
    const bytes = Buffer.concat([emptyHead, Buffer.from('state')]);
    bytes.writeUInt8(9, 4);
    const read = async (_: unknown, { offset, length }: { offset: number; length: number }) =>
      bytes.subarray(offset, offset + length);
    const damaged = restoring(async () => {}).restore(meta, new SnapshotContent({ read }, meta, 7));
    await expect(damaged).rejects.toMatchObject({ reason: 'damaged' });
    const intact = { ...meta, digest: sha256Of(bytes) };
    const other = restoring(async () => {}).restore(intact, new SnapshotContent({ read }, intact, 7));
    await expect(other).rejects.toMatchObject({ reason: 'other-format' });
  });

  it('marks the state as inconsistent (isTorn) after a partial restore, until a restore succeeds', async () => {
    const applier = restoring(async (chunks) => {
      for await (const _ of chunks);
    });
    const failing = new SnapshotContent(
      {
        read: (_, { offset, length }) =>
          offset < emptyHead.length
            ? Promise.resolve(Buffer.concat([emptyHead, Buffer.from('st')]).subarray(offset, offset + length))
            : Promise.reject(gone),
      },
      meta,
      2,
    );
    const gone = new Error('the disk is gone');
    expect([applier.isTorn, applier.midCommand]).toEqual([false, false]);
    await expect(applier.restore(meta, failing)).rejects.toBe(gone);
    expect([applier.isTorn, applier.midCommand, applier.appliedIndex]).toEqual([true, true, 0]);
    await applier.restore(meta, stored('state'));
    expect([applier.isTorn, applier.midCommand, applier.appliedIndex]).toEqual([false, false, 7]);
  });

  it('resolves once the applier is stopped, even if restore() never settles', async () => {
    const applier = restoring(() => new Promise(() => {}));
    const outcome = applier.restore(meta, stored('state'));
    applier.stop();
    await outcome;
    await applier.idle();
    expect(applier.appliedIndex).toBe(0);
  });
});

function sha256Of(bytes: Uint8Array): string {
  const digest = sha256();
  digest.update(bytes);
  return digest.finish();
}
