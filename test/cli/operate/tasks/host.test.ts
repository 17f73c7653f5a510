import { expect, it } from 'vitest';
import { tasksCommand } from '../../../../cli/operate/tasks/tasks.ts';
import { RaftHost } from '../../../../src/index.ts';
import { memoryStorage } from '../../../../src/storage/memory.ts';
import { aborted, office } from '../../../definition/queues/office.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../../support/cli.ts';
import { VirtualCluster } from '../../../support/virtual-cluster.ts';
import { asPage } from '../console/desk.ts';

it("on a host, tasks concerns one group, and its advice names that group's flag", () =>
  VirtualCluster.play(async (cluster) => {
    const { clientPlatform } = cluster;
    const machine = office();
    await using host = await RaftHost.open({
      id: 'a',
      storage: memoryStorage(),
      transport: cluster.network.transport('a'),
      serveAdmin: { insecure: true },
      platform: { clock: clientPlatform.clock, random: clientPlatform.random },
    });
    for (const group of ['east', 'west']) {
      const bootstrap = { members: [{ id: 'a', address: 'a' }] };
      const node = await host.open(group, { bootstrap, stateMachine: machine.create() });
      await node.waitForLeader();
      const api = machine.bind(node);
      await api.add([group, { id: 'same' }]);
      await api.add([0, { id: 'waits', when: 60_000 }]);
      void api.mail.work(({ signal }) => aborted(signal), { graceMs: 0 });
    }
    await cluster.sleep(500);
    const tasks = async (flags) => {
      const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a' }, clientPlatform });
      const { out, err } = outcomeOf(await tasksCommand(flags, env), env);
      return out + err;
    };
    const task = { queue: 'mail', task: 'same' };
    expect(await tasks({ action: 'stop', ...task, group: 'east' })).toContain(
      '`kontiki tasks retry mail --id same --group east`',
    );
    expect(await tasks({ group: 'east' })).toContain('`kontiki tasks retry mail --group east`');
    expect(await tasks({ action: 'show', ...task, group: 'west' })).toContain(
      '`kontiki tasks stop mail same --group west`',
    );
    expect(await tasks({ action: 'delete', queue: 'mail', group: 'east' })).toContain('dead --group east`');
    await tasks({ action: 'pause', queue: 'mail', group: 'west' });
    expect(await tasks({ action: 'stop', queue: 'mail', task: 'waits', group: 'west' })).toContain(
      '`kontiki tasks pause mail --group west`',
    );

    const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a' }, clientPlatform });
    await asPage(env, {}, async (call) => {
      const textOf = async (name, request) =>
        JSON.stringify(await call(name, { group: 'west', queue: 'mail', ...request }));
      await call('snapshot', { group: 'west' });
      expect(await textOf('tasks')).toContain('`kontiki tasks resume mail --group west`');
      expect(await textOf('act', { action: 'resume', taskGroup: 'g' })).toContain('mail --group west`');
      expect(await textOf('act', { action: 'stop', id: 'same' })).toContain('--id same --group west`');
      expect(await textOf('search', { error: 'stopped' })).toContain('--group west`');
      expect(await textOf('preview', { action: 'delete' })).toContain('dead --group west`');
    });
  }));
