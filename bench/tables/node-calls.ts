// The steps of the ladder below `start()`. The benchmark copies this file into a project in which `kontiki` is the build under test.
import { ProposalDropped, RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { callsOf, defineBookings } from './kontiki-calls.ts';
import type { Calls } from './workload.ts';

export interface NodeStep {
  /** The mode of the definition. Without one, the state machine is a counter. */
  readonly replicate?: 'commands' | 'writes';
  readonly rows: number;
  /** Whether all members have callers, and not only the leader. */
  readonly forwards?: boolean;
  readonly hasSessions?: boolean;
  readonly takesSnapshots?: boolean;
}

interface Member {
  readonly id: string;
  readonly directory: string;
  readonly listen: string;
  readonly endpoints: readonly string[];
}

const WHILE_STARTING = { timeoutMs: 60_000 };
const COMMAND = Buffer.alloc(256, 7);

export async function openCalls(options: NodeStep & Member): Promise<Partial<Calls>> {
  const { id, directory, listen, endpoints, replicate } = options;
  const members = endpoints.map((one) => one.split('=') as [string, string]);
  let count = 0;
  const counter = { apply: () => (count += 1), query: () => count };
  const node = await RaftNode.open<unknown, unknown, never, unknown>({
    id,
    storage: fileStorage({ directory }),
    transport: tcpTransport({ listen }),
    bootstrap: { members: members.map(([id, address]) => ({ id, address })) },
    forwardProposals: true,
    stateMachine: replicate === undefined ? counter : defineBookings(replicate).create(),
    ...(replicate !== undefined && !options.takesSnapshots && { snapshots: { due: () => false } }),
  });
  await node.ready(WHILE_STARTING);
  // The leader can change while the processes of all other clusters are starting.
  const openSession = (): ReturnType<typeof node.session> =>
    node
      .session(WHILE_STARTING)
      .catch((error) => (error instanceof ProposalDropped ? openSession() : Promise.reject(error)));
  const target = options.hasSessions ? await openSession() : node;
  if (replicate !== undefined)
    return callsOf({
      propose: (call, limits) => target.propose(call, limits),
      read: (query, limits) => node.read(query as never, limits),
      subscribe: (stream, limits) => node.subscribe(stream, limits),
    });
  return {
    book: () => target.propose(COMMAND),
    callersOf: (perServer) =>
      options.forwards ? perServer : node.status().role === 'leader' ? members.length * perServer : 0,
  };
}
