import { expect, it } from 'vitest';
import { withCluster } from '../cluster.ts';
import { failure, shop } from './shop.ts';
import { nearlyFill, text } from './small-heaps.ts';

it('while a member is short of memory, only what enlarges the state fails', () =>
  withCluster(shop(), async (cluster) => {
    const { api, reports } = await nearlyFill(cluster, shop());
    await api.put({ id: 'small' }, { idempotencyKey: 'earlier' });
    await api.later(['bump', 'a', 1000]);
    await api.put({ id: 6, text });

    const short = failure('short-of-memory');
    await expect(api.put({ id: 7 }, { idempotencyKey: 'new' })).rejects.toMatchObject(short);
    await expect(api.later(['bump', 'b', 0])).rejects.toMatchObject(short);
    await expect(api.remove('absent', { idempotencyKey: 'only a record' })).rejects.toMatchObject(short);
    expect(reports).toContainEqual({
      member: 'n3',
      message: expect.stringMatching(/the state takes.*part of the state is.*Delete rows/),
    });

    await api.put({ id: 6, text: text.toUpperCase() });
    await api.later(['bump', 'a', 500]);
    expect(await api.put({ id: 'small' }, { idempotencyKey: 'earlier' })).toEqual({ id: 'small' });
    expect(await api.remove('small', { idempotencyKey: 'k'.repeat(255) })).toBe(true);
    await cluster.sleep(1000);
    expect(await api.total()).toBe(1);

    await api.remove(6);
    expect(await api.put({ id: 7 }, { idempotencyKey: 'new' })).toEqual({ id: 7 });
  }));

it('a member that is down keeps its capacity until it is removed, and the refusal says so', () =>
  withCluster(shop(), async (cluster) => {
    await (await nearlyFill(cluster, shop())).api.put({ id: 6, text });
    const refusal = async () => {
      await cluster.sleep(1000);
      return shop()
        .bind(cluster.leader)
        .put({ id: 7 })
        .then(
          () => null,
          ({ message }) => message,
        );
    };
    for (let left = 4; left > 0; left -= 1) expect(await refusal()).toMatch(/max-old-space-size\)$/);
    await cluster.stop('n3');
    await cluster.settle();
    for (let left = 3; left > 0; left -= 1) await refusal();
    expect(await refusal()).toContain('n3 does not answer');
    await cluster.leader.changeMembership({ remove: ['n3'] });
    expect(await refusal()).toBeNull();
  }));

it.each([
  ['timers', (api, at) => api.later(['bump', `${at}`.padEnd(1000), 1e9])],
  ['idempotency records', (api, at) => api.add(1, { idempotencyKey: `${at}`.padEnd(255) })],
])('%s count toward the capacity', (_, call) =>
  withCluster(shop(), async (cluster) => {
    const { api } = await nearlyFill(cluster, shop());
    await Promise.allSettled(Array.from({ length: 1500 }, (_, at) => call(api, at)));
    await expect(call(api, 1500)).rejects.toMatchObject(failure('short-of-memory'));
  }),
);

it('with replayed commands, a shortage is reported, and fails nothing', () => {
  const definition = shop({ replicate: 'commands' });
  return withCluster(definition, async (cluster) => {
    const { api, reports } = await nearlyFill(cluster, definition);
    for (const id of [6, 7]) await api.put({ id, text });
    expect(reports).toContainEqual({
      member: 'n3',
      message: expect.stringContaining("`replicate: 'writes'`"),
    });
  });
});

it('a shortage that only refusals have caused ends once their records have expired', () => {
  const definition = shop({ idempotencyMs: 1000 });
  return withCluster(definition, async (cluster) => {
    const { api } = await nearlyFill(cluster, definition);
    for (let at = 0; at < 8; at += 1)
      await expect(api.refuse(text.slice(0, 100_000), { idempotencyKey: `${at}` })).rejects.toThrow('no');
    await cluster.sleep(2000);
    await expect(api.put({ id: 6, text })).rejects.toMatchObject(failure('short-of-memory'));
    expect((await api.put({ id: 6, text })).id).toBe(6);
  });
});

it('a command that deletes a small row may set the timer that deletes the others', () => {
  const definition = shop({
    commands: { sweep: (db, id, { timers }) => [db.items.delete(id), timers.set('bump', id, 0)][0] },
  });
  return withCluster(definition, async (cluster) => {
    const { api } = await nearlyFill(cluster, definition);
    for (const item of [{ id: 'a' }, { id: 6, text }]) await api.put(item);
    await expect(api.sweep('absent')).rejects.toMatchObject(failure('short-of-memory'));
    expect(await api.sweep('a')).toBe(true);
  });
});
