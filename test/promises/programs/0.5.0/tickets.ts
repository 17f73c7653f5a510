import { RaftNode } from 'kontiki';
import { parseScenario, type ServiceUnderFaultsReport, serviceUnderFaults } from 'kontiki/lab';
import { levelStateMachine } from 'kontiki/level';
import type { RaftCore } from 'kontiki/raft';
import { type Service, start } from 'kontiki/service';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';

// A ticket office and its test, as a user of 0.5.0 writes them.

export const startOffice = (directory: string, migrations: string, driver: string): Promise<Service> =>
  start({
    directory,
    allowStandalone: true,
    thread: 'main',
    waitForDirectoryMs: 30_000,
    sql: { driver, migrations, client: { sharedCommits: true } },
  });

export async function sellNext({ sql }: Service): Promise<number> {
  const transaction = await sql.transaction();
  const { rows } = await transaction.execute('SELECT count(*) + 1 AS next FROM tickets');
  const seat = Number(rows[0]?.next);
  await transaction.execute('INSERT INTO tickets VALUES (?)', [seat]);
  await transaction.commit();
  return seat;
}

export const openSeatMap = (directory: string): Promise<RaftNode<string, void, string, number | undefined>> =>
  RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine: levelStateMachine<string, number, string, void, string, number | undefined>({
      directory,
      valueEncoding: 'json',
      apply: async (seats, seat) => void (await seats.put(seat, 1)),
      query: (seats, seat) => seats.get(seat),
    }),
  });

/** Hands the leadership to the follower that has the most entries. Returns that follower, or why it is refused. */
export function handOver(core: RaftCore, now: number): string {
  const [best] = core
    .progress()
    .filter(({ id, isInContact }) => isInContact && id !== core.status().leader)
    .sort((a, b) => b.matchIndex - a.matchIndex);
  const result = core.transferLeadership(now, best?.id);
  return result.accepted ? result.to : result.reason;
}

export const printsEveryTicket = (): Promise<ServiceUnderFaultsReport> =>
  serviceUnderFaults({
    seed: 1,
    html: false,
    scenario: parseScenario('duration: 2s\ntimeline: [{at: 1s, for: 100ms, crash: one follower}]'),
    world: () => new Set<string>(),
    fetch(request, printed) {
      printed.add(request.url);
      return new Response('printed');
    },
    app({ jobs }) {
      jobs.schedule('print', '@every 1s', () => fetch('https://printer.example/tickets'));
    },
    check: (_, printed) => printed.size === 1,
  });
