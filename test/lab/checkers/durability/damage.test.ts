import { describe, expect, test } from 'vitest';
import type { RotTarget } from '../../../../lab/model/scenario/scenario.ts';
import { DamageRemembered } from '../../../../lab/worlds/checkers/durability/damage-remembered.ts';
import { DamageRepaired } from '../../../../lab/worlds/checkers/durability/damage-repaired.ts';
import { DurableBeforeSend } from '../../../../lab/worlds/checkers/durability/durable-before-send.ts';
import { PersistedSurvives } from '../../../../lab/worlds/checkers/durability/persisted-survives.ts';
import { CommitQuorum } from '../../../../lab/worlds/checkers/raft/commit-quorum.ts';
import { ConfigurationOverlap } from '../../../../lab/worlds/checkers/raft/configuration-overlap.ts';
import { LogMatching } from '../../../../lab/worlds/checkers/raft/log-matching.ts';
import type { Message } from '../../../../src/raft/message.ts';
import { accepted, requestVote, vote } from '../messages.ts';
import { command, configured, floorAt, noop, type Stream, snapshotAt, votersOf } from '../stream.ts';
import { violationMessage } from '../violation-message.ts';

type Recovered = NonNullable<Parameters<Stream['opened']>[1]>;

/** A log with the terms 1 1 2 2 2 3. The tests write it together with a vote for n1 in term 3. */
const log = [configured(1, 1), noop(2, 1), noop(3, 2), command(4, 2), command(5, 2), noop(6, 3)];
const voted = { term: 3, vote: 'n1' } as const;
const missing = { index: 6, term: 3 };
/** A recovered log in which entries 3 and 4 are missing. */
const holes: Recovered = {
  ...voted,
  log: [1, 1],
  damage: {
    holes: [{ from: 3, to: 4, anchor: { index: 5, term: 2 } }],
    end: { index: 6, term: 3 },
  },
};
/** A recovered log that holds entries 1 to 3 and does not know how many later entries it lost. */
const lostTail: Recovered = { ...voted, log: [1, 1, 2], damage: { holes: [], end: null } };

const written = (stream: Stream): Stream =>
  stream.opened('n2').wroteDurably('n2', { ...voted, entries: log });
const withBitRot = (stream: Stream): Stream => written(stream).rotted('n2').crashed('n2');

