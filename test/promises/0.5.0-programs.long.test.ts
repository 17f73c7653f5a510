import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftCore } from 'kontiki/raft';
import { expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import * as tickets from './programs/0.5.0/tickets.ts';

// `npm run check` compiles the programs for 0.5.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

const { commit, drain, startCores } = await import(`${import.meta.dirname}/../fixtures/0.4.0/cores.mjs`);

it('transactions that share a commit see each other, and a second member waits for the directory', async () => {
  const [directory, migrations] = [temporaryFolder(), temporaryFolder()];
  writeFileSync(join(migrations, '1_tickets.sql'), 'CREATE TABLE tickets (seat INTEGER PRIMARY KEY)');
  const first = closedLater(await tickets.startOffice(directory, migrations, driver));
  const second = tickets.startOffice(directory, migrations, driver);
  expect(await Promise.all([first, first, first].map(tickets.sellNext))).toEqual([1, 2, 3]);
  await first.close();
  expect(await tickets.sellNext(closedLater(await second))).toBe(4);
});

it('a Level state machine creates its own database', async () => {
  const node = closedLater(await tickets.openSeatMap(temporaryFolder()));
  await node.ready();
  await node.propose('12a');
  expect([await node.read('12a'), await node.read('12b')]).toEqual([1, undefined]);
});

it('a core hands over to a follower, and is replaced at once when it is reported as lost', () => {
  const replicas = startCores([RaftCore, RaftCore, RaftCore]);
  commit(replicas, 1);
  let now = replicas[0].received.at(-1).now + 10;
  const run = (running: typeof replicas, ms: number): string[] => {
    for (const end = now + ms; now < end; now += 10) {
      for (const replica of running) {
        replica.core.tick(now);
        drain(replica, now, running);
      }
    }
    return running.map(({ core }: { core: RaftCore }) => core.status().leader);
  };
  expect(tickets.handOver(replicas[1].core, now)).toBe('not-leader');
  const successor = tickets.handOver(replicas[0].core, now);
  expect(run(replicas, 2000)).toEqual([successor, successor, successor]);

  const others = replicas.filter(({ id }: { id: string }) => id !== successor);
  for (const { core } of others) core.peerLost(now, successor);
  expect(others.map(({ id }: { id: string }) => id)).toContain(run(others, 200)[0]);
});

it('an application that calls fetch passes a scenario', async () => {
  expect(await tickets.printsEveryTicket()).toMatchObject({ runs: 1, faults: 1 });
});
