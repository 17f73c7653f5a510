import { describe, expect, test } from 'vitest';
import { DurableBeforeSend } from '../../../../lab/worlds/checkers/durability/durable-before-send.ts';
import { PersistedSurvives } from '../../../../lab/worlds/checkers/durability/persisted-survives.ts';
import { AcknowledgedWrites } from '../../../../lab/worlds/checkers/history/acknowledged-writes.ts';
import { CommitQuorum } from '../../../../lab/worlds/checkers/raft/commit-quorum.ts';
import { LeaderAppendOnly } from '../../../../lab/worlds/checkers/raft/leader-append-only.ts';
import { LeaderCompleteness } from '../../../../lab/worlds/checkers/raft/leader-completeness.ts';
import { LogMatching } from '../../../../lab/worlds/checkers/raft/log-matching.ts';
import { Monotone } from '../../../../lab/worlds/checkers/raft/monotone.ts';
import { ReplicaEquality } from '../../../../lab/worlds/checkers/raft/replica-equality.ts';
import { StateMachineSafety } from '../../../../lab/worlds/checkers/raft/state-machine-safety.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import type { Message } from '../../../../src/raft/message.ts';
import { accepted, vote } from '../messages.ts';
import { command, configured, floorAt, noop, type Stream, snapshotAt } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';

const log = [configured(1, 1), noop(2, 2), command(3, 2)];

