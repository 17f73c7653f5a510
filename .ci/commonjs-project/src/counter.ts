import { CommandRefused, RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';

export class Counter {
  total = 0;

  apply(amount: number): number {
    if (this.total + amount < 0) throw new CommandRefused('the counter cannot go below zero');
    this.total += amount;
    return this.total;
  }

  query(): number {
    return this.total;
  }
}

/** Opens a cluster of one replica, which stores its log in `directory` and serves clients over TCP. */
export async function openCounter(directory: string, address: string, backend: 'files' | 'level' = 'files') {
  const node = await RaftNode.open({
    id: 'n1',
    bootstrap: { members: [{ id: 'n1', address }] },
    storage: fileStorage({ directory, backend }),
    transport: tcpTransport({ listen: address }),
    stateMachine: new Counter(),
    serveClients: true,
  });
  await node.ready();
  return node;
}
