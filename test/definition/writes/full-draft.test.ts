import { expect, it } from 'vitest';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { expectAgreement, shop } from './shop.ts';

it('a full draft is not reset while some of its entries are not applied', async () => {
  const count = (db, text) => db.items.put({ id: db.total.set(db.total.get() + 1), text }).id;
  const counter = shop({ commands: { count } });
  const cluster = new VirtualCluster(() => counter.create());
  await cluster.play(async () => {
    await cluster.startAll();
    const desk = counter.bind(cluster.leader);
    cluster.fate = ({ kind }) => (kind === 'AppendEntries' ? 0 : 1);
    // These calls write more than the 8 MiB of a draft.
    const calls = [];
    for (let at = 0; at < 24; at += 1) {
      calls.push(desk.count('x'.repeat(400_000)));
      await cluster.sleep(10);
    }
    expect(await desk.total(undefined, { consistency: 'local' })).toBe(0);
    cluster.fate = () => 1;
    expect(await Promise.all(calls)).toEqual(calls.map((_, at) => at + 1));
    await expectAgreement(cluster);
    await cluster.close();
  });
});
