import { expect, it } from 'vitest';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { fixtures } from '../recordings.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

const { bookmarks, publish } = await import(`${fixtures}/0.11.0/bookmarks.mjs`);

it('an idle cluster encrypts its cursors once its last member is upgraded, and can go back', async (context) => {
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
    const plain = await issued();
    const unread = await unreadAfter(plain, 'a');

    for (const id of ['a', 'b']) await start(id, current);
    await lead(cluster, 'a');
    expect(await issued()).toBe(plain);
    // A member that is down may return with the previous release.
    await cluster.stop('c');
    await start('a', current);
    await lead(cluster, 'a');
    expect(await issued()).toBe(plain);

    await start('c', current);
    const encrypted = await issued();
    expect(encrypted).not.toBe(plain);
    for (const cursor of [plain, encrypted]) expect(await unreadAfter(cursor, 'b')).toEqual(unread);

    await cluster.node('c')?.snapshot();
    await start('c', previous);
    expect(await issued()).toBe(plain);
    await expectAgreement(cluster);
    expect(await unreadAfter(encrypted, 'b')).toEqual(unread);
    await expect(unreadAfter(encrypted, 'c')).rejects.toMatchObject({ details: { reason: 'invalid-value' } });

    // The previous release keeps the secret, also as the leader and in its own snapshots.
    for (const id of ['a', 'b']) await start(id, previous);
    await lead(cluster, 'c');
    expect(await unreadAfter(plain, 'a')).toEqual(unread);
    await expectAgreement(cluster);
    for (const node of cluster.nodes) await node.snapshot();
    expect(cluster.leader.status().definition?.warnings).toEqual([]);
    for (const { id } of members) await start(id, current);
    await lead(cluster, 'a');
    expect(await issued()).toBe(encrypted);
    await expectAgreement(cluster);
    await cluster.close();
  });
});
