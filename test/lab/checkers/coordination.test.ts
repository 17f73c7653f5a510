import { describe, expect, it } from 'vitest';
import { coordinationCheckers } from '../../../lab/scenarios/features/coordination/checkers/coordination-checkers.ts';
import { CoordinationHistory } from '../../../lab/scenarios/features/coordination/checkers/coordination-history.ts';
import { LeaseExpiry } from '../../../lab/scenarios/features/coordination/checkers/lease-expiry.ts';
import type { CoordinationRecord, Transition } from '../../../lab/scenarios/features/coordination/records.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { CheckerSet } from '../../../lab/worlds/checkers/checker-set.ts';

type Step = readonly [atMs: number, record: CoordinationRecord | Partial<Transition>];

function parse(rest: string) {
  const text = `name: test\nworkload: {coordination: {history-revisions: 2}}\nduration: 5s\n${rest}`;
  return parseScenario({ text, file: 'test.yaml' });
}

/** Returns the checkers that reject the history. A transition keeps the state that it does not mention. */
function rejecting(steps: readonly Step[], timeline = ''): string[] {
  const history = new CoordinationHistory();
  let state = {
    kind: 'transition',
    index: 0,
    term: 1,
    revision: 1,
    entries: {},
    queues: {},
    postponed: [] as string[],
  } as unknown as Transition;
  for (const [atMs, record] of steps) {
    if (record.kind === undefined)
      state = { ...state, index: state.index + 1, postponed: [], ...record } as Transition;
    history.add(record.kind === undefined ? state : (record as CoordinationRecord), atMs);
  }
  const checkers = new CheckerSet(coordinationCheckers(parse(`timeline: [${timeline}]`), history));
  checkers.finish(0);
  return checkers.violations.map(({ checker }) => checker);
}

const grant = (atMs: number, lease: number, ttlMs = 1000): Step => [
  atMs,
  { cause: { command: ['grant', ttlMs], sentAtMs: atMs, result: lease } },
];
const command = (atMs: number, state: Partial<Transition> = {}): Step => [
  atMs,
  { cause: { command: ['transaction', [], [], []], sentAtMs: atMs, result: [1, true, []] }, ...state },
];
const expiry = (atMs: number, state: Partial<Transition> = {}): Step => [
  atMs,
  { cause: { fired: '1' }, ...state },
];
const heldBy = (lease: number, token: number): Partial<Transition> => ({
  queues: { job: [[lease, false, token]] },
});
const use = (atMs: number, by: string, token: number, count: number): Step => [
  atMs,
  { kind: 'lock-used', by, name: 'job', token, isShared: false, use: count },
];

it.each(['log-truncated', 'snapshot-installed'])(
  "lease-expiry excuses the time before a new leader's %s",
  (kind) => {
    const verdict = (events: readonly object[]) => {
      const history = new CoordinationHistory();
      for (const [index, [atMs, record]] of [grant(0, 1), command(3000)].entries())
        history.add({ kind: 'transition', index, term: index + 1, ...record } as Transition, atMs);
      const checker = new LeaseExpiry(history, { slowest: 1, fastest: 1 });
      checker.observe({ kind: 'replica', replica: 'n2', atMs: 0, observation: { kind: 'opened' } } as never);
      for (const event of [...events, { kind: 'role-changed', role: 'leader', term: 2 }])
        checker.observe({
          kind: 'replica',
          replica: 'n2',
          atMs: 2900,
          observation: { kind: 'raft-event', event },
        } as never);
      return checker.finish();
    };
    expect([verdict([]), verdict([{ kind }])]).toMatchObject([{ checker: 'lease-expiry' }, null]);
  },
);

describe('mirrors and updates', () => {
  const writes = [
    command(0, { revision: 2, entries: { a: 'x@2' } }),
    command(100, { revision: 3, entries: {} }),
  ];
  const read = (revision: number, staleMs: number, ...values: [string, string][]): Step => [
    1000,
    { kind: 'mirror-read', by: 'm', prefix: '', revision, staleMs, values },
  ];
  const count = (value: number, revision: number) =>
    command(0, { revision, entries: { 'b/count': `${value}@${revision}` } });

  it('pass if a mirror admits its lag, and updates count up', () => {
    expect(rejecting([...writes, read(2, 900, ['a', 'x']), read(3, 0)])).toEqual([]);
    expect(rejecting([count(1, 2), count(2, 3)])).toEqual([]);
  });

  it.each([
    ['a mirror is staler than it says', [...writes, read(2, 800, ['a', 'x'])]],
    ['a mirror keeps a deleted key', [...writes, read(3, 900, ['a', 'x'])]],
    ['a mirror goes back', [...writes, read(3, 900), read(2, 900, ['a', 'x'])]],
    ['an update is lost', [count(1, 2), count(1, 3)]],
  ])('fail if %s', (_, steps) => expect(rejecting(steps)).toEqual(['mirrors-equal-store']));
});

