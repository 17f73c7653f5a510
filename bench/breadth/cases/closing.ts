// Three members of one cluster close at the same time, as at the end of the guides' programs.
import { RaftNode } from 'kontiki';
import { start } from 'kontiki/service';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork, tcpTransport } from 'kontiki/transport';
import { machine } from '../application.ts';
import { freeAddresses, START } from '../interfaces.ts';
import { type Case, compareSlow, type Work } from '../measure.ts';

interface Member {
  readonly id: string;
  readonly address: string;
}

/** Opens one member of a cluster, and resolves once it has taken a write. */
type Open = (self: Member, members: readonly Member[]) => Promise<{ close(): Promise<unknown> }>;

const network = memoryNetwork();

const WAYS: readonly { via: string; input: string; open: Open }[] = [
  { via: 'node', input: 'in memory', open: openNode((address) => network.transport(address)) },
  {
    via: 'node',
    input: 'over TCP',
    open: openNode((listen) => tcpTransport({ listen, reconnect: { toMs: 100 } })),
  },
  { via: START, input: 'over TCP', open: openService },
];

export async function* timeCase(): Case {
  for (const { via, input, open } of WAYS)
    yield* compareSlow(
      {
        operation: 'Three members close together',
        via,
        input,
        baseline: 'three lone members',
        isElapsed: true,
      },
      await closing(open, (_, all) => all),
      await closing(open, (self) => [self]),
    );
}

async function closing(open: Open, clusterOf: (self: Member, all: Member[]) => Member[]): Promise<Work> {
  const members = (await freeAddresses(3)).map((address, at) => ({ id: `n${at}`, address }));
  let opened: Awaited<ReturnType<Open>>[] = [];
  return {
    isOnce: true,
    async prepare() {
      opened = await Promise.all(members.map((self) => open(self, clusterOf(self, members))));
    },
    run: () => Promise.all(opened.map((member) => member.close())),
  };
}

function openNode(transportAt: (address: string) => ReturnType<typeof network.transport>): Open {
  return async ({ id, address }, members) => {
    const node = await RaftNode.open({
      id,
      bootstrap: { members },
      storage: memoryStorage(),
      transport: transportAt(address),
      stateMachine: machine.create(),
      forwardProposals: true,
    });
    await machine.bind(node).save({ id: 0, version: 0, body: '' }, { timeoutMs: 60_000 });
    return node;
  };
}

async function openService(self: Member, members: readonly Member[]): ReturnType<Open> {
  const endpoints = members.map(({ id, address }) => `${id}=${address}`);
  const service = await start({ id: self.id, endpoints, directory: `member-${self.address.split(':')[1]}` });
  await service.kv.put('k', 1);
  return service;
}
