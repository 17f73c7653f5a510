import { expect, it } from 'vitest';
import { layoutOf } from '../../src/client/hosts/layout.ts';
import { planLeaderBalance, planLeaderDrain } from '../../src/client/hosts/leader-plan.ts';
import { summaryOf } from '../../src/client/hosts/summary.ts';
import type { CopyStatus } from '../../src/common/placement.ts';
import { answersOf } from './placement-layouts.ts';

/** Three groups that `a` leads, whose copies on `b` are changed. */
function layoutWith(change: (copy: CopyStatus) => CopyStatus) {
  const answers = answersOf([...'abc'], ['abc', 'abc', 'abc']);
  return layoutOf(
    answers.map((host) => (host.id === 'b' ? { ...host, copies: host.copies.map(change) } : host)),
  );
}

it.each([
  ['stopped', 'b has stopped', false],
  ['reopening', 'b is reopening its storage', false],
  ['disk-nearly-full', 'b has a nearly full disk', false],
  ['log-damaged', 'b has a damaged log', false],
  ['isolated', 'b has diverged', false],
  ['not-ready', 'b is not ready', true],
] as const)(
  'a voter that reports %s is listed, and does not let another host stop',
  (problem, text, canLead) => {
    const layout = layoutWith((copy) => ({ ...copy, replica: copy.replica && { ...copy.replica, problem } }));
    expect(summaryOf(layout).groups[0]?.problem).toBe(text);
    expect(planLeaderDrain(layout, 'c').problems[0]?.message).toContain(`to form a quorum: ${text}`);
    expect(planLeaderDrain(layout, 'b').problems).toEqual([]);
    const transfers = [...planLeaderBalance(layout).steps.values()].flat();
    expect(transfers.some((step) => 'to' in step && step.to === 'b')).toBe(canLead);
  },
);

it.each([{ incarnation: 'new' }, { clusterId: null }])(
  'a copy with %j does not count as its member',
  (change) => {
    const layout = layoutWith((copy) => ({ ...copy, ...change }));
    expect(summaryOf(layout).groups[0]?.problem).toBe('b has no data');
    expect(planLeaderDrain(layout, 'c').problems).toHaveLength(3);
  },
);
