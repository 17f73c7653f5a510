import type {
  Cell,
  CellDeclaration,
  DefinedCall,
  ReadonlyTable,
  StateMachine,
  StreamDeclaration,
  Table,
  TableDeclaration,
  Tables,
} from 'kontiki';
import { connect } from 'kontiki/client';
import {
  type FaultStep,
  type ScriptedClient,
  type ScriptedCluster,
  type ScriptedNode,
  ScriptFailed,
  type SimulateOptions,
  simulate,
} from 'kontiki/lab';
import { start } from 'kontiki/service';
import { events, type Ticket, tables, theatre } from './theatre.ts';

// The types that 0.7.0 added, as a user produces and reads them. This file is only compiled.

type Indexes = { byGuest: [string, number] };

export const tickets: TableDeclaration<Ticket, number, Indexes> = tables.tickets;
export const issued: CellDeclaration<number> = tables.issued;
export const released: StreamDeclaration<Ticket> = events.released;

export const partsOf = (db: Tables<typeof tables>): [Table<Ticket, number, Indexes>, Cell<number>] => [
  db.tickets,
  db.issued,
];

export const lastOf = (rows: ReadonlyTable<Ticket, number, Indexes>): Ticket[] =>
  rows.list({ from: 1, to: 100, reverse: true, limit: 1 });

export function sellThroughClient(members: string, signal: AbortSignal): Promise<number> {
  const office = theatre.bind(connect<DefinedCall>(members));
  // @ts-expect-error The schema gives the input its type.
  void office.sell({ seat: 'a1' });
  return office.sell({ seat: 1 }, { idempotencyKey: 'order 1', timeoutMs: 1000, signal });
}

export async function readThroughService(): Promise<Ticket[]> {
  const service = await start({ module: { machine: theatre } });
  return theatre.bind(service.machine()).ticketsOf('Ada');
}

type Counter = StateMachine<number, number, null, number>;

const steps: FaultStep[] = [
  { partition: 'leader', at: '1s', for: '2s' },
  { crash: 'it', when: 'snapshot-received' },
  { membership: { add: ['n4'] } },
  { upgrade: { on: 'n1', do: 'deploy', version: 2 } },
];

async function script(cluster: ScriptedCluster<Counter>): Promise<void> {
  const client: ScriptedClient<Counter> = cluster.client();
  const node: ScriptedNode<Counter> = cluster.node('n1');
  for (const step of steps) cluster.inject(step);
  if (node.status()?.role === 'leader') await node.propose(await client.read(null));
}

export const failingSeed = (options: SimulateOptions<Counter>): Promise<number | null> =>
  simulate({ ...options, faults: ['crash'], html: 'report.html' }, script).then(
    () => null,
    (error) => (error instanceof ScriptFailed ? error.seed : null),
  );
