import { expect, it } from 'vitest';
import { Viewer, withBoard } from './board.ts';

const announcementsIn = (cluster): number =>
  cluster.ofKind('AppendEntries').filter(({ entries }) => entries.length === 0).length;

it.each(['commands', 'writes'])(
  "a follower's watch of replicated %s does not wait for a heartbeat",
  (replicate) =>
    withBoard({ on: 'follower', replicate }, async ({ cluster, desk, writer, calm }) => {
      const viewer = new Viewer(desk.title.watch());
      for (let round = 0; round < 10; round += 1) {
        await calm();
        for (let write = 0; write <= round; write += 1) await writer.rename(`${round}.${write}`);
        await cluster.sleep(13);
        expect(viewer.values.at(-1)).toBe(`${round}.${round}`);
      }
    }),
);

it.each([
  ['leader', 0],
  ['client', 0],
  // A follower is always told at once of the commit of a write that it has forwarded.
  ['follower', 100],
])("a lone caller's writes on a %s are announced only after the last one", (on, expected) =>
  withBoard({ on }, async ({ cluster, desk, calm }) => {
    await desk.rename('first');
    await calm();
    cluster.sent.length = 0;
    for (let write = 0; write < 100; write += 1) await desk.rename(`${write}`);
    expect(announcementsIn(cluster)).toBe(expected);
    await calm();
    expect(announcementsIn(cluster)).toBeLessThanOrEqual(expected + (on === 'follower' ? 1 : 2));
  }),
);
