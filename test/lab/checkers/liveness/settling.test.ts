import { describe, expect, it } from 'vitest';
import { findUnsettled, type SettlingEvidence } from '../../../../lab/worlds/checkers/liveness/settling.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';

const bounds = { withinMs: 1000, unservedAtMostMs: 300 };

/**
 * Builds a history with one write every 100 ms for 10 s. Each is acknowledged after 10 ms, except that writes
 * called during `outage` fail.
 */
function served(outage: { readonly fromMs: number; readonly toMs: number } | null = null) {
  const history = new History();
  for (let atMs = 0; atMs < 10_000; atMs += 100) {
    const operation = history.call(1, { kind: 'write', key: 'k1', value: atMs }, atMs);
    if (outage === null || atMs < outage.fromMs || atMs >= outage.toMs) {
      history.ok(operation, { kind: 'write' }, atMs + 10);
    } else history.failed(operation, 'NotLeader', atMs + 50);
  }
  return history.operations;
}

const stable: SettlingEvidence = {
  changedAtMs: [2000, 6000],
  leaderships: [{ atMs: 100, replica: 'n1', term: 1 }],
  operations: served(),
  untilMs: 10_000,
};
const electionsAt = (...times: number[]) =>
  times.map((atMs, position) => ({ atMs, replica: 'n2', term: position + 2 }));

describe('the checker that leadership settles within a time limit (settles-within)', () => {
  it('accepts one leader that stays and serves clients during the faults', () => {
    expect(findUnsettled(stable, bounds)).toBeNull();
  });

  it('accepts elections and an outage within the time limit after a fault starts or ends', () => {
    const operations = served({ fromMs: 2000, toMs: 2900 });
    expect(
      findUnsettled({ ...stable, leaderships: electionsAt(2999, 6000, 7000), operations }, bounds),
    ).toBeNull();
  });

  it.each([3001, 5999, 7001, 9999])(
    'reports an election at %i ms, beyond the time limit after a fault last started or ended',
    (atMs) => {
      expect(findUnsettled({ ...stable, leaderships: electionsAt(atMs) }, bounds)).toEqual({
        checker: 'settles-within',
        message:
          `n2 became leader in term 2 at ${atMs} ms, later than 1000 ms after ` +
          `${atMs < 6000 ? 2000 : 6000} ms, when a fault last started or ended: leadership did not settle`,
        atMs,
        withinMs: 1000,
      });
    },
  );

  it('reports an outage that lasts too long after leadership should have settled', () => {
    const operations = served({ fromMs: 2000, toMs: 3400 });
    expect(findUnsettled({ ...stable, operations }, bounds)).toMatchObject({
      checker: 'settles-within',
      message: expect.stringContaining('clients waited from 2000 ms to 3410 ms'),
    });
  });

  it('reports an outage that lasts until the end of the run', () => {
    const operations = served({ fromMs: 9000, toMs: 10_000 });
    expect(findUnsettled({ ...stable, operations }, bounds)).not.toBeNull();
  });

  it('skips the period after a fault starts or ends if the next fault starts or ends within the time limit', () => {
    const evidence = {
      ...stable,
      changedAtMs: [2000, 2900, 3800],
      leaderships: electionsAt(2950, 3700, 4700),
    };
    expect(findUnsettled(evidence, bounds)).toBeNull();
    expect(findUnsettled({ ...evidence, changedAtMs: [2000, 3800] }, bounds)).not.toBeNull();
  });

  it('ignores elections before the first fault', () => {
    expect(findUnsettled({ ...stable, leaderships: electionsAt(1900) }, bounds)).toBeNull();
  });
});
