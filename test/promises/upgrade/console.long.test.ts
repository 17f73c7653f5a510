import { expect, it } from 'vitest';
import { asPage } from '../../cli/operate/console/desk.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { loadPrevious } from '../libraries.ts';
import { deploy, lead, members, play } from './virtual-members.ts';

it('the console shows members of the previous release, and says what needs the upgrade', async (context) => {
  const previous = await loadPrevious(context);
  await play([previous], async (cluster) => {
    const mailer = previous.defineStateMachine({ tables: { mail: previous.queue() }, commands: {} });
    for (const { id } of members)
      await deploy(cluster, id, previous, mailer, { serveAdmin: { insecure: true } });
    await lead(cluster, 'a');
    const env = testMachine({
      variables: { KONTIKI_ENDPOINTS: 'a=a,b=b,c=c' },
      clientPlatform: cluster.clientPlatform,
    });
    const upgrade = { message: expect.stringContaining('runs an earlier release') };
    await asPage(env, {}, async (call) => {
      expect((await call('snapshot')).result).toMatchObject({
        health: 'healthy',
        queues: [{ name: 'mail' }],
        groups: [{ members: members.map(() => ({ release: '0.13 or earlier' })) }],
        unmeasured: members.map(() => upgrade),
      });
      for (const name of ['queue', 'tasks', 'tables', 'rows'])
        expect((await call(name, { queue: 'mail', table: 'mail' })).failure).toMatchObject(upgrade);
    });
  });
});
