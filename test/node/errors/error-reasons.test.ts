import { expect, it } from 'vitest';
import { errorOf, failureOf } from '../../../src/common/client-protocol/client-failure.ts';
import { OutcomeUnknown, ProposalDropped, ReadFailed } from '../../../src/index.ts';
import { VirtualClient } from '../../client/virtual-client.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node } from '../nodes.ts';

const failureIn = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'succeeded',
    ({ name, reason }) => `${name} ${reason}`,
  );

it.each([ProposalDropped, OutcomeUnknown, ReadFailed])(
  'the reason of an error is optional, and reaches a client (%o)',
  (ErrorClass) => {
    expect(new ErrorClass('no', { cause: 1 })).toMatchObject({ reason: 'unspecified', cause: 1 });
    const failure = failureOf(new ErrorClass('no', { reason: 'aborted' }));
    expect(errorOf(failure)).toMatchObject({ name: ErrorClass.name, reason: 'aborted' });
  },
);

it('the errors of a node and a client name their cause', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(['a', 'b', 'c'], {
      serveClients: true,
      commandBytesMax: 50,
    });
    const { client } = new VirtualClient(cluster, ['a', 'b', 'c']);
    const [large, signal] = ['x'.repeat(100) as never, AbortSignal.abort()];
    for (const target of [leader, client]) {
      expect(await failureIn(target.propose(large))).toBe('ProposalDropped too-large');
      expect(await failureIn(target.propose(1, { signal }))).toBe('ProposalDropped aborted');
      expect(await failureIn(target.read('total', { signal }))).toBe('ReadFailed aborted');
    }

    const heal = cluster.partition([leader]);
    const overwritten = failureIn(leader.propose(1, { timeoutMs: 60_000 }));
    const late = [leader.propose(1, { timeoutMs: 10 }), leader.read('total', { timeoutMs: 10 })];
    expect(await Promise.all(late.map(failureIn))).toEqual([
      'OutcomeUnknown timed-out',
      'ReadFailed timed-out',
    ]);
    await cluster.until(() => followers.some((node) => node.status().role === 'leader'));
    heal();
    expect(await overwritten).toBe('ProposalDropped overwritten');

    const next: Node = cluster.leader;
    cluster.partition([next]);
    const { lastIndex } = next.status();
    const stopped = failureIn(next.propose(1));
    await cluster.until(() => next.status().lastIndex > lastIndex);
    await next.close();
    expect([await stopped, await failureIn(next.propose(1))]).toEqual([
      'OutcomeUnknown stopped',
      'Closed closed',
    ]);
  }));
