import { expect, it } from 'vitest';
import { tasksCommand } from '../../../cli/operate/tasks/tasks.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../support/cli.ts';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

const mailer = (kontiki: Library) =>
  kontiki.defineStateMachine({
    tables: { mail: kontiki.queue() },
    commands: { add: (db, id) => db.mail.add(0, { id }) },
    queries: { states: (db) => db.mail.list().map(({ state }) => state) },
  });

it('a leader of the previous release needs the upgrade to show or stop a task, and continues after both', async (context) => {
  const previous = await loadPrevious(context);
  await play([previous], async (cluster) => {
    const start = (id: string, kontiki: Library) =>
      deploy(cluster, id, kontiki, mailer(kontiki), { serveAdmin: { insecure: true } });
    for (const { id } of members) await start(id, id === 'a' ? current : previous);
    const tasks = async (flags: object) => {
      const env = testMachine({
        variables: { KONTIKI_ENDPOINTS: 'a=a,b=b,c=c' },
        clientPlatform: cluster.clientPlatform,
      });
      return outcomeOf(await tasksCommand(flags, env), env);
    };
    await lead(cluster, 'a');
    const client = current.connect({ members, platform: cluster.clientPlatform });
    const [app, closing, released] = [
      mailer(current).bind(client),
      new AbortController(),
      Promise.withResolvers<void>(),
    ];
    const working = app.mail.work(() => released.promise, { concurrency: 2, signal: closing.signal });
    for (const id of ['stopped', 'runs']) await app.add(id);
    await cluster.sleep(500);
    expect(await tasks({ action: 'stop', queue: 'mail', task: 'stopped' })).toMatchObject({ code: 0 });

    await lead(cluster, 'b');
    expect((await tasks({})).out).toContain('2 of 2 (1 stopped)');
    for (const flags of [
      { action: 'list' },
      { action: 'stop', task: 'runs' },
      { action: 'pause' },
      { action: 'end-leases' },
    ])
      expect(await tasks({ ...flags, queue: 'mail' })).toMatchObject({
        code: 1,
        err: expect.stringMatching(/this needs Kontiki 0\.14\.0, but (b|the leader) runs an earlier release/),
      });
    await expectAgreement(cluster);

    await cluster.leader.snapshot();
    await start('a', previous);
    await lead(cluster, 'a');
    expect(await tasks({})).toMatchObject({
      code: 0,
      err: expect.stringContaining('To see the workers, upgrade'),
    });
    const retry = { action: 'retry', queue: 'mail', json: true };
    expect(await tasks({ ...retry, confirm: JSON.parse((await tasks(retry)).out).phrase })).toMatchObject({
      code: 0,
    });
    released.resolve();
    await cluster.sleep(3000);
    expect(await app.states()).toEqual([]);
    closing.abort();
    await working;
    await client.close();
    await expectAgreement(cluster);
  });
});