describe('the checker that persisted data survives a restart (persisted-survives), after bit rot on the disk,', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new PersistedSurvives(), feed);
  const recovering = (recovered: Recovered): string | null =>
    check((stream) => withBitRot(stream).opened('n2', recovered));
  const withHoles = (...at: NonNullable<Recovered['damage']>['holes']): Recovered => ({
    ...holes,
    damage: { holes: at, end: missing },
  });

  test.each<[string, Recovered]>([
    ['a hole in the middle of the log', holes],
    [
      'a hole whose anchor is its own last entry',
      withHoles({ from: 3, to: 4, anchor: { index: 4, term: 2 } }),
    ],
    [
      'several holes',
      withHoles(
        { from: 3, to: 3, anchor: { index: 4, term: 2 } },
        { from: 6, to: 6, anchor: { index: 6, term: 3 } },
      ),
    ],
    ['a lost tail', lostTail],
    ['a lost tail with no entries left', { ...lostTail, log: [] }],
    ['no damage, because the bit rot missed the log', { ...voted, log: [1, 1, 2, 2, 2, 3] }],
  ])(
    'accepts a reopened storage whose report of missing entries is consistent with what was written: %s',
    (_name, recovered) => {
      expect(recovering(recovered)).toBe(null);
    },
  );

  test.each<[string, Recovered, RegExp]>([
    [
      'no damage although entries are lost',
      { ...voted, log: [1, 1] },
      /^n2 persisted entry 3 of term 2, never truncated it/,
    ],
    [
      'an older term',
      { ...holes, term: 2 },
      /^n2 recovered term 2 with a vote for n1, having persisted term 3/,
    ],
    ['no vote', { ...holes, vote: null }, /^n2 recovered term 3 with no vote, having persisted term 3/],
    [
      'a later term',
      { ...lostTail, term: 4, vote: null },
      /^n2 recovered term 4 with no vote, having persisted term 3/,
    ],
    [
      'a hole that starts after the first missing entry',
      { ...holes, damage: { holes: [{ from: 4, to: 4, anchor: { index: 5, term: 2 } }], end: missing } },
      /claims missing entries starting at entry 4 in a log that is intact only up to 2$/,
    ],
    [
      'a known end but no hole',
      withHoles(),
      /claims no missing entries in a log that is intact only up to 2/,
    ],
    [
      'a hole beyond the end',
      withHoles({ from: 3, to: 7, anchor: { index: 7, term: 3 } }),
      /claims missing entries 3 to 7, which is not a range between entry 2 and the last entry 6$/,
    ],
    [
      'holes that overlap',
      withHoles(
        { from: 3, to: 4, anchor: { index: 5, term: 2 } },
        { from: 4, to: 5, anchor: { index: 6, term: 3 } },
      ),
      /claims missing entries 4 to 5, which is not a range between entry 4 and the last entry 6$/,
    ],
    [
      'an anchor with the wrong term',
      withHoles({ from: 3, to: 4, anchor: { index: 5, term: 3 } }),
      /claims missing entries 3 to 4, to be verified against entry 5 of term 3, but that entry had term 2$/,
    ],
    [
      'an anchor that is not adjacent to its hole',
      withHoles({ from: 3, to: 4, anchor: { index: 6, term: 3 } }),
      /to be verified against entry 6 of term 3$/,
    ],
    [
      'a last index that is too low',
      {
        ...holes,
        damage: { holes: [{ from: 3, to: 4, anchor: { index: 5, term: 2 } }], end: { index: 5, term: 2 } },
      },
      /claims an end at entry 5 of term 2, but the last entry was 6 of term 3$/,
    ],
    [
      'a last entry with the wrong term',
      {
        ...holes,
        damage: { holes: [{ from: 3, to: 4, anchor: { index: 5, term: 2 } }], end: { index: 6, term: 2 } },
      },
      /claims an end at entry 6 of term 2, but the last entry was 6 of term 3$/,
    ],
    [
      'an invented entry before the hole',
      { ...holes, log: [1, 2] },
      /claims entry 2 of term 2, but that entry had term 1$/,
    ],
    [
      'an invented entry before a lost tail',
      { ...lostTail, log: [1, 1, 3] },
      /entry 3 of term 3, but that entry had/,
    ],
    [
      'more entries than were written',
      { ...lostTail, log: [1, 1, 2, 2, 2, 3, 3] },
      /entry 7 of term 3, but there was no such entry$/,
    ],
    [
      'holes together with a lost tail',
      { ...lostTail, damage: { holes: [{ from: 4, to: 4, anchor: { index: 5, term: 2 } }], end: null } },
      /claims ranges of missing entries in a log whose end is unknown$/,
    ],
    [
      'a different compaction point',
      { ...lostTail, log: [2], floor: floorAt(2, 1) },
      /claims a log that begins after entry 2, but it began after entry 0$/,
    ],
    [
      'a different incarnation',
      { ...lostTail, incarnation: 'other' },
      /having lost the storage of disk-of-n2$/,
    ],
  ])(
    'rejects a reopened storage whose report of missing entries contradicts what was written: %s',
    (_name, recovered, expected) => {
      expect(recovering(recovered)).toMatch(expected);
    },
  );

  describe('when the snapshot is lost', () => {
    const compacted = (stream: Stream): Stream =>
      written(stream).wroteDurably('n2', { entries: [], floor: floorAt(4, 2) });
    const lost = (...at: NonNullable<Recovered['damage']>['holes']): Recovered => ({
      ...voted,
      log: [],
      damage: { holes: at, end: missing },
    });
    const anchor = { index: 4, term: 2 };
    const opening = (recovered: Recovered, what: 'snapshots' | 'blocks' = 'snapshots'): string | null =>
      check((stream) => compacted(stream).rotted('n2', what).crashed('n2').opened('n2', recovered));

    test('accepts a reported range of lost entries (a hole) for the entries that the snapshot covered, starting at entry 1 or after an older snapshot', () => {
      expect(opening(lost({ from: 1, to: 4, anchor }))).toBe(null);
      expect(opening({ ...lost({ from: 3, to: 4, anchor }), floor: floorAt(2, 1) })).toBe(null);
      // A stored block can still hold entries from below the compaction point.
      expect(opening(lost({ from: 1, to: 2, anchor: { index: 3, term: 2 } }))).toBe(null);
    });

    test('rejects a reported range of lost entries if no snapshot was damaged, or if the report misstates the start of the range, the entry against which a repair is verified, or the end of the log', () => {
      const all = { from: 1, to: 4, anchor };
      expect(opening(lost(all), 'blocks')).toMatch(
        /claims a log that begins after entry 0, but it began after entry 4$/,
      );
      const early = { ...lost(all), damage: { holes: [all], end: { index: 5, term: 2 } } };
      expect(opening(early)).toMatch(
        /claims an end at entry 5 of term 2, but the last entry was 6 of term 3$/,
      );
      expect(opening(lost({ ...all, from: 2 }))).toMatch(/claims missing entries starting at entry 2/);
      expect(opening(lost({ ...all, anchor: { index: 4, term: 1 } }))).toMatch(/that entry had term 2$/);
      expect(opening({ ...voted, log: [] })).toMatch(/^n2 persisted entry 5 of term 2, never truncated it/);
    });

    test('accepts a log that begins after an older snapshot that reappeared, if all later entries are present', () => {
      const older: Recovered = { ...voted, log: [2, 2, 2, 3], floor: floorAt(2, 1) };
      expect(opening(older)).toBe(null);
      expect(opening(older, 'blocks')).toMatch(/^n2 recovered a log it never had: after 2/);
      expect(opening({ ...older, log: [2, 2, 2, 2] })).toMatch(
        /^n2 persisted entry 6 of term 3, never truncated it/,
      );
      expect(opening({ ...older, log: [2, 2, 2] })).toMatch(
        /^n2 persisted entry 6 of term 3, never truncated it/,
      );
    });

    test('accepts a log that begins at the compaction point of the lost snapshot again, as it may once a newer snapshot is stored, if all later entries are present', () => {
      const stored = (stream: Stream): Stream =>
        compacted(stream)
          .rotted('n2', 'snapshots')
          .crashed('n2')
          .opened('n2', lost({ from: 1, to: 4, anchor }))
          .crashed('n2');
      const again = { ...voted, floor: floorAt(4, 2) };
      expect(check((stream) => stored(stream).opened('n2', { ...again, log: [2, 3] }))).toBe(null);
      expect(check((stream) => stored(stream).opened('n2', { ...again, log: [2] }))).toMatch(
        /recovered a log|persisted/,
      );
    });

    test('accepts a log that a leader has partly refilled from entry 1, and that reports the rest of the entries in the lost snapshot as missing', () => {
      const over = (stream: Stream): Stream =>
        compacted(stream)
          .rotted('n2', 'snapshots')
          .crashed('n2')
          .opened('n2', lost({ from: 1, to: 4, anchor }))
          .wroteDurably('n2', { ...voted, missing, cutFrom: 1, entries: log.slice(0, 2) })
          .crashed('n2');
      const damage = { holes: [{ from: 3, to: 4, anchor }], end: anchor };
      const reported: Recovered = { ...voted, missing, log: [1, 1], damage };
      expect(check((stream) => over(stream).opened('n2', reported))).toBe(null);
      const intact = (stream: Stream): Stream =>
        over(stream)
          .opened('n2', reported)
          .wroteDurably('n2', { entries: log.slice(2), cutFrom: 3 })
          .crashed('n2')
          .opened('n2', { ...voted, missing, log: [1, 1, 2, 2, 2, 3] });
      expect(check(intact)).toBe(null);
      expect(check((stream) => over(stream).opened('n2', { ...reported, log: [1, 2] }))).toMatch(/claims/);
    });
  });

  test('accepts a return to the stored floor only if the last open skipped holes instead of compacting', () => {
    const floor = floorAt(4, 2);
    const reopening = (raise: (stream: Stream) => Stream): string | null =>
      check((stream) => {
        const rotted = written(stream).snapshotStored('n2', snapshotAt(4, 2)).rotted('n2');
        return raise(rotted)
          .crashed('n2')
          .opened('n2', { ...lostTail, log: [] });
      });
    const skipping = { ...voted, log: [2, 3], floor, covered: [{ from: 3, to: 3 }] };
    expect(reopening((stream) => stream.crashed('n2').opened('n2', skipping))).toBe(null);
    expect(reopening((stream) => stream.wroteDurably('n2', { entries: [], floor }))).toMatch(/after entry 0/);
  });

  test('accepts a log that begins after a snapshot if that snapshot covers its lost entries', () => {
    const intact: Recovered = { ...voted, log: [2, 3], floor: floorAt(4, 2) };
    const covered = { ...intact, covered: [{ from: 3, to: 3 }] };
    const opening = (recovered: Recovered, snapshot = 4, rots = true): string | null =>
      check((stream) => {
        const stored = written(stream).snapshotStored('n2', snapshotAt(snapshot, 2));
        return (rots ? stored.rotted('n2') : stored).crashed('n2').opened('n2', recovered);
      });
    expect(opening(covered)).toBe(null);
    const neverHadPattern = /^n2 recovered a log it never had: after 4/;
    expect(opening(intact)).toMatch(neverHadPattern);
    expect(opening(covered, 3)).toMatch(neverHadPattern);
    expect(opening(covered, 4, false)).toMatch(/its disk had no bit rot/);
    // The replica crashed before it could report that it had stored this snapshot.
    expect(opening({ ...covered, applied: 4 }, 3)).toBe(null);
    expect(opening({ ...covered, applied: 4 }, 5)).toMatch(neverHadPattern);
    // The log may have another hole after the snapshot.
    const hole = { from: 6, to: 6, anchor: { index: 6, term: 3 } };
    const damaged = { ...covered, log: [2], damage: { holes: [hole], end: missing } };
    expect(opening(damaged)).toBe(null);
    expect(opening(damaged, 3)).toMatch(
      /claims a log that begins after entry 4, but it began after entry 0$/,
    );
    expect(opening({ ...covered, log: [2] })).toMatch(/^n2 persisted entry 6 of term 3, never truncated it/);
  });

  test('rejects a damage report from a disk that had no bit rot', () => {
    const reported = (feed: (stream: Stream) => Stream): string | null =>
      check((stream) => feed(written(stream)).crashed('n2').opened('n2', holes));
    const expected = 'n2 reports that its log is damaged, but its disk had no bit rot: block 2';
    expect(reported((stream) => stream)).toBe(expected);
    expect(reported((stream) => stream.rotted('n1'))).toBe(expected);
    expect(reported((stream) => stream.rotted('n2'))).toBe(null);
  });

  test('accepts a damage report after any number of clean reopens, because rot may be detected only on read', () => {
    const intact: Recovered = { ...voted, log: [1, 1, 2, 2, 2, 3] };
    const foundAfter = (openings: number): string | null =>
      check((stream) => {
        let reported = withBitRot(stream);
        for (let at = 0; at < openings; at += 1) reported = reported.opened('n2', intact);
        return reported.opened('n2', holes);
      });
    expect([foundAfter(0), foundAfter(1), foundAfter(5)]).toEqual([null, null, null]);
  });

  test('accepts a damage report that gives the last log entry from before or after an unacknowledged write, but no other last entry', () => {
    const recovered = (end: { index: number; term: number }, recoveredTerm = 3): string | null =>
      check((stream) =>
        written(stream)
          .wrote('n2', { cutFrom: 5, entries: [noop(5, 3)] })
          .rotted('n2')
          .crashed('n2')
          .opened('n2', {
            ...voted,
            term: recoveredTerm,
            log: [1, 1],
            damage: { holes: [{ from: 3, to: 4, anchor: { index: 4, term: 2 } }], end },
          }),
      );
    expect(recovered({ index: 6, term: 3 })).toBe(null);
    expect(recovered({ index: 5, term: 3 })).toBe(null);
    expect(recovered({ index: 4, term: 2 })).toMatch(/an end at entry 4 of term 2/);
  });

  test('accepts truncated entries that reappear if the storage reports the end of its log as lost, but not if it reports only a lost range and a known end', () => {
    const cut = (recovered: Recovered): string | null =>
      check((stream) =>
        written(stream)
          .wroteDurably('n2', { cutFrom: 5, entries: [noop(5, 3)] })
          .rotted('n2')
          .crashed('n2')
          .opened('n2', { ...voted, ...recovered }),
      );
    expect(cut({ log: [1, 1, 2, 2, 2, 3], damage: { holes: [], end: null } })).toBe(null);
    expect(cut({ log: [1, 1, 2, 2, 2], damage: { holes: [], end: null } })).toBe(null);
    expect(cut({ log: [1, 1, 2, 2, 2, 2], damage: { holes: [], end: null } })).toMatch(
      /claims entry 5 of term 2/,
    );
    const end = { index: 5, term: 3 };
    expect(
      cut({
        log: [1, 1, 2, 2, 2],
        damage: { holes: [{ from: 6, to: 6, anchor: { index: 6, term: 3 } }], end: { index: 6, term: 3 } },
      }),
    ).toMatch(/claims entry 5 of term 2, but that entry had term 3$/);
    expect(cut({ log: [1, 1, 2], damage: { holes: [{ from: 4, to: 4, anchor: end }], end } })).toBe(null);
  });

  test('requires missing entries to be reported after every reopen until they are repaired', () => {
    const then = (first: Recovered, feed: (stream: Stream) => Stream): string | null =>
      check((stream) => feed(withBitRot(stream).opened('n2', first)));
    const noted = (stream: Stream): Stream => stream.wroteDurably('n2', { ...voted, missing }).crashed('n2');
    const unknown = { index: null, term: 3 };
    const notedUnknown = (stream: Stream): Stream =>
      stream.wroteDurably('n2', { ...voted, missing: unknown }).crashed('n2');
    expect(then(holes, (stream) => stream.crashed('n2').opened('n2', holes))).toBe(null);
    expect(then(holes, (stream) => noted(stream).opened('n2', { ...holes, missing }))).toBe(null);
    expect(then(holes, (stream) => noted(stream).opened('n2', holes))).toMatch(
      /recovered term 3 with a vote for n1, having persisted term 3 with a vote for n1, missing up to 6 of term 3/,
    );
    const prefix: Recovered = { ...voted, log: [1, 1, 2] };
    expect(then(lostTail, (stream) => stream.crashed('n2').opened('n2', prefix))).toMatch(
      /^n2 lost entries that it held up to entry 6 of term 3, .* ends at 3, and does not report all of them as missing$/,
    );
    expect(
      then(lostTail, (stream) => notedUnknown(stream).opened('n2', { ...prefix, missing: unknown })),
    ).toBe(null);
    const tooLittle = { index: 5, term: 2 };
    expect(
      then(lostTail, (stream) =>
        stream
          .wroteDurably('n2', { ...voted, missing: tooLittle })
          .crashed('n2')
          .opened('n2', { ...prefix, missing: tooLittle }),
      ),
    ).toMatch(/does not report all of them as missing$/);
    const repaired = (stream: Stream): Stream => noted(stream.repaired('n2', 3, 6));
    const intact: Recovered = { ...voted, log: [1, 1, 2, 2, 2, 3], missing };
    expect(then(holes, (stream) => repaired(stream).opened('n2', intact))).toBe(null);
    expect(then(holes, (stream) => repaired(stream).opened('n2', { ...prefix, log: [1, 1] }))).toMatch(
      /^n2 recovered term 3 with a vote for n1, having persisted .* missing up to 6 of term 3$/,
    );
    expect(then(holes, (stream) => repaired(stream).opened('n2', { ...intact, log: [1, 1] }))).toMatch(
      /^n2 persisted entry 3 of term 2, never truncated it/,
    );
  });

  test("expects the leader's entries once they have replaced the missing ones", () => {
    const replaced = (recovered: readonly number[]): string | null =>
      check((stream) =>
        withBitRot(stream)
          .opened('n2', holes)
          .wroteDurably('n2', { ...voted, missing })
          .wroteDurably('n2', { cutFrom: 3, entries: [noop(3, 4)] })
          .wroteDurably('n2', voted)
          .crashed('n2')
          .opened('n2', { ...voted, log: recovered }),
      );
    expect(replaced([1, 1, 4])).toBe(null);
    expect(replaced([1, 1])).toMatch(/^n2 persisted entry 3 of term 4/);
    expect(replaced([1, 1, 2, 2, 2, 3])).toMatch(/recovered an entry of term 2 at that index$/);
  });

  test('accepts a new incarnation only if the hard state, identity or compaction point was damaged, and never a reused one', () => {
    const lost = (what: RotTarget, incarnation: string): string | null =>
      check((stream) =>
        written(stream.opened('n1')).rotted('n2', what).crashed('n2').opened('n2', { incarnation, boot: 1 }),
      );
    for (const what of ['hard-state', 'identity', 'floor'] as const) expect(lost(what, 'other')).toBe(null);
    expect(lost('hard-state', 'disk-of-n1')).toMatch(/having lost the storage of disk-of-n2$/);
    expect(lost('blocks', 'other')).toMatch(/having lost the storage of disk-of-n2$/);
  });
});