describe('invariant checkers on a log that begins after a snapshot', () => {
  test('durable-before-send lets a follower acknowledge the index of a snapshot only once the snapshot or compaction point is durable, and never the entries that the snapshot replaces', () => {
    const check = (feed: (stream: Stream) => Stream): string | null =>
      violationMessage(new DurableBeforeSend(), feed);
    const installed = (stream: Stream): Stream =>
      stream
        .opened('n2')
        .wroteDurably('n2', { term: 2, entries: log })
        .wrote('n2', { floor: floorAt(9, 2) });
    expect(check((stream) => installed(stream).sent('n2', 'n1', accepted(2, 9)))).toMatch(
      /holds up to entry 9, but its log was durable only up to entry 3/,
    );
    expect(check((stream) => installed(stream).persisted('n2').sent('n2', 'n1', accepted(2, 9)))).toBe(null);
    const stored = (stream: Stream): Stream =>
      installed(stream).snapshotStored('n2', snapshotAt(9, 2), 'received');
    expect(check((stream) => stored(stream).sent('n2', 'n1', accepted(2, 9)))).toBe(null);
    expect(check((stream) => stored(stream).sent('n2', 'n1', accepted(2, 10)))).toMatch(
      /but its log was durable only up to entry 9/,
    );
    const found = (stream: Stream): Stream => installed(stream).restored('n2', snapshotAt(9, 2));
    expect(check((stream) => found(stream).sent('n2', 'n1', accepted(2, 9)))).toBe(null);
    const reopened = (stream: Stream): Stream =>
      installed(stream).opened('n2', { term: 2, log: [1, 2, 2], snapshot: snapshotAt(9, 2) });
    expect(check((stream) => reopened(stream).sent('n2', 'n1', accepted(2, 9)))).toBe(null);
    const replaced = (stream: Stream): Stream =>
      stream
        .opened('n2')
        .wroteDurably('n2', { term: 2, entries: log })
        .wrote('n2', { floor: floorAt(2, 3) });
    expect(check((stream) => replaced(stream).sent('n2', 'n1', accepted(2, 3)))).toMatch(
      /but its log was durable only up to entry 2/,
    );
    const compacted = (stream: Stream): Stream =>
      stream
        .opened('n2')
        .wroteDurably('n2', { term: 2, entries: log })
        .wrote('n2', { floor: floorAt(2, 2) });
    expect(check((stream) => compacted(stream).sent('n2', 'n1', accepted(2, 3)))).toBe(null);
  });

  test('persisted-survives accepts a reopened log only if its compaction point was set by an acknowledged or pending write', () => {
    const recovering = (recovered: Parameters<Stream['opened']>[1]): string | null =>
      violationMessage(new PersistedSurvives(), (stream) =>
        stream
          .opened('n1')
          .wroteDurably('n1', { entries: log })
          .wroteDurably('n1', { floor: floorAt(1, 1) })
          .wrote('n1', { floor: floorAt(2, 2) })
          .crashed('n1')
          .opened('n1', recovered),
      );
    expect(recovering({ floor: floorAt(1, 1), log: [2, 2] })).toBe(null);
    expect(recovering({ floor: floorAt(2, 2), log: [2] })).toBe(null);
    expect(recovering({ log: [1, 2, 2] })).toMatch(/^n1 recovered a log it never had/);
    expect(recovering({ floor: floorAt(3, 2) })).toMatch(/^n1 recovered a log it never had/);
    expect(recovering({ floor: floorAt(2, 2), log: [] })).toMatch(/^n1 persisted entry 3 of term 2/);
  });

  test('log-matching requires the compaction point to be an entry that some replica wrote, and checks later entries as usual', () => {
    const wrote = (feed: (stream: Stream) => Stream): string | null =>
      violationMessage(new LogMatching(), feed);
    const n1 = (stream: Stream): Stream => stream.opened('n1').opened('n2').wrote('n1', { entries: log });
    expect(wrote((stream) => n1(stream).wrote('n2', { floor: floorAt(3, 1) }))).toBe(
      'n2 compacted its log so that it begins after entry 3 of term 1, which no replica ever wrote',
    );
    const installed = (stream: Stream): Stream => n1(stream).wrote('n2', { floor: floorAt(2, 2) });
    expect(wrote((stream) => installed(stream).wrote('n2', { entries: [command(3, 2)] }))).toBe(null);
    expect(wrote((stream) => installed(stream).wrote('n2', { entries: [command(3, 2, 'other')] }))).toMatch(
      /different contents/,
    );
    expect(wrote((stream) => installed(stream).wrote('n2', { entries: [command(4, 2)] }))).toBe(
      'n2 wrote entry 4 after the end of its log at 2',
    );
    // The only writer of the entries in a snapshot may be wiped before the snapshot is installed anywhere.
    const emptied = (stream: Stream): Stream => stream.wiped('n1').opened('n1', { incarnation: 'other' });
    const late = (stream: Stream): Stream => emptied(stream).wrote('n2', { floor: floorAt(2, 2) });
    expect(wrote((stream) => late(n1(stream).snapshotStored('n1', snapshotAt(2, 2))))).toBe(null);
    expect(wrote((stream) => late(n1(stream)))).toMatch(/which no replica ever wrote/);
  });

  test('leader-append-only lets a leader compact its log, but not replace it with a snapshot', () => {
    const leading = (floor: ReturnType<typeof floorAt>): string | null =>
      violationMessage(new LeaderAppendOnly(), (stream) =>
        stream
          .opened('n1')
          .wrote('n1', { entries: log })
          .step('n1', { role: 'leader', term: 2 })
          .wrote('n1', { floor })
          .step('n1', { role: 'leader', term: 2 }),
      );
    expect(leading(floorAt(3, 2))).toBe(null);
    expect(leading(floorAt(4, 2))).toBe('n1 truncated its log from entry 1 while it led term 2');
    expect(leading(floorAt(2, 1))).toMatch(/truncated its log/);
  });

  test('leader-completeness reports a later leader whose snapshot does not match the committed entries', () => {
    const leads = (floor: ReturnType<typeof floorAt>): string | null =>
      violationMessage(new LeaderCompleteness(), (stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .wrote('n1', { entries: log })
          .step('n1', { role: 'leader', term: 2, commit: 3 })
          .wrote('n2', { floor })
          .step('n2', { role: 'leader', term: 3 }),
      );
    expect(leads(floorAt(3, 2))).toBe(null);
    expect(leads(floorAt(3, 1))).toBe(
      'n2 leads term 3 without committed entry 3 of term 2: its log has an entry of term 1 at that index',
    );
    expect(leads(floorAt(2, 2))).toMatch(/its log ends at 2/);
  });
});

describe('invariant checkers on a state machine restored from a snapshot', () => {
  test('state-machine-safety requires the state machine to continue right after the snapshot, and never to move backwards', () => {
    const then = (index: number, restoredAt = 5): string | null =>
      violationMessage(new StateMachineSafety(), (stream) =>
        stream
          .opened('n1')
          .applied('n1', command(1, 1), command(2, 1))
          .restored('n1', snapshotAt(restoredAt, 1))
          .applied('n1', command(index, 1)),
      );
    expect(then(6)).toBe(null);
    expect(then(7)).toMatch(/too early/);
    expect(then(5)).toMatch(/again/);
    expect(then(2, 1)).toBe(
      'n1 was restored from a snapshot at entry 1, although its state machine had already applied entry 2',
    );
    expect(then(3, 2)).toBe(null);
  });

  test('replica-equality requires the restored state to equal the state that other replicas had at the snapshot index', () => {
    const restoredAs = (appliedIndex: number, digest: number, content: number): string | null => {
      let state = { appliedIndex: 3, digest: 7, content: 9 };
      return violationMessage(new ReplicaEquality(() => state), (stream) => {
        stream.applied('n1', command(3, 1));
        state = { appliedIndex, digest, content };
        return stream.restored('n2', snapshotAt(4, 1));
      });
    };
    expect(restoredAs(3, 7, 9)).toBe(null);
    expect(restoredAs(3, 8, 9)).toBe('n2 and n1 have different states after entry 3 (digests 8 and 7)');
    expect(restoredAs(3, 7, 8)).toBe('n2 and n1 have different states after entry 3 (contents 8 and 9)');
    expect(restoredAs(4, 8, 8)).toBe(null);
    expect(restoredAs(5, 8, 8)).toBe(
      'n2 was restored from a snapshot at entry 4 but has the state after entry 5',
    );
    expect(restoredAs(2, 8, 8)).toBe(
      'n2 was restored from a snapshot at entry 4 but lacks the command that n1 applied as entry 3',
    );
  });

  test('acknowledged-writes counts the state machine as having applied the entries up to the snapshot, and no later ones', () => {
    const decode = (payload: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(payload));
    const set = (index: number, value: number): ReturnType<typeof command> =>
      command(index, 1, JSON.stringify({ kind: 'write', key: 'k', value }));
    const restoredAt = (index: number): string | null => {
      const history = new History();
      history.ok(history.call(0, { kind: 'write', key: 'k', value: 7 }, 1), { kind: 'write' }, 2);
      return violationMessage(new AcknowledgedWrites(history, decode), (stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .applied('n1', noop(1, 1), set(2, 7))
          .crashed('n1')
          .restored('n2', snapshotAt(index, 1))
          .applied('n2', set(index + 1, 8))
          .finish(),
      );
    };
    expect(restoredAt(2)).toBe(null);
    expect(restoredAt(1)).toMatch(/n2 applied a different command as entry 2$/);
  });
});

describe('invariant checkers on a wiped disk', () => {
  test('persisted-survives lets a replica restart with an empty storage under a new storage id (incarnation) only after a wipe', () => {
    const restarted = (
      incarnation: string,
      feed: (stream: Stream) => Stream = (stream) => stream.wiped('n1'),
    ): string | null =>
      violationMessage(new PersistedSurvives(), (stream) =>
        feed(stream.opened('n1').wroteDurably('n1', { entries: log }).crashed('n1')).opened('n1', {
          incarnation,
          boot: 1,
        }),
      );
    expect(restarted('other')).toBe(null);
    expect(restarted('other', (stream) => stream)).toMatch(/having lost the storage of disk-of-n1$/);
  });

  test('commit-quorum counts toward a quorum the entries that a voter persisted before the wipe, but not those persisted after it, when the replica is a different member', () => {
    const wiped = (feed: (stream: Stream) => Stream): string | null =>
      violationMessage(new CommitQuorum(), (stream) =>
        feed(
          stream
            .opened('n1')
            .opened('n2')
            .wroteDurably('n1', { term: 2, vote: 'n1', entries: log })
            .step('n1', { role: 'leader', term: 2 }),
        ).step('n1', { role: 'leader', term: 2, commit: 3 }),
      );
    const emptied = (stream: Stream): Stream =>
      stream.crashed('n2').wiped('n2').opened('n2', { incarnation: 'other' });
    expect(wiped((stream) => emptied(stream.wroteDurably('n2', { entries: log })))).toBe(null);
    expect(wiped((stream) => emptied(stream).wroteDurably('n2', { entries: log }))).toMatch(
      /only n1 held it durably/,
    );
  });
});

describe('under the durability checkers, a replica that the cluster no longer accepts', () => {
  const wipedAfter = (
    answer: 'boot-went-back' | 'waiting-for-operator',
    incarnation = 'other',
    notifiedBoot = 2,
  ): string | null => {
    const message: Message = { kind: 'JoinAnswer', answer, boot: notifiedBoot, leader: null };
    return violationMessage(new PersistedSurvives(), (stream) =>
      stream
        .opened('n1')
        .opened('n2')
        .wroteDurably('n2', { entries: log })
        .crashed('n2')
        .opened('n2', { log: [1, 2, 2] })
        .received('n2', 'n1', message)
        .opened('n2', { incarnation, boot: 1 }),
    );
  };

  test('may wipe its storage only after the cluster answers that its disk was rolled back (boot-went-back)', () => {
    expect(wipedAfter('boot-went-back')).toBe(null);
    expect(wipedAfter('waiting-for-operator')).toMatch(/having lost the storage of disk-of-n2/);
  });

  test('may wipe its storage only if the answer that its disk was rolled back names its current restart count (boot number)', () => {
    expect(wipedAfter('boot-went-back', 'other', 1)).toMatch(/having lost the storage of disk-of-n2/);
    expect(wipedAfter('boot-went-back', 'other', 2)).toBe(null);
    expect(wipedAfter('boot-went-back', 'other', 3)).toMatch(/having lost the storage of disk-of-n2/);
  });

  test('must not take an incarnation that was used before', () => {
    expect(wipedAfter('boot-went-back', 'disk-of-n1')).toMatch(/having lost the storage of disk-of-n2/);
  });
});

describe('under the invariant checkers, a replica whose disk was rolled back or copied', () => {
  const rolledBack = (stream: Stream): Stream =>
    stream
      .opened('n2')
      .wroteDurably('n2', { term: 4, vote: 'n1', entries: log })
      .sent('n2', 'n1', vote(4))
      .crashed('n2')
      .rolledBack('n2')
      .opened('n2', { term: 2, log: [1, 2], boot: 1 });

  test('may lose state and reuse a restart count (boot number) without a violation, because the injected fault caused that', () => {
    expect(violationMessage(new PersistedSurvives(), rolledBack)).toBe(null);
    expect(violationMessage(new Monotone(), rolledBack)).toBe(null);
  });

  test('may no longer acknowledge entries on the strength of a snapshot that the rollback removed, whereas it may after a plain crash', () => {
    const restarted = (feed: (stream: Stream) => Stream, message: Message): string | null =>
      violationMessage(new DurableBeforeSend(), (stream) =>
        feed(
          stream
            .opened('n2')
            .wroteDurably('n2', { term: 4, vote: 'n1', entries: log })
            .snapshotStored('n2', snapshotAt(9, 2))
            .crashed('n2'),
        )
          .opened('n2', { term: 4, log: [1, 2, 2] })
          .sent('n2', 'n1', message),
      );
    const crashed = (stream: Stream): Stream => stream;
    const setBack = (stream: Stream): Stream => stream.rolledBack('n2');
    expect(restarted(crashed, accepted(4, 9))).toBe(null);
    expect(restarted(setBack, accepted(4, 9))).toMatch(/but its log was durable only up to entry 3/);
  });

  test('must keep its recovered entries across the next restart, like any other disk', () => {
    const again = (log: readonly number[]): string | null =>
      violationMessage(new PersistedSurvives(), (stream) =>
        rolledBack(stream).crashed('n2').opened('n2', { term: 2, log }),
      );
    expect(again([1, 2])).toBe(null);
    expect(again([1])).toMatch(/n2 persisted entry 2/);
  });

  test('must not vote twice in the same term', () => {
    expect(violationMessage(new Monotone(), (stream) => rolledBack(stream).sent('n2', 'n3', vote(4)))).toBe(
      'n2 voted twice in term 4: for n1 and for n3',
    );
    expect(violationMessage(new Monotone(), (stream) => rolledBack(stream).sent('n2', 'n1', vote(4)))).toBe(
      null,
    );
    const copied = (to: string): string | null =>
      violationMessage(new Monotone(), (stream) =>
        stream
          .opened('n2')
          .opened('n2-copy', { as: 'n2', boot: 2 })
          .sent('n2', 'n1', vote(4))
          .sent('n2-copy', to, vote(4)),
      );
    expect(copied('n3')).toBe('n2 voted twice in term 4: for n1 and for n3');
    expect(copied('n1')).toBe(null);
  });
});
