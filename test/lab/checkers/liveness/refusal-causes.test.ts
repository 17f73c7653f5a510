import { describe, expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { type LedgerCall, QueueLedger } from '../../../../lab/worlds/checkers/liveness/queue-ledger.ts';
import {
  type SpaceEvidence,
  whySpaceSufficed,
} from '../../../../lab/worlds/checkers/liveness/refusal-causes.ts';

const scenarioWith = (cluster = '') => parseScenario(`cluster: {${cluster}}\nduration: 1s`);

function ledgerWith(cluster: string) {
  const time = { nowMs: 0 };
  const ledger = new QueueLedger(scenarioWith(cluster), () => time.nowMs);
  const step = (commitIndex: number, appliedIndex: number) =>
    ledger.observe('n1', { kind: 'step', state: { role: 'leader', commitIndex, appliedIndex } as never });
  const write = (count: number) => {
    const entries = Array.from({ length: count }, (_, at) => ({
      kind: 'command',
      index: at + 1,
      term: 1,
      payload: new Uint8Array(36),
    }));
    ledger.observe('n1', { kind: 'write', write: { entries } as never });
  };
  const begin = (caller: LedgerCall['caller'] = 'n1') => {
    time.nowMs += 1;
    const call = { caller, beganAtMs: time.nowMs, timeoutMs: 1000, bytes: 36 };
    ledger.onCallBegan(call);
    return call;
  };
  step(0, 0);
  return { ledger, time, step, write, begin };
}

describe('Overloaded', () => {
  it('for pending requests needs that many calls on the replica', () => {
    const { ledger, begin } = ledgerWith('limits: {pending-requests: 4}');
    for (const caller of ['n1', 'n1', 'n2', 'n2']) begin(caller);
    expect(ledger.whyNotOverloaded(begin(), 'pending-requests')).toMatch(/only 3 calls pending/);
    expect(ledger.whyNotOverloaded(begin(), 'pending-requests')).toBeNull();
  });

  it('for pending requests is explained by entries until they are applied', () => {
    const { ledger, begin, write, step } = ledgerWith('limits: {pending-requests: 4}');
    write(4);
    const first = begin();
    expect(ledger.whyNotOverloaded(first, 'pending-requests')).toBeNull();
    ledger.onCallEnded(first, true);
    step(4, 4);
    expect(ledger.whyNotOverloaded(begin(), 'pending-requests')).not.toBeNull();
  });

  it('from a backlog needs about half of the timeout', () => {
    const { ledger, begin, time } = ledgerWith('');
    const call = begin();
    time.nowMs += 449;
    expect(ledger.whyNotOverloaded(call, 'pending-requests')).toMatch(/only 449 ms of its 1000/);
    time.nowMs += 1;
    expect(ledger.whyNotOverloaded(call, 'pending-requests')).toBeNull();
  });

  it("in a client needs that client's own calls", () => {
    const { ledger, begin } = ledgerWith('options: {client: {pendingRequestsMax: 2}}');
    const [one, other] = [{}, {}];
    begin(other);
    expect(ledger.whyNotOverloaded(begin(one), 'pending-requests')).not.toBeNull();
    expect(ledger.whyNotOverloaded(begin(one), 'pending-requests')).toBeNull();
  });

  it.each([
    ['uncommitted-bytes', 'uncommitted'],
    ['disk-backlog', 'disk-backlog'],
  ] as const)('for %s is explained by entries only while they wait', (reason, limit) => {
    const { ledger, begin, write, step } = ledgerWith(
      `limits: {message: 1KiB, window: 4KiB, ${limit}: 5KiB}`,
    );
    write(10);
    const early = begin();
    step(10, 10);
    ledger.observe('n1', { kind: 'persisted', writeId: null as never });
    expect(ledger.whyNotOverloaded(begin(), reason)).toMatch(/never took half of that limit/);
    expect(ledger.whyNotOverloaded(early, reason)).toBeNull();
  });
});

describe('a refusal for lack of space', () => {
  const evidence: SpaceEvidence = {
    beganAtMs: 4001,
    majority: ['n1', 'n2'],
    sinceMs: 0,
    leadership: { replica: 'n1', atMs: 0 },
    leaderIsFullSinceMs: null,
  };
  const tightLeader = { leadership: { replica: 'n3', atMs: 0 }, leaderIsFullSinceMs: 1000 };

  it.each<[string, Partial<SpaceEvidence>, boolean]>([
    ['a leader and a majority have long had room', {}, true],
    ['they have had room for only 4 s', { sinceMs: 1 }, false],
    ['the leader is new', { leadership: { replica: 'n1', atMs: 1 } }, false],
    ['no majority has room', { majority: [] }, false],
    ['the leader alone has been full for 17 s', { ...tightLeader, beganAtMs: 18_000 }, false],
    ['the leader alone has been full for longer', { ...tightLeader, beganAtMs: 18_001 }, true],
    [
      'the leader lacks room only for a large write',
      { ...tightLeader, leaderIsFullSinceMs: null, beganAtMs: 60_000 },
      false,
    ],
  ])('is judged if %s', (_, changes, isNeedless) => {
    expect(whySpaceSufficed(scenarioWith(), { ...evidence, ...changes }) !== null).toBe(isNeedless);
  });
});
