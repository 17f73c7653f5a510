import { describe, expect, test } from 'vitest';
import type { Checker } from '../../../../lab/worlds/checkers/checker.ts';
import { ElectionSafety } from '../../../../lab/worlds/checkers/raft/election-safety.ts';
import { LeaderAppendOnly } from '../../../../lab/worlds/checkers/raft/leader-append-only.ts';
import { LeaderCompleteness } from '../../../../lab/worlds/checkers/raft/leader-completeness.ts';
import { LogMatching } from '../../../../lab/worlds/checkers/raft/log-matching.ts';
import { Monotone } from '../../../../lab/worlds/checkers/raft/monotone.ts';
import { StateMachineSafety } from '../../../../lab/worlds/checkers/raft/state-machine-safety.ts';
import { standardCheckers } from '../../../../lab/worlds/checkers/standard-checkers.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import { requestVote, vote } from '../messages.ts';
import { command, configured, noop, Stream } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';
import { knownGood } from './known-good.ts';
import { knownGoodChanges } from './known-good-changes.ts';

const standard = (): Checker[] =>
  standardCheckers({
    history: new History(),
    decodeCommand: (payload) => ({ kind: 'write', key: 'k', value: payload[0] }),
    decodeResult: null,
    digestOf: () => null,
  });

describe('the recorded behaviour of a correct cluster', () => {
  test.each(standard().map(({ name }, at) => [name, at] as const))(
    'passes every standard invariant checker: %s',
    (_name, at) => {
      for (const story of [knownGood, knownGoodChanges]) {
        const checker = standard()[at];
        if (!checker) throw new Error('no such checker');
        expect(story(new Stream(checker)).violation).toBe(null);
      }
    },
  );

  test.each(standard().map(({ name }, at) => [name, at] as const))(
    'passes every standard invariant checker (%s) while its disks have bit rot in data that is never read',
    (_name, at) => {
      for (const story of [knownGood, knownGoodChanges]) {
        const checker = standard()[at];
        if (!checker) throw new Error('no such checker');
        expect(story(new Stream(checker, { rots: true })).violation).toBe(null);
      }
    },
  );
});

describe('the checker that each term has at most one leader (election-safety)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new ElectionSafety(), feed);

  test('reports two leaders in one term', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .step('n1', { role: 'leader', term: 4 })
          .step('n1', { role: 'leader', term: 4 })
          .step('n2', { role: 'leader', term: 4 }),
      ),
    ).toBe(
      'two leaders in term 4: n2 (incarnation disk-of-n2, boot 1) leads, and n1 (incarnation disk-of-n1, boot 1) has led since 3 ms',
    );
  });

  test('reports a second leader of a term that is visible only in a role-changed event, and never in a reported Raft state', () => {
    expect(
      check((stream) => stream.opened('n1').opened('n2').becameLeader('n1', 4).becameLeader('n2', 4)),
    ).toMatch(/two leaders in term 4/);
  });

  test('reports a replica that leads the same term again after a restart', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .step('n1', { role: 'leader', term: 4 })
          .crashed('n1')
          .opened('n1')
          .step('n1', { role: 'leader', term: 4 }),
      ),
    ).toMatch(/boot 2\) leads, and n1 .* boot 1\) has led/);
  });

  test('accepts simultaneous leaders in different terms', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .step('n1', { role: 'leader', term: 4 })
          .step('n2', { role: 'leader', term: 5 })
          .step('n1', { role: 'leader', term: 4 }),
      ),
    ).toBe(null);
  });
});

describe('the checker that a leader only appends to its log (leader-append-only)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new LeaderAppendOnly(), feed);
  const leading = (stream: Stream): Stream =>
    stream
      .opened('n1')
      .wrote('n1', { term: 2, vote: 'n1', entries: [noop(1, 2), command(2, 2)] })
      .step('n1', { role: 'leader', term: 2 });

  test('reports a leader that truncates its log and remains leader', () => {
    expect(
      check((stream) => leading(stream).wrote('n1', { cutFrom: 2 }).step('n1', { role: 'leader', term: 2 })),
    ).toBe('n1 truncated its log from entry 2 while it led term 2');
  });

  test('accepts a leader that steps down and truncates its log in the same step', () => {
    expect(
      check((stream) =>
        leading(stream)
          .wrote('n1', { term: 3, cutFrom: 2, entries: [noop(2, 3)] })
          .step('n1', { term: 3 }),
      ),
    ).toBe(null);
  });

  test('accepts a truncation beyond the end of the log, which removes nothing', () => {
    expect(
      check((stream) => leading(stream).wrote('n1', { cutFrom: 3 }).step('n1', { role: 'leader', term: 2 })),
    ).toBe(null);
  });
});

