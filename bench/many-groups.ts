// Measures how the CPU time of a host grows with its number of groups. Three hosts run in this process, in
// virtual time and with storage and network in memory, so the figures include no system calls.
import { RaftHost, type RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { nodeRandom } from '../src/platform/system/node-random.ts';
import { row } from './support/table.ts';
import { VirtualClock } from './support/virtual-clock.ts';

type Node = RaftNode<number, number, null, number>;

const MEMBERS = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
/** The number of groups that are opened, or given a session, at a time. */
const BATCH = 100;
const WINDOW_MS = 5000;
/** The time before each measurement, in which groups become quiescent and their last timers run out. */
const SETTLE_MS = 50_000;
const LOOKUPS = 100;

/** Runs the part of the `groups` benchmark that opens, idles and closes `count` groups. */
export async function benchManyGroups(count: number): Promise<void> {
  console.log(`\nCPU time of one of three hosts with ${count.toLocaleString('en')} groups, in virtual time`);
  const clock = new VirtualClock();
  const network = memoryNetwork();
  const platform = { clock, random: nodeRandom() };
  const hosts = await Promise.all(
    MEMBERS.map(({ id }) =>
      RaftHost.open({ id, storage: memoryStorage(), transport: network.transport(id), platform }),
    ),
  );
  const inBatches = async <T>(each: (group: number) => Promise<T>): Promise<T[]> => {
    const results: T[] = [];
    for (let from = 0; from < count; from += BATCH) {
      const batch = Array.from({ length: Math.min(BATCH, count - from) }, (_, at) => each(from + at));
      results.push(...(await clock.settle(Promise.all(batch))));
    }
    return results;
  };
  const perGroup = (ms: number): string => `${(ms / count).toFixed(2)} ms per group`;
  // Take the median of three windows, because a major GC of this large heap can dominate one of them.
  const shareOfCore = async (run: () => Promise<void>): Promise<string> => {
    await clock.advance(SETTLE_MS);
    const windows = [await cpuMsPerHost(run), await cpuMsPerHost(run), await cpuMsPerHost(run)];
    const [, medianMs = 0] = windows.sort((a, b) => a - b);
    return `${((100 * medianMs) / WINDOW_MS).toFixed(1)}% of a core`;
  };

  let leaders: Node[] = [];
  const openMs = await cpuMsPerHost(async () => {
    leaders = await inBatches((group) => openGroup(hosts, group));
  });
  row('open and bootstrap', perGroup(openMs));
  const lookupMs = await cpuMsPerHost(async () => {
    for (const host of hosts) for (let at = 0; at < LOOKUPS; at += 1) host.nodes.get(`g${at % count}`);
  });
  row('host.nodes.get', `${((1000 * lookupMs) / LOOKUPS).toFixed(1)} µs`);
  row('idle', await shareOfCore(() => clock.advance(WINDOW_MS)));
  let woken = 0;
  const wakeInTurn = async (): Promise<void> => {
    for (let at = 0; at < WINDOW_MS / 100; at += 1)
      await Promise.all([leaders[woken++ % count]?.propose(1), clock.advance(100)]);
  };
  row('10 groups woken per s', await shareOfCore(wakeInTurn));
  await inBatches(async (group) => leaders[group]?.session());
  row('idle, with sessions', await shareOfCore(() => clock.advance(WINDOW_MS)));
  const closeMs = await cpuMsPerHost(() => clock.settle(Promise.all(hosts.map((host) => host.close()))));
  row('close', perGroup(closeMs));
}

/** Opens a group on all hosts, and returns its leader. The hosts take turns to lead. */
async function openGroup(hosts: readonly RaftHost[], group: number): Promise<Node> {
  const first = group % MEMBERS.length;
  const members = [...MEMBERS.slice(first), ...MEMBERS.slice(0, first)];
  const stateMachine = { apply: (amount: number) => amount, query: (_query: null) => 0 };
  const nodes: Node[] = await Promise.all(
    hosts.map((host) => host.open(`g${group}`, { stateMachine, bootstrap: { members } })),
  );
  const leaders = await Promise.all(nodes.map((node) => node.waitForLeader()));
  const leader = nodes.find(({ id }) => id === leaders[0]?.id);
  if (leader === undefined) throw new Error(`group g${group} has no leader`);
  return leader;
}

async function cpuMsPerHost(run: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 / MEMBERS.length;
}
