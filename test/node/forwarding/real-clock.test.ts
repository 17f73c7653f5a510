import { RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';

const COMMANDS = 200;

// A simulated clock does not advance within a turn, so only the real one shows readings used out of order.
it('a timestamp before a forwarded session entry is not taken for a backward step of the clock', async () => {
  const network = memoryNetwork();
  const members = ['a', 'b'].map((id) => ({ id, address: id }));
  const open = ({ id }) =>
    RaftNode.open({
      id,
      bootstrap: { members },
      forwardProposals: true,
      sessionTimeStepMaxMs: 4,
      storage: memoryStorage(),
      transport: network.transport(id),
      stateMachine: { apply: () => null, query: () => null },
    });
  const nodes = await Promise.all(members.map(open));
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  const anomalies = new Set();
  for (const node of nodes) node.on('clock-anomaly', ({ anomaly }) => anomalies.add(anomaly));
  await Promise.all(nodes.map((node) => node.ready()));

  const follower = nodes.find((node) => node.status().role !== 'leader');
  const session = await follower.session();
  const before = follower.status().appliedIndex;
  for (let command = 0; command < COMMANDS; command += 1) await session.propose(command);
  const timestamps = follower.status().appliedIndex - before - COMMANDS;
  expect(timestamps).toBeGreaterThan(0);
  expect([...anomalies]).not.toContain('backward');
});
