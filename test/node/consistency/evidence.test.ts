import { describe, expect, it } from 'vitest';
import { Comparison } from '../../../src/node/consistency/comparison.ts';
import { type Dispute, Disputes, sideOf } from '../../../src/node/consistency/disputes.ts';
import { Evidence, SUMMARY_REFUSALS } from '../../../src/node/consistency/evidence.ts';
import { encodeMessage, parseMessage } from '../../../src/node/consistency/messages.ts';
import { type Configuration, emptyConfiguration } from '../../../src/raft/membership/configuration.ts';

const run = { run: 1, kind: 'digest', restoredAt: 0 } as const;

describe('Evidence', () => {
  it('forgets old refusals and fingerprints, and then claims nothing about them', () => {
    const evidence = new Evidence(run);
    for (evidence.to = 2; evidence.to < 100_000; evidence.to += 2) evidence.addRefusal(evidence.to);
    for (let index = 1; index <= 100; index += 1) evidence.addFingerprint(index, 'x');
    const { from } = evidence;
    expect(from).toBeGreaterThan(80_000);
    expect([from, from + 1, from + 2].map((index) => evidence.wasRefused(index))).toEqual([
      null,
      false,
      true,
    ]);
    expect([evidence.fingerprints.size, evidence.summary().refused.length]).toEqual([16, SUMMARY_REFUSALS]);
  });

  it('does not take the entries of a lost summary for applied ones', () => {
    const [own, copy] = [new Evidence(run), new Evidence(run)];
    const summaries = [10, 2000].map((to) => {
      for (; own.to < to; own.to += 1) own.addRefusal(own.to + 1);
      return own.summary();
    });
    for (const summary of [...summaries, ...summaries]) copy.absorb(summary);
    expect([copy.wasRefused(500), copy.firstDifference(own, copy.from, 2000)]).toEqual([null, null]);
  });
});

describe('the minority', () => {
  const member = (id: string) => ({ id, incarnation: 'i', address: id, metadata: {} });
  const configuration: Configuration = {
    ...emptyConfiguration,
    voters: ['a', 'b', 'c'].map(member),
    learners: ['d'].map(member),
  };
  /** Each character is the side of one member: `-` for none, and upper case for one that is no witness. */
  const disputeOf = (sides: string, at: number): Dispute => ({
    index: at + 1,
    evidence: 'refusal',
    clearedAt: at + 1,
    testimonies: [...sides].map((side, position) => ({
      member: `${'abcd'[position]}/i`,
      run: 1,
      value: side === '-' ? null : side.toLowerCase(),
      isWitness: side === side.toLowerCase(),
    })),
  });

  it.each([
    [['xxyx'], 'c'],
    [['xxxy'], 'd'],
    [['xxY-'], 'c'],
    [['xXy-'], ''],
    [['x-yx'], ''],
    [['xyz-'], ''],
    [['xxy-', 'xyy-'], ''],
  ])('of %j is "%s"', (all, expected) => {
    const disputes = new Disputes();
    for (const dispute of all.map(disputeOf)) disputes.merge(dispute);
    expect([...disputes.minority(configuration)].map(([id]) => id).join('')).toBe(expected);
  });

  it("counts a repaired member on its source's side, but only in disputes that the snapshot covers", () => {
    const comparison = new Comparison(run);
    for (const at of [0, 1, 2]) comparison.disputes.merge(disputeOf('xxyx', at));
    comparison.startRun({ ...run, run: 2, restoredAt: 2 }, member('a'));
    comparison.evaluate(member('c'), configuration, 0);
    expect(comparison.disputes.all.map((dispute) => sideOf(dispute, 'c/i'))).toEqual(['x', 'x', null]);
  });

  it('is drawn from a bounded number of disputes, which includes the earliest', () => {
    const disputes = new Disputes();
    for (let at = 0; at < 50; at += 1) disputes.merge(disputeOf('xxy', at));
    disputes.prune(configuration, 0);
    expect(disputes.all.map(({ index }) => index)).toEqual([1, 2, 47, 48, 49, 50]);
  });
});

describe('parseMessage', () => {
  const message = { kind: 'report', report: new Comparison(run).report(), wantsReply: false } as const;
  const text = Buffer.from(encodeMessage(message)).toString();

  it('reads what was written', () => expect(parseMessage(Buffer.from(text))).toEqual(message));

  it.each([
    '',
    'null\n',
    '{"kind":"of a later release"}\n',
    text.slice(0, -5),
    text.replace('"to":0', '"to":-1'),
    text.replace('"refused":[]', '"refused":[1]'),
    text.replace('"disputes":[]', '"disputes":[null]'),
    '{"kind":"state-chunk","id":"","offset":0,"snapshot":{"index":1,"term":1,"size":0,"digest":""}}\n',
  ])('ignores malformed message %#', (body) => expect(parseMessage(Buffer.from(body))).toBeNull());
});
