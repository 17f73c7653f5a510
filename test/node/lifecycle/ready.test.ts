import { expect, it, vi } from 'vitest';
import { Closed, ReadFailed } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { eventually } from '../../support/waiting.ts';
import { type Node, Nodes } from '../nodes.ts';

const nodes = Nodes.perTest();

const three = ['n1', 'n2', 'n3'];
const members = three.map((id) => ({ id, address: id }));

it('a replica without a majority is not ready, and reports what it is waiting for', async () => {
  const alone = await nodes.open({ id: 'n1', bootstrap: { members } });
  expect(alone.status().notReady).toMatch(/^no leader is known/);
  const waiting = alone.ready({ timeoutMs: 100 });
  await expect(waiting).rejects.toBeInstanceOf(ReadFailed);
  await expect(waiting).rejects.toThrow(
    /^this replica is not ready: not finished within 100 ms; no leader is known/,
  );
  const stopped = alone.ready({ timeoutMs: 60_000 });
  await alone.close();
  await expect(stopped).rejects.toBeInstanceOf(Closed);
  expect(alone.status().notReady).toBe('the replica has stopped');
});

it('a replica is no longer ready once it has lost its leader', async () => {
  const { leader, followers } = await nodes.bootstrap(three);
  const [first, second] = followers as [Node, Node];
  await Promise.all([leader, first, second].map((node) => node.ready()));
  await Promise.all([leader.close(), first.close()]);
  await eventually(() => second.status().notReady ?? undefined);
});

it('wiping each disk in turn loses no data if each step waits for ready()', async () => {
  const { nodes: initialNodes } = await nodes.bootstrap(three);
  const running = new Map(initialNodes.map((node) => [node.id, node]));
  let acknowledged = 0;
  const write = async (): Promise<void> => {
    const leader = await electedAmong([...running.values()]);
    await leader.propose(1);
    acknowledged += 1;
  };
  for (const id of three) {
    await write();
    await running.get(id)?.close();
    const back = await nodes.open({ id, bootstrap: { members }, storage: memoryStorage() });
    running.set(id, back);
    await back.ready({ timeoutMs: 60_000 });
    expect(back.status().configuration.voters.map(({ incarnation }) => incarnation)).toContain(
      back.status().incarnation,
    );
  }
  for (const node of running.values()) expect(await node.read('total')).toBe(acknowledged);
});

it('a restarted follower is ready as soon as it knows its leader, without waiting for further heartbeats', () =>
  VirtualCluster.play(async (cluster) => {
    const { followers } = await cluster.bootstrap(three);
    await cluster.stop(followers[0].id);
    const back = await cluster.start(followers[0].id);
    const ready = back.ready().then(() => 'ready');
    await back.waitForLeader();
    expect(await Promise.race([ready, cluster.sleep(30)])).toBe('ready');
  }));

it('a wait that is aborted just after its read has succeeded stops polling', () =>
  VirtualCluster.play(async (cluster) => {
    const { followers } = await cluster.bootstrap(three);
    const { id } = followers[0];
    await cluster.stop(id);
    cluster.storages.delete(id);
    // A wiped replica can read before it has replaced its previous incarnation, and so before it is ready.
    const wiped = await cluster.start(id);
    const abort = new AbortController();
    const timers = vi.spyOn(cluster.clock, 'setTimer');
    void wiped.read('total').then(() => {
      abort.abort();
      timers.mockClear();
    });
    await expect(wiped.ready({ signal: abort.signal })).rejects.toThrow('not yet replaced');
    await cluster.sleep(200);
    expect(timers.mock.calls.filter(([delayMs]) => delayMs === 50)).toEqual([]);
  }));
