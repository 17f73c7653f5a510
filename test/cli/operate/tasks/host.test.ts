import { expect, it } from 'vitest';
import { tasksCommand } from '../../../../cli/operate/tasks/tasks.ts';
import { RaftHost } from '../../../../src/index.ts';
import { memoryStorage } from '../../../../src/storage/memory.ts';
import { aborted, office } from '../../../definition/queues/office.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../../support/cli.ts';
import { VirtualCluster } from '../../../support/virtual-cluster.ts';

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
      void api.mail.work(({ signal }) => aborted(signal), { graceMs: 0 });
    }
    await cluster.sleep(500);
    const tasks = async (flags) => {
      const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a' }, clientPlatform });
      return outcomeOf(await tasksCommand(flags, env), env).out;
    };
    const task = { queue: 'mail', task: 'same' };
    expect(await tasks({ action: 'stop', ...task, group: 'east' })).toContain(
      '`kontiki tasks retry mail --id same --group east`',
    );
    expect(await tasks({ group: 'east' })).toContain('`kontiki tasks retry mail --group east`');
    expect(await tasks({ action: 'show', ...task, group: 'west' })).toContain(
      '`kontiki tasks stop mail same --group west`',
    );
  }));
