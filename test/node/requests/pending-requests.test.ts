import { describe, expect, it } from 'vitest';
import { CommandRefused, OutcomeUnknown, ProposalDropped } from '../../../src/common/errors.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';

const entry = (index: number, term: number): Entry => ({ kind: 'noop', index, term });

function waiter() {
  const seen: unknown[] = [];
  return {
    seen,
    succeed: (result: unknown) => void seen.push(result),
    fail: (error: Error) => void seen.push(error),
  };
}

describe('a caller that waits for its log entry to be applied', () => {
  it('receives the result when exactly that entry is applied', () => {
    const pending = new PendingRequests();
    const w = waiter();
    pending.register(5, 2, w);
    pending.onApplied(entry(4, 2), 'other');
    expect(w.seen).toEqual([]);
    pending.onApplied(entry(5, 2), 'mine');
    expect(w.seen).toEqual(['mine']);
  });

  it('gets ProposalDropped when an entry of a higher term is committed at its index', () => {
    const pending = new PendingRequests();
    const w = waiter();
    pending.register(5, 2, w);
    pending.onApplied(entry(5, 3), 'theirs');
    expect(w.seen).toHaveLength(1);
    expect(w.seen[0]).toBeInstanceOf(ProposalDropped);
  });

  it('gets ProposalDropped when an entry of a higher term is committed below its index', () => {
    const pending = new PendingRequests();
    const w = waiter();
    pending.register(7, 2, w);
    pending.onApplied(entry(5, 3), 'theirs');
    expect(w.seen[0]).toBeInstanceOf(ProposalDropped);
  });

  it('gets ProposalDropped, like all callers waiting at its index, when an entry of a lower term is committed there', () => {
    const pending = new PendingRequests();
    const [first, second, above] = [waiter(), waiter(), waiter()];
    pending.register(5, 4, first);
    pending.register(5, 6, second);
    pending.register(6, 6, above);
    pending.onApplied(entry(4, 2), 'other');
    expect([first.seen, second.seen]).toEqual([[], []]);
    pending.onApplied(entry(5, 2), 'theirs');
    expect(first.seen[0]).toBeInstanceOf(ProposalDropped);
    expect(second.seen[0]).toBeInstanceOf(ProposalDropped);
    expect(above.seen).toEqual([]);
    pending.onApplied(entry(6, 7), 'theirs');
    expect(above.seen[0]).toBeInstanceOf(ProposalDropped);
    expect([first, second, above].map(({ seen }) => seen.length)).toEqual([1, 1, 1]);
  });

  it('keeps its result when an entry of a higher term is committed above its index', () => {
    const pending = new PendingRequests();
    const w = waiter();
    pending.register(5, 2, w);
    pending.onApplied(entry(5, 2), 'mine');
    pending.onApplied(entry(6, 3), 'theirs');
    expect(w.seen).toEqual(['mine']);
  });

  it('is distinguished from a caller that waits for the same index in a different term', () => {
    const pending = new PendingRequests();
    const [first, second] = [waiter(), waiter()];
    pending.register(5, 2, first);
    pending.register(5, 4, second);
    pending.onApplied(entry(5, 4), 'second');
    expect(second.seen).toEqual(['second']);
    expect(first.seen[0]).toBeInstanceOf(ProposalDropped);
  });

  it('fails with OutcomeUnknown when the node closes', () => {
    const pending = new PendingRequests();
    const [proposal, next, displaced] = [waiter(), waiter(), waiter()];
    pending.register(5, 2, displaced);
    pending.register(5, 3, proposal);
    pending.register(6, 3, next);
    pending.failAll('the node was closed');
    expect(proposal.seen[0]).toBeInstanceOf(OutcomeUnknown);
    expect(displaced.seen[0]).toBeInstanceOf(OutcomeUnknown);
    expect(next.seen[0]).toBeInstanceOf(OutcomeUnknown);
    pending.onApplied(entry(5, 3), 'late');
    expect(proposal.seen).toHaveLength(1);
  });

  it('fails with OutcomeUnknown if a restored snapshot covers its entry, and otherwise keeps waiting', () => {
    const pending = new PendingRequests();
    const [covered, last, above] = [waiter(), waiter(), waiter()];
    pending.register(5, 2, covered);
    pending.register(6, 2, last);
    pending.register(7, 2, above);
    pending.onRestored({ index: 6, term: 2 });
    expect([covered.seen[0], last.seen[0]].map((seen) => seen instanceof OutcomeUnknown)).toEqual([
      true,
      true,
    ]);
    expect(above.seen).toEqual([]);
    pending.onApplied(entry(7, 2), 'mine');
    expect(above.seen).toEqual(['mine']);
  });

  it('gets ProposalDropped when a restored snapshot ends at or below its index with a higher term', () => {
    const pending = new PendingRequests();
    const [at, above, below] = [waiter(), waiter(), waiter()];
    pending.register(6, 2, at);
    pending.register(7, 2, above);
    pending.register(5, 2, below);
    pending.onRestored({ index: 6, term: 3 });
    expect([at.seen[0], above.seen[0]].map((seen) => seen instanceof ProposalDropped)).toEqual([true, true]);
    expect(below.seen[0]).toBeInstanceOf(OutcomeUnknown);
  });
});

describe('a caller whose proposal was forwarded, when the leader reports the log index of its entry,', () => {
  const late = (pending: PendingRequests, index: number, term: number): unknown[] => {
    const w = waiter();
    pending.registerLate(index, term, w);
    return w.seen;
  };

  it('waits normally if its entry has not been applied yet', () => {
    const pending = new PendingRequests();
    pending.onApplied(entry(4, 2), 'other');
    const seen = late(pending, 5, 2);
    expect(seen).toEqual([]);
    pending.onApplied(entry(5, 2), 'mine');
    expect(seen).toEqual(['mine']);
  });

  it('is settled immediately if the outcome of its entry is cached', () => {
    const pending = new PendingRequests();
    const refusal = new CommandRefused('too much');
    pending.startCachingOutcomes();
    pending.onApplied(entry(4, 2), 'first');
    pending.onApplied(entry(5, 3), undefined, refusal);
    expect(late(pending, 4, 2)).toEqual(['first']);
    expect(late(pending, 5, 3)).toEqual([refusal]);
    expect(late(pending, 5, 2)[0]).toBeInstanceOf(ProposalDropped);
    expect(late(pending, 6, 2)[0]).toBeInstanceOf(ProposalDropped);
  });

  it('fails with OutcomeUnknown if the outcome of its entry is not cached', () => {
    const pending = new PendingRequests();
    pending.onApplied(entry(4, 2), 'before');
    pending.startCachingOutcomes();
    pending.onRestored({ index: 8, term: 2 });
    for (let index = 9; index <= 10_009; index += 1) pending.onApplied(entry(index, 2), index);
    for (const index of [4, 8, 9]) expect(late(pending, index, 2)[0]).toBeInstanceOf(OutcomeUnknown);
    expect(late(pending, 10, 2)).toEqual([10]);
    pending.stopCachingOutcomes();
    expect(late(pending, 10, 2)[0]).toBeInstanceOf(OutcomeUnknown);
  });
});