describe("the checker of Raft's Log Matching property (log-matching)", () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new LogMatching(), feed);
  const n1 = (stream: Stream): Stream =>
    stream
      .opened('n1')
      .opened('n2')
      .wrote('n1', { entries: [configured(1, 1), command(2, 2, 'x')] });

  test('reports two different commands with the same index and term', () => {
    expect(
      check((stream) => n1(stream).wrote('n2', { entries: [configured(1, 1), command(2, 2, 'y')] })),
    ).toBe('n2 and n1 both hold entry 2 of term 2, but with different contents');
  });

  test('reports two different configuration entries with the same index and term', () => {
    expect(check((stream) => n1(stream).wrote('n2', { entries: [configured(1, 1, 'c2')] }))).toMatch(
      /different contents/,
    );
  });

  test('reports a no-op and a command with the same index and term', () => {
    expect(check((stream) => n1(stream).wrote('n2', { entries: [configured(1, 1), noop(2, 2)] }))).toMatch(
      /different contents/,
    );
  });

  test('reports the same entry following different entries in two logs', () => {
    expect(check((stream) => n1(stream).wrote('n2', { entries: [noop(1, 2), command(2, 2, 'x')] }))).toBe(
      'n2 and n1 both hold entry 2 of term 2, but the preceding entry 1 has term 2 on n2 and term 1 on n1',
    );
  });

  test('reports an append that leaves a gap, overlaps the log, or has a lower term', () => {
    const next = (...entries: Parameters<typeof command>): string | null =>
      check((stream) => n1(stream).wrote('n1', { entries: [command(...entries)] }));
    expect(next(4, 2)).toBe('n1 wrote entry 4 after the end of its log at 2');
    expect(next(2, 2)).toBe('n1 wrote entry 2 after the end of its log at 2');
    expect(next(3, 1)).toBe('n1 wrote entry 3 of term 1 after an entry of term 2');
    expect(next(3, 2)).toBe(null);
  });

  test('reports a recovered log with a different entry in the middle', () => {
    expect(
      check((stream) =>
        n1(stream)
          .wrote('n2', { entries: [noop(1, 2)] })
          .persisted('n1')
          .crashed('n1')
          .opened('n1', { log: [2, 2] }),
      ),
    ).toBe(
      'n1 recovered entry 2 of term 2 after an entry of term 2, but it was written after an entry of term 1',
    );
  });

  test('allows an entry lost in a crash to be rewritten differently, unless another replica holds it', () => {
    const rewritten = (stream: Stream): Stream =>
      stream
        .crashed('n1')
        .opened('n1')
        .wrote('n1', { entries: [configured(1, 1, 'c2')] });
    expect(check((stream) => rewritten(n1(stream)))).toBe(null);
    expect(check((stream) => rewritten(n1(stream).wrote('n2', { entries: [configured(1, 1)] })))).toMatch(
      /n1 and n1 both hold entry 1 of term 1, but with different contents/,
    );
  });
});

