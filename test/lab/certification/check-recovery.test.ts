import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { CheckFailed } from '../../../lab/user-tests/certification/verification/check-failed.ts';
import {
  checkCrashRecovery,
  checkDamageRecovery,
} from '../../../lab/user-tests/certification/verification/check-recovery.ts';
import { cluster, groups } from '../../../lab/user-tests/certification/verification/content.ts';
import {
  type Expectation,
  emptyExpectation,
  submitted,
  withGroup,
  withRecoveredLog,
} from '../../../lab/user-tests/certification/verification/expectation.ts';
import { emptyLog, type LogState } from '../../../lab/user-tests/certification/verification/log-state.ts';
import type {
  OpenResult,
  RecoveredGroup,
} from '../../../lab/user-tests/certification/verification/recovered-state.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import type { LogDamage } from '../../../src/storage/contract.ts';
import { StorageRefused } from '../../../src/storage/errors.ts';
import { commandEntry, configurationOf } from '../../support/entries.ts';

const [orders] = groups;
const entry = (index: number, term: number, text = `${index}`): Entry =>
  commandEntry(index, term, Buffer.from(text));
const vote = { id: 'n2', incarnation: '0123456789abcdef' };
/** The acknowledged log: a vote in term 2, and the entries 1:1 2:1 3:2 4:2 (index:term). */
const acknowledged: LogState = {
  hardState: { term: 2, votedFor: vote },
  floor: emptyLog.floor,
  entries: [entry(1, 1), entry(2, 1), entry(3, 2), entry(4, 2)],
};
const incarnation = '00000000000000f1';
const expectation: Expectation = {
  ...withGroup(withRecoveredLog(emptyExpectation, orders, acknowledged), orders, {
    past: [emptyLog, acknowledged],
  }),
  incarnation,
  boot: 3,
  clusterIds: [cluster],
};
/** The expectation while a write of entry 5, with a higher term, is pending. */
const withPendingWrite = submitted(expectation, orders, {
  writeId: { boot: 1, sequence: 1 },
  hardState: { term: 3, votedFor: null },
  entries: [entry(5, 3)],
});

function opened(log: LogState, changed: Partial<RecoveredGroup> = {}, identity = {}): OpenResult {
  const empty: RecoveredGroup = { log: emptyLog, damage: null, beyond: [], snapshot: null };
  const recovered = new Map(groups.map((group) => [group, empty]));
  recovered.set(orders, { ...empty, log, ...changed });
  const storageIdentity = { id: 'n1', incarnation, boot: 4, clusterId: cluster, ...identity };
  return {
    recovered: { identity: storageIdentity, groups: recovered },
    error: null,
    isSecondOpen: false,
    followUpFailure: null,
    replacement: null,
  };
}
const refused: OpenResult = {
  recovered: null,
  error: new StorageRefused('damaged', 'block 3 is missing'),
  isSecondOpen: false,
  followUpFailure: null,
  replacement: null,
};
const until = (index: number): LogState => ({
  ...acknowledged,
  entries: acknowledged.entries.slice(0, index),
});
const damage = (of: Partial<LogDamage>): LogDamage => ({
  holes: [],
  end: null,
  report: 'block 2 is missing',
  ...of,
});

const other = { incarnation: '00000000000000f2' };
const quarantined = { putAside: { directory: '/data/damaged-1', why: 'both files are missing' } };
/**
 * Builds the result for a storage that refused to open, was quarantined, and was replaced by `replacement`.
 */
const replacedBy = (replacement: OpenResult): OpenResult => ({ ...refused, replacement });

describe('the recovery check after power loss', () => {
  const cases: [string, OpenResult][] = [
    ['fails if the storage does not open', refused],
    ['fails if an acknowledged entry is missing', opened(until(3))],
    [
      'fails if the log has an entry that was never written',
      opened({ ...acknowledged, entries: [...acknowledged.entries, entry(5, 2)] }),
    ],
    [
      'fails if an entry has different bytes',
      opened({ ...acknowledged, entries: [...until(3).entries, entry(4, 2, 'x')] }),
    ],
    ['fails if the vote is lost', opened({ ...acknowledged, hardState: { term: 2, votedFor: null } })],
    ['fails if the term has regressed', opened({ ...acknowledged, hardState: { term: 1, votedFor: vote } })],
    [
      'fails if the storage reports damage although its log is complete',
      opened(acknowledged, { damage: damage({}) }),
    ],
    ['fails if the boot number was used before', opened(acknowledged, {}, { boot: 3 })],
    ['fails if the incarnation has changed', opened(acknowledged, {}, { incarnation: '00000000000000f2' })],
    ['fails if the cluster id is lost', opened(acknowledged, {}, { clusterId: null })],
    ['fails if the first read fails', { ...opened(acknowledged), isSecondOpen: true }],
    [
      'fails if the storage cannot accept another write',
      { ...opened(acknowledged), followUpFailure: new CheckFailed({ expected: 'a write', found: 'none' }) },
    ],
  ];
  it.each(cases)('%s', (_name, one) => {
    expect(() => checkCrashRecovery(one, expectation)).toThrow(CheckFailed);
  });

  it('passes if the storage recovers exactly its acknowledged writes, or those plus the first parts (hard state, then entries) of an unacknowledged write', () => {
    checkCrashRecovery(opened(acknowledged), expectation);
    const hardState = { term: 3, votedFor: null };
    for (const log of [
      acknowledged,
      { ...acknowledged, hardState },
      { ...acknowledged, hardState, entries: [...acknowledged.entries, entry(5, 3)] },
    ]) {
      checkCrashRecovery(opened(log), withPendingWrite);
    }
    const early = { ...acknowledged, entries: [...acknowledged.entries, entry(5, 3)] };
    expect(() => checkCrashRecovery(opened(early), withPendingWrite)).toThrow(
      /expected .*with pending writes/,
    );
  });
});

