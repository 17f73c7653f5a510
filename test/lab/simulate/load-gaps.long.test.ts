import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { fc, simulate } from 'kontiki/lab';
import { expect, it } from 'vitest';

const auction = defineStateMachine({
  tables: { isOpen: cell(false), price: cell(0) },
  commands: {
    setOpen: (db, isOpen: boolean) => db.isOpen.set(isOpen),
    bid(db, price: number) {
      if (!db.isOpen.get()) throw new CommandRefused('closed');
      db.price.set(price);
    },
  },
  queries: {},
});
const options = { stateMachine: auction, commands: { bid: fc.nat() }, seed: 1, runs: 1 };
const idle = (cluster) => cluster.sleep(300);

it('a command that always refuses the load leaves the test undecided, unless it is declared', async () => {
  await expect(simulate(options, idle)).rejects.toThrow(/simulate is undecided.*'closed'.*gaps: \['bid'\]/s);
  expect(await simulate({ ...options, gaps: ['bid'] }, idle)).not.toHaveProperty('warnings');
});

it('a hand-written state machine that refuses all of the load leaves the test undecided', async () => {
  const stateMachine = () => ({
    apply(_: number): never {
      throw new CommandRefused('no');
    },
    query: () => null,
  });
  await expect(simulate({ ...options, stateMachine, commands: fc.nat() }, idle)).rejects.toThrow(
    "gaps: ['apply()']",
  );
});

it('a command that a longer load would have got through only causes a warning', async () => {
  const { warnings } = await simulate(options, async (cluster) => {
    await idle(cluster);
    // The auction is open for too short a time for the load.
    const calls = auction.bind(await cluster.leader());
    await Promise.all([calls.setOpen(true), calls.setOpen(false)]);
  });
  expect(warnings).toEqual([expect.stringMatching(/no call of bid succeeded.*let the script last longer/)]);
});

it('a script may assert a refusal', async () => {
  const report = await simulate({ ...options, commands: { setOpen: fc.constant(false) } }, (cluster) =>
    expect(auction.bind(cluster.client()).bid(1)).rejects.toThrow('closed'),
  );
  expect(report).not.toHaveProperty('warnings');
});
