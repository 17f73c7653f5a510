import { describe, expect, it } from 'vitest';
import { CommandRefused, msgpackCodec } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { digests, Nodes, Total } from '../nodes.ts';

const nodes = Nodes.perTest();

const ids = ['n1', 'n2', 'n3'];

class Overdrawn extends CommandRefused {}

/**
 * An account whose balance never falls below 0. It refuses an overdraft by throwing or, if `isSlow`, by
 * rejecting.
 */
class Account extends Total {
  readonly #isSlow: boolean;
  constructor(isSlow: boolean) {
    super();
    this.#isSlow = isSlow;
  }
  override apply(amount: number): number {
    const refusal = new Overdrawn('insufficient funds', { missing: -amount - this.total });
    if (this.total + amount >= 0) return super.apply(amount);
    if (this.#isSlow) return Promise.reject(refusal) as never;
    throw refusal;
  }
}

const refused = {
  name: 'Overdrawn',
  code: 'KONTIKI_COMMAND_REFUSED',
  outcomeKnown: true,
  message: 'insufficient funds',
  details: { missing: 40 },
};

describe.each([false, true])('a command that the state machine refuses (asynchronously: %s)', (isSlow) => {
  it('is refused on every replica, rejects with the refusal, and does not block later commands', async () => {
    const { nodes: all, leader } = await nodes.bootstrap(ids, () => ({ stateMachine: new Account(isSlow) }));
    expect(await leader.propose(10)).toBe(10);
    const [refusal, next] = await Promise.allSettled([leader.propose(-50), leader.propose(-10)]);
    expect(refusal).toMatchObject({ status: 'rejected', reason: refused });
    expect(next).toMatchObject({ status: 'fulfilled', value: 0 });
    expect(await Promise.all(all.map((node) => node.read('total')))).toEqual([0, 0, 0]);
    expect((await digests(all)).size).toBe(1);
    expect(leader.metrics().raft_proposals_failed_total).toContainEqual({
      labels: { reason: 'command-refused' },
      value: 1,
    });
  });

  it('stays refused when retried in a session, even if it would now succeed, and after a restart from a snapshot', async () => {
    const storages = new Map(ids.map((id) => [id, memoryStorage()]));
    const options = (id: string) => ({
      stateMachine: new Account(isSlow),
      storage: storages.get(id) as never,
    });
    const first = await nodes.bootstrap(ids, options);
    await first.leader.propose(10);
    const session = await first.leader.session();
    const { token } = session;
    await expect(session.propose(-50)).rejects.toMatchObject(refused);
    expect(session.unanswered).toEqual([]);
    await first.leader.propose(1_000);
    expect((await digests(first.nodes)).size).toBe(1);
    await nodes.close();

    const { leader } = await nodes.bootstrap(ids, options);
    const again = (await leader.session({ resume: token })).propose(-50);
    await expect(again).rejects.toMatchObject({ ...refused, name: 'CommandRefused' });
    expect(await leader.read('total')).toBe(1_010);
  });
});

it('an entry is skipped if the codec throws CommandRefused while decoding it', async () => {
  const inner = msgpackCodec<number>();
  const node = await nodes.openAlone({
    codec: {
      encode: (amount) => (amount === 13 ? Buffer.from('garbage') : inner.encode(amount)),
      decode: (bytes) => {
        if (bytes.toString() === 'garbage') throw new CommandRefused('it cannot be read');
        return inner.decode(bytes);
      },
    },
  });
  await expect(node.propose(13)).rejects.toMatchObject({ message: 'it cannot be read' });
  expect(await node.propose(1)).toBe(1);
});