describe('the check of a storage reopened after disk corruption passes', () => {
  it('if the storage recovers everything, or refuses to open with the reason `damaged`', () => {
    expect(checkDamageRecovery(opened(acknowledged), expectation)).toBe('clean');
    expect(checkDamageRecovery(refused, expectation)).toBe('refused');
  });

  it('if the damaged data is moved aside (quarantined) and an empty storage with a new incarnation id replaces it', () => {
    for (const clusterId of [cluster, null]) {
      const fresh = opened(emptyLog, {}, { ...other, ...quarantined, clusterId });
      expect(checkDamageRecovery(replacedBy(fresh), expectation)).toBe('put aside');
    }
  });

  it('if the storage reports its missing entries and the remaining ones are correct', () => {
    const anchor = { index: 3, term: 2 };
    const holes = [{ from: 2, to: 2, anchor }];
    const held = {
      damage: damage({ holes, end: { index: 4, term: 2 } }),
      beyond: acknowledged.entries.slice(2),
    };
    expect(checkDamageRecovery(opened(until(1), held), expectation)).toBe('holes');
    expect(checkDamageRecovery(opened(until(3), { damage: damage({}) }), expectation)).toBe('lost tail');
  });

  it('if the storage reports that the end of its log is lost and holds an earlier version of the log', () => {
    const before = { ...until(2), entries: [entry(1, 1), entry(2, 1), entry(3, 1)] };
    const replaced = withGroup(expectation, orders, { past: [emptyLog, before, acknowledged] });
    const recovered = { ...before, hardState: acknowledged.hardState };
    expect(checkDamageRecovery(opened(recovered, { damage: damage({}) }), replaced)).toBe('lost tail');
    const end = { index: 4, term: 2 };
    expect(() => checkDamageRecovery(opened(recovered, { damage: damage({ end }) }), replaced)).toThrow(
      CheckFailed,
    );
    const older = { ...recovered, hardState: { term: 1, votedFor: null } };
    expect(() => checkDamageRecovery(opened(older, { damage: damage({}) }), replaced)).toThrow(CheckFailed);
  });

  it('if the storage lost its compaction point and reports all entries below it as missing', () => {
    const floor = { index: 3, term: 2, configuration: null };
    const compacted: LogState = { ...acknowledged, floor, entries: [entry(4, 2)] };
    const past = [emptyLog, acknowledged, compacted];
    const expected = withGroup(withRecoveredLog(expectation, orders, compacted), orders, { past });
    const holes = [{ from: 1, to: 3, anchor: { index: 4, term: 2 } }];
    const reported = { damage: damage({ holes, end: { index: 4, term: 2 } }), beyond: [entry(4, 2)] };
    expect(checkDamageRecovery(opened({ ...until(0) }, reported), expected)).toBe('holes');
    const never = { ...until(0), floor: { index: 2, term: 2, configuration: null } };
    expect(() => checkDamageRecovery(opened(never, reported), expected)).toThrow(CheckFailed);
  });

  it('if the storage lost its snapshot and reports the covered entries as missing, from entry 1 or after an older snapshot', () => {
    const configuration = configurationOf([]);
    const floor = { index: 3, term: 2, configuration };
    const compacted: LogState = { ...acknowledged, floor, entries: [entry(4, 2)] };
    const at = (index: number) => ({
      index,
      term: index < 2 ? 1 : 2,
      configuration,
      content: Buffer.from(`${index}`),
    });
    const expected = withGroup(withRecoveredLog(expectation, orders, compacted), orders, {
      past: [emptyLog, acknowledged, compacted],
      snapshot: at(3),
      snapshots: [at(1), at(3)],
    });
    const damaged = (from: number) => ({
      damage: damage({ holes: [{ from, to: 3, anchor: { index: 3, term: 2 } }], end: { index: 4, term: 2 } }),
      beyond: [entry(4, 2)],
    });
    expect(checkDamageRecovery(opened(until(0), damaged(1)), expected)).toBe('holes');
    const { content, ...older } = at(1);
    const digest = createHash('sha256').update(content).digest('hex');
    const snapshot = { meta: { ...older, size: content.length, digest }, content };
    const begins = { ...until(0), floor: { index: 1, term: 1, configuration } };
    expect(checkDamageRecovery(opened(begins, { ...damaged(2), snapshot }), expected)).toBe('holes');
    // The check fails if the loss is not reported, or if the log begins after a snapshot that does not exist.
    expect(() => checkDamageRecovery(opened(compacted), expected)).toThrow(/a report that it is lost/);
    expect(() => checkDamageRecovery(opened(begins, damaged(2)), expected)).toThrow(CheckFailed);
  });

  it('if a storage with no votes, entries or snapshots reopens under a new incarnation id', () => {
    const unused = { ...emptyExpectation, incarnation, boot: 1 };
    const fresh = opened(emptyLog, {}, { incarnation: '00000000000000f2', boot: 1, clusterId: null });
    expect(checkDamageRecovery(fresh, unused)).toBe('made anew');
    expect(() => checkDamageRecovery(fresh, expectation)).toThrow(CheckFailed);
  });
});