describe('the checker that later leaders hold all committed entries (leader-completeness)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new LeaderCompleteness(), feed);
  const committed = (stream: Stream): Stream =>
    stream
      .opened('n1')
      .opened('n2')
      .opened('n3')
      .wrote('n1', { term: 2, vote: 'n1', entries: [configured(1, 1), noop(2, 2)] })
      .step('n1', { role: 'leader', term: 2, commit: 2 });

  test('reports a later leader whose log ends before a committed entry', () => {
    expect(
      check((stream) =>
        committed(stream)
          .wrote('n2', { term: 3, entries: [configured(1, 1)] })
          .step('n2', { role: 'leader', term: 3 }),
      ),
    ).toBe('n2 leads term 3 without committed entry 2 of term 2: its log ends at 1');
  });

  test('reports a later leader with a different entry at a committed index', () => {
    expect(
      check((stream) =>
        committed(stream)
          .wrote('n2', { term: 3, entries: [configured(1, 1), noop(2, 3)] })
          .step('n2', { role: 'leader', term: 3 }),
      ),
    ).toBe(
      'n2 leads term 3 without committed entry 2 of term 2: its log has an entry of term 3 at that index',
    );
  });

  test('reports an entry committed in an earlier term while a later leader lacks it', () => {
    expect(
      check((stream) =>
        committed(stream)
          .wrote('n2', { term: 3, entries: [configured(1, 1), noop(2, 2), noop(3, 3)] })
          .step('n2', { role: 'leader', term: 3 })
          .wrote('n1', { entries: [command(3, 2)] })
          .step('n1', { role: 'leader', term: 2, commit: 3 }),
      ),
    ).toBe(
      'n2 leads term 3 without committed entry 3 of term 2: its log has an entry of term 3 at that index',
    );
  });

  test('does not require a leader that is elected late to hold entries committed in later terms', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .wrote('n1', { term: 5, entries: [noop(1, 5)] })
          .step('n1', { role: 'leader', term: 5, commit: 1 })
          .step('n2', { role: 'leader', term: 4 }),
      ),
    ).toBe(null);
  });
});

describe('the checker that replicas apply the same entries in order (state-machine-safety)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new StateMachineSafety(), feed);

  test('reports different entries applied at the same index', () => {
    const other = (entry: ReturnType<typeof command>): string | null =>
      check((stream) =>
        stream
          .opened('n1')
          .opened('n2')
          .applied('n1', command(1, 2, 'x'))
          .applied('n2', entry),
      );
    expect(other(command(1, 3, 'x'))).toBe(
      'n2 applied entry 1 of term 3, but n1 applied an entry of term 2 at 3 ms',
    );
    expect(other(command(1, 2, 'y'))).toMatch(/but n1 applied another entry of the same term 2/);
    expect(other(noop(1, 2))).toMatch(/another entry of the same term/);
    expect(other(command(1, 2, 'x'))).toBe(null);
  });

  test('reports a skipped entry and an entry that is applied twice', () => {
    const then = (index: number): string | null =>
      check((stream) => stream.opened('n1').applied('n1', command(1, 1)).applied('n1', command(index, 1)));
    expect(then(3)).toBe('n1 applied entry 3 too early: the last entry applied to its state machine was 1');
    expect(then(1)).toBe('n1 applied entry 1 again: the last entry applied to its state machine was 1');
  });

  test('requires a restarted process to apply the same entries again from the start', () => {
    const again = (entry: ReturnType<typeof command>): string | null =>
      check((stream) =>
        stream
          .opened('n1')
          .applied('n1', command(1, 1, 'x'))
          .crashed('n1')
          .opened('n1')
          .applied('n1', entry),
      );
    expect(again(command(1, 1, 'x'))).toBe(null);
    expect(again(command(1, 2, 'x'))).toMatch(
      /n1 applied entry 1 of term 2, but n1 applied an entry of term 1/,
    );
    expect(again(command(2, 1, 'x'))).toMatch(/too early/);
  });

  test('requires the state machine to continue at the next index after the storage is reopened', () => {
    const reopened = (index: number): string | null =>
      check((stream) =>
        stream
          .opened('n1')
          .applied('n1', command(1, 1))
          .opened('n1', { applied: 1 })
          .applied('n1', command(index, 1)),
      );
    expect(reopened(2)).toBe(null);
    expect(reopened(1)).toMatch(/again/);
  });

  test('allows a new node in the same process to apply from the start after the old node stopped', () => {
    expect(
      check((stream) =>
        stream
          .opened('n1')
          .applied('n1', command(1, 1))
          .stopped('n1')
          .opened('n1')
          .applied('n1', command(1, 1)),
      ),
    ).toBe(null);
  });
});

