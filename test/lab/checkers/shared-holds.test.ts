import { expect, it } from 'vitest';
import { OPENING } from '../../../lab/scenarios/features/service/parts/shared-commits/chain.ts';
import { WatchedCluster } from '../../../lab/scenarios/features/service/parts/shared-commits/watched-cluster.ts';
import { ClusterLink } from '../../../src/sqlite/database/client/cluster-link.ts';
import { type Step, stepQuery } from '../../../src/sqlite/database/protocol/steps.ts';
import { ManualClock } from '../../node/manual-clock.ts';

const LATE = 'a client began another transaction after it had held the lock for 100 ms';

/** Begins a hold. `direct` and `ordinary` send the first step of one of its later transactions. */
function beginHold() {
  const clock = new ManualClock();
  const problems: string[] = [];
  const link = new ClusterLink({ propose: async () => null, read: async () => null }, clock, undefined);
  const cluster = new WatchedCluster(
    link,
    null as never,
    (problem) => problems.push(problem),
    () => {},
  );
  const line = cluster
    .watch({
      addressOf: async () => 'writer',
      dial: () => ({ send() {}, close() {} }),
      progress: { seenIndex: 0 },
    })
    .dial('writer', { onMessage() {}, onClosed() {} });
  const stepOf = (turn: number): Step => ({
    ticket: '1.a',
    turn: [turn, turn - 1],
    statement: [OPENING, []],
    position: 0,
    writes: null,
  });
  void cluster.read(['read', '1.a', [[OPENING, []]]]);
  return {
    clock,
    problems,
    direct: (turn: number) => line.send([stepOf(turn)]),
    ordinary: (turn: number) => void cluster.read(stepQuery(stepOf(turn))),
  };
}

it('a declined direct step that is sent again does not begin another transaction', () => {
  const { clock, problems, direct, ordinary } = beginHold();
  clock.advance(83);
  direct(1);
  clock.advance(42);
  ordinary(1);
  expect(problems).toEqual([]);
  ordinary(2);
  expect(problems).toEqual([LATE]);
});

it('a transaction that begins late with a direct step is reported', () => {
  const { clock, problems, direct } = beginHold();
  clock.advance(102);
  direct(1);
  expect(problems).toEqual([LATE]);
});
