import { expect, it } from 'vitest';
import { endpointsOf } from '../../service/support.ts';
import { SECRET } from '../../transport/secrets.ts';
import { closedLater, current, loadPrevious } from '../libraries.ts';

it('a member of the previous release refuses a credential with admin:read, and accepts one without it', async (context) => {
  const release = await loadPrevious(context);
  const members = await endpointsOf('a');
  const address = String(members[0]).slice(2);
  closedLater(
    await release.RaftNode.open({
      id: 'a',
      bootstrap: { members: [{ id: 'a', address }] },
      storage: release.memoryStorage(),
      transport: release.tcpTransport({ listen: address, secret: SECRET }),
      stateMachine: { apply: (value) => value, query: () => 'answer' },
      serveClients: true,
    }),
  );
  const read = async (allow: string[]) => {
    const secret = await current.createCredential({ secret: SECRET, name: 'ada', allow });
    return closedLater(current.connect({ members, secret })).read(null);
  };
  expect(await read(['call:*', 'admin:status'])).toBe('answer');
  await expect(read(['call:*', 'admin:read'])).rejects.toMatchObject({
    reason: 'not-trusted',
    message: expect.stringContaining('finish the upgrade of the members'),
  });
});