describe('the checker that a replica with a damaged log votes as if it still had the lost entries (damage-remembered)', () => {
  const voteRequest = (index: number, term: number, inTerm = 4): Message => ({
    ...requestVote(inTerm),
    kind: 'RequestVote',
    term: inTerm,
    leadershipTransfer: false,
    lastLogIndex: index,
    lastLogTerm: term,
  });
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new DamageRemembered(), feed);
  const votes = (recovered: Recovered, ...last: [number, number]): string | null =>
    check((stream) =>
      withBitRot(stream)
        .opened('n2', recovered)
        .received('n2', 'n3', voteRequest(...last))
        .wroteDurably('n2', { term: 4, vote: 'n3', missing })
        .sent('n2', 'n3', vote(4)),
    );

  test.each<[string, Recovered]>([
    ['holes', holes],
    ['a lost tail', lostTail],
  ])(
    'lets a replica vote only for a candidate at least as up to date as its log before the damage (damage: %s)',
    (_name, recovered) => {
      expect(votes(recovered, 6, 3)).toBe(null);
      expect(votes(recovered, 4, 4)).toBe(null);
      expect(votes(recovered, 9, 3)).toBe(null);
      expect(votes(recovered, 5, 3)).toBe(
        'n2 voted for n3, whose log ends with entry 5 of term 3, in term 4 ' +
          'while it is missing entries that it held up to entry 6 of term 3',
      );
      expect(votes(recovered, 9, 2)).toMatch(/^n2 voted for n3, whose log ends with entry 9 of term 2/);
    },
  );

  test('accepts a refused vote from a damaged replica, and any vote from an intact one', () => {
    const refused = (stream: Stream): Stream =>
      withBitRot(stream)
        .opened('n2', holes)
        .received('n2', 'n3', voteRequest(2, 1))
        .sent('n2', 'n3', vote(4, false));
    expect(check(refused)).toBe(null);
    expect(
      check((stream) =>
        written(stream)
          .received('n2', 'n3', voteRequest(6, 3))
          .sent('n2', 'n3', vote(4))
          .sent('n2', 'n1', requestVote(5)),
      ),
    ).toBe(null);
  });

  test('reports a replica that campaigns before its lost entries are repaired or superseded', () => {
    const campaigns = (feed: (stream: Stream) => Stream, recovered = holes): string | null =>
      check((stream) => feed(withBitRot(stream).opened('n2', recovered)).sent('n2', 'n1', requestVote(5)));
    const expected =
      'n2 campaigned in term 5 while it is missing entries that it held up to entry 6 of term 3';
    expect(campaigns((stream) => stream)).toBe(expected);
    expect(campaigns((stream) => stream.crashed('n2').opened('n2', holes))).toBe(expected);
    expect(campaigns((stream) => stream.repaired('n2', 3, 6))).toBe(null);
    const replaced = (term: number) => (stream: Stream) =>
      stream.wroteDurably('n2', { cutFrom: 3, entries: [noop(3, term)] });
    expect(campaigns(replaced(3))).toBe(expected);
    expect(campaigns(replaced(4))).toBe(null);
    expect(campaigns((stream) => stream.wrote('n2', { cutFrom: 3, entries: [noop(3, 4)] }))).toBe(expected);
    const caughtUp = (stream: Stream): Stream => stream.wroteDurably('n2', { entries: log.slice(3) });
    expect(campaigns(caughtUp, lostTail)).toBe(null);
    expect(campaigns((stream) => stream.wroteDurably('n2', { entries: log.slice(3, 5) }), lostTail)).toBe(
      expected,
    );
  });

  test('does not restrict a replica whose disk was wiped after the damage', () => {
    expect(
      check((stream) =>
        withBitRot(stream)
          .opened('n2', holes)
          .crashed('n2')
          .wiped('n2')
          .opened('n2', { incarnation: 'other' })
          .sent('n2', 'n1', requestVote(5)),
      ),
    ).toBe(null);
  });
});

