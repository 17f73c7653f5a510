import { expect, it } from 'vitest';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { fixtures } from '../recordings.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

const { bookmarks, publish } = await import(`${fixtures}/0.11.0/bookmarks.mjs`);

it('both builds issue the same cursors, and continue from them, through an upgrade and back', async (context) => {
  const previous = await loadPrevious(context);
  await play([previous], async (cluster) => {
    const builds = new Map<string, Library>();
    const start = (id: string, kontiki: Library) => {
      builds.set(id, kontiki);
      return deploy(cluster, id, kontiki, bookmarks(kontiki, 'writes'));
    };
    const deskOf = (id: string) => bookmarks(builds.get(id), 'writes').bind(cluster.node(id));
    /** Returns the cursor of a first page, which must be equal on all running members. */
    const issued = async (): Promise<string> => {
      await cluster.sleep(5000);
      const pages = await Promise.all(cluster.nodes.map(({ id }) => deskOf(id).firstPage('cyd')));
      expect(new Set(pages.map(({ cursor }) => cursor)).size).toBe(1);
      return pages[0].cursor;
    };
    const unreadAfter = async (cursor: string, id: string): Promise<unknown> => {
      await deskOf(cluster.leader.id).save({ reader: 'cyd', cursor });
      return deskOf(id).unread('cyd');
    };

    await Promise.all(members.map(({ id }) => start(id, previous)));
    await lead(cluster, 'a');
    await publish(deskOf('a'));
    const cursor = await issued();
    const unread = await unreadAfter(cursor, 'a');
    for (const kontiki of [current, previous]) {
      for (const { id } of members) {
        await cluster.node(id)?.snapshot();
        await start(id, kontiki);
        await lead(cluster, id);
        expect(await issued()).toBe(cursor);
        expect(await unreadAfter(cursor, id)).toEqual(unread);
        await expectAgreement(cluster);
      }
    }
    await cluster.close();
  });
});
