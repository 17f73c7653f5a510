import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { fileStorage, type Storage } from 'kontiki/storage';
import { Registry } from 'prom-client';
import { expect, it, onTestFinished } from 'vitest';
import { type Add, type Counted, optionsOf } from './programs/counter.ts';
import { judge, networks, restore, storagesIn, tell } from './programs/lab-and-recovery.ts';
import {
  askAgain,
  handOver,
  letIn,
  listen,
  type Node,
  readEverywhere,
  save,
  write,
  writeAndForget,
} from './programs/operations.ts';
import { ownDoors } from './programs/own-doors.ts';
import { OwnStorage } from './programs/own-storage.ts';
import { OwnTransport } from './programs/own-transport.ts';
import { advise, formatMetrics, formatStatus, watch } from './programs/reports.ts';

// The programs are as users of 0.1.0-1 wrote them: `npm run check` compiles them, and here they run
// (docs/promises.md). They are not adapted to later versions.

it('a program of 0.1.0-1 runs, on storages, doors and a transport of its own', async () => {
  const network = new Map<string, OwnTransport>();
  const events = new Set<string>();
  const channels = new Set<string>();
  onTestFinished(listen((channel) => channels.add(channel)));
  const open = async (id: string, others: Parameters<typeof optionsOf>[1]): Promise<Node> => {
    const transport = new OwnTransport(network, `at-${id}`);
    const observed = new Set<string>();
    const observer = ({ kind }: { readonly kind: string }): void => void observed.add(kind);
    const node = await RaftNode.open<Add, Counted, string, number | null>(
      optionsOf({ id, storage: storageOf(id), transport, observer }, others),
    );
    onTestFinished(() => node.close());
    watch(node, (name, text) => events.add(`${name}: ${text}`));
    return node;
  };
  const storageOf = (id: string): Storage =>
    id === 'n3' ? fileStorage({ directory: '/data', codec: 'gzip', doors: ownDoors() }) : new OwnStorage();
  const founders = ['n1', 'n2', 'n3'];
  const nodes = await Promise.all(founders.map((id) => open(id, { members: founders })));
  const leading = async (): Promise<Node> => {
    const { id } = await (nodes[0] as Node).waitForLeader();
    return nodes.find((node) => node.id === id) as Node;
  };

  const leader = await leading();
  expect(await write(leader, { name: 'a', by: 2 })).toBe(2);
  for (const node of nodes) expect(await readEverywhere(node, 'a')).toContain(2);
  const forgotten = await writeAndForget(leader, { name: 'b', by: 5 });
  expect(await askAgain(leader, forgotten, { name: 'b', by: 5 })).toEqual({ value: 5, changes: 1 });

  const newcomer = await open('n4', { seeds: ['n1', 'n2'] });
  const steps: string[] = [];
  const { voters } = await letIn(leader, 'n4', steps);
  expect(voters.map(({ id, metadata }) => `${id} ${metadata?.zone}`)).toContain('n4 b');
  expect(await newcomer.read('b')).toBe(5);

  const { meta, backup } = await save(leader);
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-promises-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, 'backup'), backup);
  expect(await restore(join(folder, 'backup'), join(folder, 'out'))).toContain(` ${meta?.index}`);
  expect(await restore(join(folder, 'backup'), join(folder, 'out'))).toBe('target-exists');

  const [follower] = nodes.filter((node) => node !== leader);
  const refused = await follower?.propose({ name: 'a', by: 1 }).catch(advise);
  expect(refused).toEqual({ isSafe: true, next: `at-${leader.id}` });
  expect(await handOver(leader, follower?.id ?? '')).toBe(`${follower?.id} at-${follower?.id}`);
  expect(formatStatus(leader.status())).toContain('running follower');
  expect(formatMetrics(leader.metrics())).toContain('gauge yes=1');

  const registry = new Registry();
  const told = tell(nodes, registry);
  expect(await registry.metrics()).toContain('raft_term{replica="n1",group="counters"}');
  told.stop();
  await leader.close();
  expect([...events].filter((event) => event.includes('undefined'))).toEqual([]);
  for (const name of ['leader-changed', 'membership-ended', 'snapshot-taken', 'newcomer', 'stopped']) {
    expect(
      [...events].some((event) => event.startsWith(name)),
      name,
    ).toBe(true);
  }
  expect(channels.size).toBe(8);
});

it('its scenarios, storages and transports are taken', async () => {
  expect(await judge('{duration: 1s, workload: {clients: 1}}')).toBe('passed');
  expect(await judge('duration: never')).toContain('1 duration "never"');
  expect(storagesIn('/data')).toHaveLength(3);
  expect(networks().tcp.address).toBe('localhost:0');
});