describe('the checker that damaged logs are eventually repaired (damage-repaired)', () => {
  const check = (feed: (stream: Stream) => Stream): string | null =>
    violationMessage(new DamageRepaired(), (stream) => feed(withBitRot(stream)).finish());
  const step = (stream: Stream, lacks?: typeof missing): Stream =>
    stream.step('n2', { term: 3, vote: 'n1', ...(lacks === undefined ? {} : { missing: lacks }) });

  test('fails if no damage was ever detected', () => {
    expect(check((stream) => stream.opened('n2', { ...voted, log: [1, 1, 2, 2, 2, 3] }))).toBe(
      'no replica ever detected damage in its log',
    );
  });

  test('requires all lost entries to be recovered, and the replica to stop reporting them as missing', () => {
    expect(check((stream) => step(stream.opened('n2', holes), missing))).toBe(
      'n2 lost entries that it held up to entry 6 of term 3, and never recovered them',
    );
    expect(check((stream) => step(stream.opened('n2', holes).repaired('n2', 3, 6), missing))).toBe(
      'n2 has recovered its lost entries, but still reports that entries are missing',
    );
    expect(check((stream) => step(step(stream.opened('n2', holes), missing).repaired('n2', 3, 6)))).toBe(
      null,
    );
  });

  test('ignores damage on a disk that was wiped afterwards', () => {
    const wiped = (stream: Stream): Stream =>
      step(stream.opened('n2', holes), missing).crashed('n2').wiped('n2');
    expect(check((stream) => wiped(stream).opened('n2', { incarnation: 'other' }))).toBe(
      'no replica ever detected damage in its log',
    );
  });
});

