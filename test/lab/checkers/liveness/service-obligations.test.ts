import { describe, expect, it } from 'vitest';
import {
  findUnserved,
  findUnstableLeadership,
  ServiceObligations,
} from '../../../../lab/worlds/checkers/liveness/service-obligations.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import {
  type ClusterHealth,
  findHealthyQuorum,
} from '../../../../lab/worlds/world/availability/healthy-quorum.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import { memberOf, threeVoters, votersOf } from '../stream.ts';

describe('a healthy quorum, as the liveness checker determines it,', () => {
  /**
   * Builds a cluster in which all replicas are healthy and connected, except the listed replicas and links
   * (`n1-n2`).
   */
  const cluster = (
    configuration: Configuration | readonly Configuration[],
    unhealthy: readonly string[] = [],
    partitioned: readonly string[] = [],
  ): ClusterHealth => ({
    configurations: [configuration].flat(),
    leaderAppliesSlowly: false,
    isHealthy: ({ id, incarnation }) => !unhealthy.includes(id) && incarnation === memberOf(id).incarnation,
    knowsAddressOf: () => true,
    areConnected: (one, other) =>
      !partitioned.includes(`${one}-${other}`) && !partitioned.includes(`${other}-${one}`),
  });
  const five = votersOf('1.1', 'n1', 'n2', 'n3', 'n4', 'n5');
  const alone = { ...votersOf('1.1', 'n1'), learners: votersOf('1.1', 'n2', 'n3').voters };

  it.each<[string, ClusterHealth, boolean]>([
    ['does not exist before the first configuration', cluster([]), false],
    ['exists when all three voters are healthy', cluster(threeVoters), true],
    [
      'does not exist while the leader applies entries slowly',
      { ...cluster(threeVoters), leaderAppliesSlowly: true },
      false,
    ],
    ['exists when two of three voters are healthy', cluster(threeVoters, ['n1']), true],
    ['does not exist when one of three voters is healthy', cluster(threeVoters, ['n1', 'n3']), false],
    [
      'does not exist when the two healthy voters cannot reach each other',
      cluster(threeVoters, ['n1'], ['n2-n3']),
      false,
    ],
    [
      'exists among five voters in a bridge partition',
      cluster(five, [], ['n1-n4', 'n1-n5', 'n2-n4', 'n2-n5']),
      true,
    ],
    [
      'does not count a replica that runs under a different incarnation',
      cluster(votersOf('1.1', 'n1', { id: 'n2', incarnation: 'x' })),
      false,
    ],
    [
      'does not exist when only an uncommitted configuration has a healthy majority',
      cluster([threeVoters, votersOf('2.1', 'n1', 'n4', 'n5')], ['n2', 'n3']),
      false,
    ],
    [
      'does not exist when only one voter set of a joint configuration is healthy',
      cluster({ ...five, outgoing: votersOf('1.1', 'n6').voters }, ['n6']),
      false,
    ],
    [
      'does not exist when one of the two healthy voters has an outdated address for the other',
      {
        ...cluster(threeVoters, ['n3']),
        knowsAddressOf: (one: string, { id }: { id: string }) => one !== 'n2' || id !== 'n1',
      },
      false,
    ],
    ['exists for a single voter that can reach one of its two learners', cluster(alone, [], ['n1-n3']), true],
    [
      'does not exist for a single voter that can reach neither of its two learners',
      cluster(alone, [], ['n1-n2', 'n1-n3']),
      false,
    ],
  ])('is found only if enough healthy replicas can reach each other: a quorum %s', (_who, given, isAble) => {
    expect(findHealthyQuorum(given) !== null).toBe(isAble);
  });

  it('does not exist when no client can reach any of its members', () => {
    const given = cluster(threeVoters, [], ['n1-n2', 'n1-n3']);
    expect(findHealthyQuorum(given, ['n1'])).toBeNull();
    expect(findHealthyQuorum(given, ['n1', 'n2'])).not.toBeNull();
  });
});

describe('the checker that a healthy quorum serves clients (serves-while-it-can)', () => {
  const bounds = { electionTimeoutMs: 1_000, clientTimeoutMs: 2_000 };
  /** A history with one read that is called at 0 and returns at 50 s. */
  const history = new History();
  const read = history.call(0, { kind: 'read', key: 'k' }, 0);
  history.ok(read, { kind: 'read', value: null }, 50_000);
  const { operations } = history;

  it('counts the time that clients wait only while a healthy quorum exists and no fault starts or ends', () => {
    const obligations = new ServiceObligations();
    obligations.recordQuorum(0, null);
    obligations.recordQuorum(10_000, 'n1 n2');
    obligations.recordQuorum(20_000, 'n2 n3');
    obligations.recordQuorum(24_000, null);
    const wait = obligations.longestWait(operations, [13_000], 50_000);
    expect(wait).toEqual({ fromMs: 13_000, toMs: 20_000 });
  });

  it('reports waiting clients only if they wait longer than the limit derived from the client and election timeouts', () => {
    const violation = findUnserved({ fromMs: 0, toMs: 9_001 }, bounds);
    expect(violation?.message).toMatch(
      /^clients waited from 0 ms to 9001 ms with nothing acknowledged, although a quorum/,
    );
    expect(findUnserved({ fromMs: 0, toMs: 9_000 }, bounds)).toBeNull();
    expect(findUnserved(null, bounds)).toBeNull();
    const later = { ...bounds, noticesWithinMs: 8_000 };
    expect([17_000, 17_001].map((toMs) => findUnserved({ fromMs: 0, toMs }, later)?.withinMs)).toEqual([
      undefined,
      17_000,
    ]);
  });

  it('reports two elections that both happen long after a fault last started or ended', () => {
    const obligations = new ServiceObligations();
    obligations.recordQuorum(0, 'n1 n2');
    const leading = (...atMs: number[]) =>
      atMs.map((at, term) => ({ replica: `n${term + 1}`, term, atMs: at }));
    const found = (...atMs: number[]): string | undefined =>
      findUnstableLeadership(obligations, leading(...atMs), [20_000], { ...bounds, untilMs: 50_000 })
        ?.message;
    // Accepted: one late election in each period, and two elections soon after each change.
    expect([found(9_001, 29_001), found(8_000, 8_500, 21_000, 22_000)]).toEqual([undefined, undefined]);
    expect(found(1_000, 9_001, 10_000)).toMatch(
      /^n2 became leader in term 1, and then n3 in term 2, although a quorum/,
    );
  });
});