describe('the check of a storage reopened after disk corruption fails', () => {
  const end = { index: 4, term: 2 };
  const anchor = { index: 3, term: 2 };
  const cases: [string, OpenResult][] = [
    ['if the storage silently lost entries', opened(until(2))],
    [
      'if the storage silently lost its vote',
      opened({ ...acknowledged, hardState: { term: 2, votedFor: null } }),
    ],
    [
      'if the storage lost its vote but reports only missing entries',
      opened({ ...until(2), hardState: { term: 2, votedFor: null } }, { damage: damage({}) }),
    ],
    [
      'if the storage reports the wrong last entry',
      opened(until(2), { damage: damage({ end: { index: 3, term: 2 } }) }),
    ],
    [
      'if an entry that the storage claims to hold has different bytes',
      opened(until(1), { damage: damage({ end }), beyond: [entry(4, 2, 'x')] }),
    ],
    [
      'if a reported hole overlaps entries that the storage holds',
      opened(until(3), { damage: damage({ holes: [{ from: 3, to: 4, anchor }], end }) }),
    ],
    [
      'if a reported hole extends beyond the end of the log',
      opened(until(3), { damage: damage({ holes: [{ from: 4, to: 5, anchor }], end }) }),
    ],
    ['if the storage throws an unexpected error', { ...refused, error: new TypeError('x is undefined') }],
    [
      'if the storage refuses to open for a reason other than damage',
      { ...refused, error: new StorageRefused('other-replica', 'of n7') },
    ],
    [
      'if the storage keeps its incarnation after a quarantine',
      replacedBy(opened(emptyLog, {}, quarantined)),
    ],
    [
      'if the storage still holds old entries after a quarantine',
      replacedBy(opened(until(2), {}, { ...other, ...quarantined })),
    ],
    ['if the storage does not report where the quarantined data is', replacedBy(opened(emptyLog, {}, other))],
    [
      'if the storage belongs to a different cluster after a quarantine',
      replacedBy(opened(emptyLog, {}, { ...other, ...quarantined, clusterId: '00000000000000c7' })),
    ],
    [
      'if some of the quarantined data was deleted',
      replacedBy({
        ...opened(emptyLog, {}, { ...other, ...quarantined }),
        followUpFailure: new CheckFailed({ expected: 'the mark', found: 'it is gone' }),
      }),
    ],
  ];
  it.each(cases)('%s', (_name, one) => {
    expect(() => checkDamageRecovery(one, expectation)).toThrow(CheckFailed);
  });
});

describe('an acknowledged snapshot', () => {
  const configuration = configurationOf([]);
  const written = { index: 2, term: 1, configuration, content: Buffer.from('state') };
  const digest = createHash('sha256').update(written.content).digest('hex');
  const kept = withGroup(expectation, orders, { snapshot: written, snapshots: [written] });

  it('must survive power loss, and after disk corruption may be missing but not altered', () => {
    expect(() => checkCrashRecovery(opened(acknowledged), kept)).toThrow(
      /expected the snapshot of orders at 2/,
    );
    expect(checkDamageRecovery(opened(acknowledged), kept)).toBe('snapshot lost');
    const meta = { index: 2, term: 1, configuration, size: 5, digest };
    const intact = opened(acknowledged, { snapshot: { meta, content: written.content } });
    expect(() => checkCrashRecovery(intact, kept)).not.toThrow();
    expect(checkDamageRecovery(intact, kept)).toBe('clean');
    const other = opened(acknowledged, { snapshot: { meta, content: Buffer.from('stade') } });
    expect(() => checkDamageRecovery(other, kept)).toThrow(/that was never written/);
  });
});