describe('invariant checkers on a log with a range of lost entries (a hole)', () => {
  test('durable-before-send rejects an acknowledgement beyond the first hole until the log is repaired', () => {
    const acknowledging = (
      matchIndex: number,
      feed: (stream: Stream) => Stream = (stream) => stream,
    ): string | null =>
      violationMessage(new DurableBeforeSend(), (stream) =>
        feed(withBitRot(stream).opened('n2', holes)).sent('n2', 'n1', accepted(3, matchIndex)),
      );
    expect(acknowledging(2)).toBe(null);
    expect(acknowledging(6)).toMatch(/holds up to entry 6, but its log was durable only up to entry 2$/);
    expect(acknowledging(3)).toMatch(/holds up to entry 3, but its log was durable only up to entry 2$/);
    expect(acknowledging(6, (stream) => stream.repaired('n2', 3, 6))).toBe(null);
    expect(acknowledging(7, (stream) => stream.repaired('n2', 3, 6))).toMatch(
      /but its log was durable only up to entry 6$/,
    );
  });

  test('commit-quorum counts lost entries toward a commit quorum only while the replica still votes as if it held them', () => {
    const commits = (feed: (stream: Stream) => Stream): string | null =>
      violationMessage(new CommitQuorum(), (stream) =>
        feed(
          withBitRot(
            stream
              .opened('n1')
              .opened('n3')
              .wroteDurably('n1', { ...voted, entries: log })
              .step('n1', { role: 'leader', term: 3, vote: 'n1' }),
          ),
        ).step('n1', { role: 'leader', term: 3, vote: 'n1', commit: 6 }),
      );
    expect(commits((stream) => stream.opened('n2', holes))).toBe(null);
    expect(commits((stream) => stream.opened('n2', lostTail))).toBe(null);
    expect(
      commits((stream) =>
        stream.opened('n2', holes).wroteDurably('n2', { term: 4, cutFrom: 3, entries: [noop(3, 4)] }),
      ),
    ).toMatch(/only n1 held it durably$/);
  });

  test('log-matching expects the next append at the first lost index while the log is damaged, and at the end of the log once it is repaired', () => {
    const writes = (index: number, feed: (stream: Stream) => Stream): string | null =>
      violationMessage(new LogMatching(), (stream) =>
        feed(withBitRot(stream).opened('n2', holes)).wrote('n2', { entries: [noop(index, 4)] }),
      );
    const held = (stream: Stream): Stream => stream;
    const repaired = (stream: Stream): Stream => stream.repaired('n2', 3, 6);
    expect(writes(3, held)).toBe(null);
    expect(writes(7, held)).toBe('n2 wrote entry 7 after the end of its log at 2');
    expect(writes(7, repaired)).toBe(null);
    expect(writes(3, repaired)).toBe('n2 wrote entry 3 after the end of its log at 6');
  });

  test('log-matching still knows the content of an entry whose only copy was lost to damage', () => {
    const again = (text: string): string | null =>
      violationMessage(new LogMatching(), (stream) =>
        withBitRot(stream)
          .opened('n2', lostTail)
          .opened('n1')
          .wrote('n1', { entries: [...log.slice(0, 3), command(4, 2, text)] }),
      );
    expect(again('4')).toBe(null);
    expect(again('other')).toMatch(/both hold entry 4 of term 2, but with different contents$/);
  });

  test('configuration-overlap expects a replica to use a configuration whose entry was lost only once that entry is repaired', () => {
    const second = configured(4, 2, 'c1', votersOf('4.2', 'n1', 'n2'));
    const uses = (configuration: Parameters<Stream['step']>[1]['configuration'], isRepaired: boolean) =>
      violationMessage(new ConfigurationOverlap(), (stream) => {
        stream
          .opened('n2')
          .wroteDurably('n2', { ...voted, entries: [...log.slice(0, 3), second, ...log.slice(4)] })
          .rotted('n2')
          .crashed('n2')
          .opened('n2', holes);
        if (isRepaired) stream.repaired('n2', 3, 6);
        return stream.step('n2', configuration === undefined ? { term: 3 } : { term: 3, configuration });
      });
    const first = votersOf('1.1', 'n1', 'n2', 'n3');
    expect(uses(first, false)).toBe(null);
    expect(uses(second.configuration, true)).toBe(null);
    expect(uses(second.configuration, false)).toMatch(
      /uses configuration 4.2, but the latest in its log is 1.1/,
    );
    expect(uses(first, true)).toMatch(/uses configuration 1.1, but the latest in its log is 4.2/);
  });

  test('configuration-overlap expects a replica to use the configuration from its lost snapshot only once the log is repaired', () => {
    const intact: Recovered = {
      ...voted,
      log: [],
      damage: { holes: [{ from: 1, to: 4, anchor: { index: 4, term: 2 } }], end: missing },
    };
    const uses = (id: string, isRepaired: boolean) =>
      violationMessage(new ConfigurationOverlap(), (stream) => {
        written(stream)
          .wroteDurably('n2', { entries: [], floor: floorAt(4, 2) })
          .rotted('n2', 'snapshots')
          .crashed('n2')
          .opened('n2', intact);
        if (isRepaired) stream.repaired('n2', 1, 6);
        return stream.step('n2', { term: 3, configuration: votersOf(id, 'n1', 'n2', 'n3') });
      });
    expect(uses('1.1', true)).toBe(null);
    expect(uses('1.1', false)).toMatch(/uses configuration 1.1, but the latest in its log is 0.0/);
    expect(uses('4.2', true)).toMatch(/uses configuration 4.2, but the latest in its log is 1.1/);
  });
});