describe('work under whileLeader', () => {
  const step = (member: string, term: number, leads = true, appliedIndex = 0): Step => [
    0,
    { kind: 'leader-worked', by: `${member} ${term}`, member, term, leads, appliedIndex },
  ];

  it('may overlap in different terms, but not in one', () => {
    expect(rejecting([step('n1', 1), step('n2', 2), step('n1', 1)])).toEqual([]);
    expect(rejecting([step('n1', 1), step('n2', 1)])).toEqual(['leader-work']);
  });

  it('follows the commands of earlier terms', () => {
    expect(rejecting([command(0), step('n1', 1), step('n2', 2, true, 1)])).toEqual([]);
    expect(rejecting([command(0), step('n2', 2)])).toEqual(['leader-work']);
  });

  it('may take one step after its member has stopped leading, but not two', () => {
    expect(rejecting([step('n1', 1), step('n1', 1, false)])).toEqual([]);
    expect(rejecting([step('n1', 1), step('n1', 1, false), step('n1', 1, false)])).toEqual(['leader-work']);
  });
});

describe('leases', () => {
  it('may expire at their time to live, and earlier only by as much as a clock is fast', () => {
    const fast = '{at: 0s, for: 1s, clock: {on: all, rate: 1.1}}';
    expect(rejecting([grant(0, 1), expiry(1000)])).toEqual([]);
    expect(rejecting([grant(0, 1), expiry(999)])).toEqual(['lease-expiry']);
    expect(rejecting([grant(0, 1), expiry(910)], fast)).toEqual([]);
    expect(rejecting([grant(0, 1), expiry(909)], fast)).toEqual(['lease-expiry']);
  });

  it('must be gone before a command that is proposed well after their time to live', () => {
    expect(rejecting([grant(0, 1), command(1025)])).toEqual([]);
    expect(rejecting([grant(0, 1), command(1026, { term: 2 })])).toEqual(['lease-expiry']);
  });
});

describe('locks', () => {
  const first = [grant(0, 1), grant(0, 2, 9000), command(1, heldBy(1, 1)), use(2, 'a', 1, 0)];
  const second = [...first, expiry(1000, heldBy(2, 2)), use(1001, 'b', 2, 0)];

  it('may be used once by a paused holder after the next grant, but not twice', () => {
    expect(rejecting([...second, use(1500, 'a', 1, 1)])).toEqual([]);
    expect(rejecting([...second, use(1500, 'a', 1, 1), use(1520, 'a', 1, 2)])).toEqual(['holders-stop']);
  });

  it('must not give two holders the same token', () => {
    expect(rejecting([...first, use(3, 'b', 1, 0)])).toEqual(['fenced-locks']);
    expect(rejecting([...first, expiry(1000, heldBy(2, 1))])).toEqual(['fenced-locks']);
  });

  it('must not outlive their lease', () => {
    expect(rejecting([...first, expiry(1000)])).toEqual(['fenced-locks']);
  });
});

describe('a watch', () => {
  const opened: Step[] = [
    command(0, { revision: 2, entries: { 'a/1': 'x' } }),
    command(0, { revision: 3, entries: { 'a/1': 'x', 'b/1': 'y' } }),
    [1, { kind: 'watch-opened', by: 'w', prefix: 'a/', fromRevision: 2, initial: false }],
  ];
  const deleted = command(2, { revision: 4, entries: { 'b/1': 'y' } });
  const delivery = (revision: number, entry: string | null): Step => [
    3,
    { kind: 'watch-delivered', by: 'w', revision, changes: [['a/1', entry]] },
  ];

  it('must deliver each change of its keys once, unaltered and in order', () => {
    expect(rejecting([...opened, deleted, delivery(2, 'x'), delivery(4, null)])).toEqual([]);
    for (const wrong of [[delivery(4, null)], [delivery(2, 'y')], [delivery(2, 'x'), delivery(2, 'x')]])
      expect(rejecting([...opened, deleted, ...wrong])).toEqual(['watches-equal-log']);
  });

  it('may fail with Compacted only if it is behind the history', () => {
    const compacted: Step = [3, { kind: 'watch-compacted', by: 'w' }];
    expect(rejecting([...opened, deleted, compacted])).toEqual([]);
    expect(rejecting([...opened, compacted])).toEqual(['watches-equal-log']);
  });
});

it('a scenario cannot combine the workload with another state machine', () => {
  expect(() => parse('cluster: {hooks: {digest: true}}\ntimeline: []')).toThrow(/workload\.coordination/);
});
