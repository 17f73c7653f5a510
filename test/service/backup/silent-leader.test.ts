import { expect, it } from 'vitest';
import { ADMIN_CHANNEL } from '../../../src/common/admin/protocol.ts';
import { CoordinationMachine } from '../../../src/coordination/index.ts';
import { BACKUP_CHANNEL } from '../../../src/service/backup/backup-channel.ts';
import { startOn } from '../../../src/service/service.ts';
import type { Dial } from '../../../src/transport/client-channel.ts';
import { bytesOf } from '../../support/chunks.ts';
import { linksBetween } from '../../support/cluster.ts';
import { clientProcess, HostedCluster } from '../../support/hosted-cluster.ts';

it('a client instance that has just lost its link to the leader takes its backup from a follower', async () => {
  const cluster = new HostedCluster('default', () => new CoordinationMachine());
  const { world, ids } = cluster;
  for (const id of ids) cluster.hosts.set(id, await world.host(id, { serveAdmin: { insecure: true } }));
  await cluster.startAll(() => ({ serveClients: true }));
  const { platform } = clientProcess(world, 'outside');
  const dial: Dial = ({ id }, { group }, owner) =>
    platform.dial({ id, address: id }, { group: group === BACKUP_CHANNEL ? ADMIN_CHANNEL : group }, owner);
  const service = await cluster.settle(
    startOn(
      { ...platform, dial, variables: {}, processName: 'outside', channel: () => expect.unreachable() },
      { role: 'client', endpoints: ids.map((id) => `${id}=${id}:7000`) },
    ),
  );
  await cluster.settle(service.backup(bytesOf));
  await cluster.settle(service.kv.put('latest-key', 1));
  world.network.cut(linksBetween(['outside'], [cluster.leader.id]));
  await cluster.settle(
    service.backup(async (chunks) => expect(String(await bytesOf(chunks))).toContain('latest-key')),
  );
  await cluster.settle(service.close());
});