describe("the checker that a replica's term, vote and indexes never regress (monotone)", () => {
  const check = (feed: (stream: Stream) => Stream): string | null => violationMessage(new Monotone(), feed);
  const then = (seen: Parameters<Stream['step']>[1]): string | null =>
    check((stream) =>
      stream
        .opened('n1', { term: 3 })
        .step('n1', { term: 4, vote: 'n2', commit: 7, applied: 6 })
        .step('n1', seen),
    );

  test('reports a term, vote, commit index or applied index that regresses without a restart', () => {
    expect(then({ term: 3, commit: 7, applied: 6 })).toBe('n1 went from term 4 back to term 3');
    expect(then({ term: 4, vote: 'n3', commit: 7, applied: 6 })).toBe(
      'n1 had a vote for n2 in term 4 and now has a vote for n3',
    );
    expect(then({ term: 4, vote: null, commit: 7, applied: 6 })).toMatch(/now has no vote/);
    expect(then({ term: 4, vote: 'n2', commit: 6, applied: 6 })).toBe(
      'n1 moved its commit index from 7 back to 6',
    );
    expect(then({ term: 4, vote: 'n2', commit: 7, applied: 5 })).toBe(
      'n1 moved its applied index from 6 back to 5',
    );
  });

  test('accepts a term, commit index and applied index that advance', () => {
    expect(then({ term: 4, vote: 'n2', commit: 8, applied: 7 })).toBe(null);
    expect(then({ term: 5, vote: 'n3', commit: 7, applied: 6 })).toBe(null);
  });

  test('reports a Raft core whose term or vote contradicts the recovered hard state', () => {
    expect(check((stream) => stream.opened('n1', { term: 3 }).step('n1', { term: 2 }))).toMatch(
      /from term 3 back to term 2/,
    );
    expect(
      check((stream) => stream.opened('n1', { term: 3, vote: 'n2' }).step('n1', { term: 3, vote: 'n1' })),
    ).toMatch(/had a vote for n2 in term 3 and now has a vote for n1/);
  });

  test('allows a crash to lose a term that was neither sent nor durable', () => {
    expect(
      check((stream) =>
        stream.opened('n1').step('n1', { term: 4 }).crashed('n1').opened('n1').step('n1', { term: 0 }),
      ),
    ).toBe(null);
  });

  test('reports a replica that restarts without the term or vote that it had sent', () => {
    const restartedWith = (seen: Parameters<Stream['opened']>[1]): string | null =>
      check((stream) => stream.opened('n1').sent('n1', 'n2', vote(4)).crashed('n1').opened('n1', seen));
    expect(restartedWith({ term: 3 })).toBe(
      'n1 voted, led or acknowledged entries in term 4, but restarted in term 3',
    );
    expect(restartedWith({ term: 4 })).toBe('n1 voted for n2 in term 4, but restarted with no vote');
    expect(restartedWith({ term: 4, vote: 'n3' })).toBe(
      'n1 voted for n2 in term 4, but restarted with a vote for n3',
    );
    expect(restartedWith({ term: 4, vote: 'n2' })).toBe(null);
    expect(restartedWith({ term: 5 })).toBe(null);
  });

  test('reports a second vote in one term after a restart, including a vote for itself', () => {
    const twice = (second: (stream: Stream) => Stream): string | null =>
      check((stream) =>
        second(
          stream.opened('n1').sent('n1', 'n2', vote(4)).crashed('n1').opened('n1', { term: 4, vote: 'n2' }),
        ),
      );
    expect(twice((stream) => stream.sent('n1', 'n3', vote(4)))).toBe(
      'n1 voted twice in term 4: for n2 and for n3',
    );
    expect(twice((stream) => stream.sent('n1', 'n3', requestVote(4)))).toMatch(/for n2 and for n1/);
    expect(twice((stream) => stream.sent('n1', 'n3', vote(4, false)))).toBe(null);
    expect(twice((stream) => stream.sent('n1', 'n2', vote(4)))).toBe(null);
    expect(twice((stream) => stream.sent('n1', 'n3', vote(5)))).toBe(null);
  });

  test('reports a reused restart count (boot number), unless the replica has a new storage (incarnation)', () => {
    expect(check((stream) => stream.opened('n1', { boot: 2 }).opened('n1', { boot: 2 }))).toBe(
      'n1 opened its storage with boot number 2, which is not above its earlier boot number 2',
    );
    expect(
      check((stream) => stream.opened('n1', { boot: 2 }).opened('n1', { boot: 1, incarnation: 'other' })),
    ).toBe(null);
  });
});
