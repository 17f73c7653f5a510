import { describe, expect, it } from 'vitest';
import { Viewer, withBoard } from './board.ts';

const places = ['leader', 'follower', 'client'].flatMap((on) =>
  ['commands', 'writes'].map((replicate) => ({ on, replicate })),
);

describe.each(places)('a watch on a $on with replicated $replicate', (place) => {
  it('yields the current result, and then only results that differ', () =>
    withBoard(place, async ({ desk, writer, calm }) => {
      await writer.put({ id: 1, owner: 'Ada' });
      const viewer = new Viewer(desk.ownedBy.watch('Ada'));
      for (const note of [
        { id: 1, owner: 'Ada', text: 'the same result' },
        { id: 2, owner: 'Ada' },
        { id: 1, owner: 'Bob' },
      ]) {
        await calm();
        await writer.put(note);
      }
      await calm();
      expect(viewer).toMatchObject({ values: [[1], [1, 2], [2]], isDone: false });
    }));

  it('reruns only after a write to what it has read', () =>
    withBoard(place, async ({ cluster, desk, writer, runs, calm }) => {
      const viewers = [desk.note.watch(1), desk.ownedBy.watch('Ada'), desk.title.watch()].map(
        (watch) => new Viewer(watch),
      );
      await calm();
      runs.length = 0;
      await writer.put({ id: 2, owner: 'Bob' });
      await cluster.sleep(60_000);
      expect(runs).toEqual([]);
      await writer.put({ id: 1, owner: 'Bob' });
      await calm();
      expect(runs).toEqual(['note']);
      await expect(writer.renameAndRefuse('undone')).rejects.toThrow('never');
      await calm();
      expect(viewers.map(({ values }) => values.length)).toEqual([2, 1, 1]);
    }));
});

describe.each(['leader', 'client'])('a watch on a %s', (on) => {
  it('costs no run while its viewer is busy, and then yields the latest result', () =>
    withBoard({ on }, async ({ desk, writer, runs, calm }) => {
      const watch = desk.title.watch();
      await watch.next();
      for (const title of 'abc') await writer.rename(title);
      await calm();
      expect(runs).toHaveLength(1);
      expect(await watch.next()).toEqual({ done: false, value: 'c' });
    }));

  it('gives a newcomer the latest result, although the other viewers are busy', () =>
    withBoard({ on }, async ({ desk, writer }) => {
      await desk.title.watch().next();
      await writer.rename('new');
      expect((await desk.title.watch().next()).value).toBe('new');
    }));

  it('shares one run and one frozen value with equal watches, but no date and no bytes', () =>
    withBoard({ on }, async ({ desk, writer, runs, total, calm }) => {
      const [first, second] = Array.from({ length: 50 }, () => new Viewer(desk.note.watch(1)));
      await calm();
      const note = { id: 1, tags: ['a'], file: { since: new Date(5), bytes: Uint8Array.of(1) } };
      await writer.put(note);
      await calm();
      expect([runs.length, total('raft_watches')]).toEqual([2, 1]);
      const [mine, theirs] = [first.values[1], second.values[1]];
      expect(mine.tags).toBe(theirs.tags);
      for (const part of [mine, mine.tags, mine.file]) expect(Object.isFrozen(part)).toBe(true);
      mine.file.since.setTime(6);
      mine.file.bytes[0] = 2;
      expect([theirs.file.since.getTime(), theirs.file.bytes[0]]).toEqual([5, 1]);
    }));

  it('ends with a refusal or an error of its query, and leaves the other watches alone', () =>
    withBoard({ on }, async ({ desk, writer, total, calm }) => {
      await writer.put({ id: 1 });
      const [refused, broken, other] = [desk.required.watch(1), desk.fragile.watch(), desk.title.watch()].map(
        (watch) => new Viewer(watch),
      );
      await calm();
      await writer.remove(1);
      await writer.rename('break');
      await calm();
      expect(refused).toMatchObject({ values: [1], error: { name: 'CommandRefused', details: { id: 1 } } });
      const ofCall = await desk.fragile().catch((error) => error);
      expect(broken.error).toMatchObject({ name: ofCall.name, message: ofCall.message });
      expect([other.values, total('raft_watches')]).toEqual([['', 'break'], 1]);
    }));

  it('refuses bad input and bad options in the loop', () =>
    withBoard({ on }, async ({ desk }) => {
      const { signal } = new AbortController();
      await expect(desk.checked.watch('1').next()).rejects.toMatchObject({
        details: { reason: 'invalid-input' },
      });
      await expect(desk.title.watch({ signal }).next()).rejects.toThrow('Pass undefined before them');
      await expect(desk.note.watch(1, { consistency: 'local' }).next()).rejects.toThrow('consistency');
      await expect(desk.note.watch(1, { timeoutMs: -1 }).next()).rejects.toThrow('timeoutMs');
      await expect(desk.note.watch(1, { signal: AbortSignal.abort() }).next()).rejects.toMatchObject({
        reason: 'aborted',
      });
    }));

  it('releases everything when its loop is left, its signal aborts or its target closes', () =>
    withBoard({ on }, async ({ desk, target, total, calm }) => {
      const controller = new AbortController();
      const returned = desk.note.watch(1);
      const viewers = [returned, desk.note.watch(2, { signal: controller.signal }), desk.note.watch(3)].map(
        (watch) => new Viewer(watch),
      );
      for await (const _ of desk.note.watch(4)) break;
      await calm();
      expect(total('raft_watches')).toBe(3);
      await returned.return();
      controller.abort();
      await target.close();
      await calm();
      expect(viewers).toMatchObject([
        { isDone: true, error: null },
        { error: { name: 'ReadFailed', reason: 'aborted' } },
        { error: { name: 'Closed' } },
      ]);
      expect([total('raft_watches'), total('raft_watch_bytes')]).toEqual([0, 0]);
      await expect(desk.title.watch().next()).rejects.toMatchObject({ name: 'Closed' });
    }));

  it('adds no entry, and counts in none of the metrics of reads and subscriptions', () =>
    withBoard({ on }, async ({ cluster, desk, calm }) => {
      const others = () =>
        Object.entries(cluster.leader.metrics()).filter(([name]) =>
          /_read|subscription|last_index/.test(name),
        );
      await desk.title();
      await calm();
      const before = structuredClone(others());
      const viewer = new Viewer(desk.title.watch());
      await calm();
      expect(before.length).toBeGreaterThan(3);
      expect([viewer.values, others()]).toEqual([[''], before]);
      expect(cluster.leader.metrics()).toMatchObject({ raft_watches: 1, raft_watch_runs_total: 1 });
    }));
});

it('a query that reads more keys than are recorded singly still follows each of them', () =>
  withBoard({}, async ({ desk, writer, total, calm }) => {
    const viewer = new Viewer(desk.many.watch(5000));
    for (const id of [0, 9998, 4000]) {
      await calm();
      await writer.put({ id });
    }
    await calm();
    expect(viewer.values).toEqual([0, 1, 2, 3]);
    expect(total('raft_watch_bytes')).toBeLessThan(10_000);
  }));
