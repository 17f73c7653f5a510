// Runs the guide's recipe for a large table, as it is printed.
import { readFileSync } from 'node:fs';
import { hooks } from 'kontiki';
import { simulate } from 'kontiki/lab';
import { transformSync } from 'rolldown/utils';
import { expect, it } from 'vitest';
import * as zod from 'zod';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import * as kontiki from '../../../src/index.ts';
import { blocksOf } from '../../support/doc-programs.ts';
import { deploy, withCluster } from '../cluster.ts';
import { eventsOf, expectAgreement, failure } from './shop.ts';
import { restartWithHeaps } from './small-heaps.ts';

const guide = ['state-machine.md', 'upgrades.md']
  .map((page) => readFileSync(new URL(`../../../docs/guide/${page}`, import.meta.url), 'utf8'))
  .join('');

/** The pages are made smaller, so that few rows take many steps. */
function theatreIn(file: string, edit = (code: string) => code) {
  const { code } = blocksOf(guide).find(({ name }) => name === file);
  const body = transformSync(file, edit(code).replace('limit: 200', 'limit: 10')).code.replace(
    /^import .*|^export /gm,
    '',
  );
  const names = { ...kontiki, z: zod.z };
  return new Function(...Object.keys(names), `${body}; return theatre;`)(...Object.values(names));
}

const [previous, theatre] = [theatreIn('theatre.ts'), theatreIn('theatre-backfill.ts')];
const tablesOf = (cluster) => definedHooksOf(cluster.machines.get(cluster.leader.id)[hooks]).database.tables;
const convertedIn = (db) => db.tickets.list().filter(({ state }) => state === 'sold').length;

const sell = (target, count, guest = 'Ada') =>
  Promise.all(
    Array.from({ length: count }, (_, at) => previous.bind(target).sell({ seat: `s${at}`, guest })),
  );

it('the timer converts every row through crashes and power cuts', async () => {
  const ROWS = 200;
  // This query shows how far the timer has come.
  const stateMachine = theatreIn('theatre-backfill.ts', (code) =>
    code.replace(
      'queries: {',
      'queries: { converted: (db) => db.tickets.list().filter(({ state }) => state).length,',
    ),
  );
  await simulate({ previous, stateMachine, runs: 3 }, async (cluster) => {
    const client = cluster.client();
    await sell(client, ROWS);
    await cluster.inject({ upgrade: { on: 'all', do: 'deploy', version: 2 } });
    await cluster.sleep(5000);
    await cluster.inject({ upgrade: { on: 'all', do: 'activate', version: 2 } });
    const converted = () => stateMachine.bind(client).converted();
    for (let count = 0, round = 0; count < ROWS; round += 1) {
      const before = count;
      while (count === before) count = await converted();
      // Both kinds of crash must interrupt the backfill in every run.
      if (round < 2) expect(count).toBeLessThan(ROWS);
      await cluster.inject({ crash: { on: round % 2 === 0 ? 'leader' : 'all', power: true }, for: '500ms' });
    }
  });
});

it('the timer waits for the last member of a rolling deploy, and continues through the next one', () =>
  withCluster(previous, async (cluster) => {
    const ROWS = 1000;
    await sell(cluster.leader, ROWS);
    await deploy(cluster, theatre, ['n1', 'n2']);
    await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject({ reason: 'unsupported-version' });
    // Old code leads once more, and writes a row that sorts before all others.
    if (cluster.leader.id !== 'n3') await cluster.leader.transferLeadership('n3');
    await previous.bind(cluster.node('n3')).sell({ seat: 'a', guest: 'Zoë' });
    await deploy(cluster, theatre, ['n3']);
    await cluster.leader.activateVersion(2);
    await cluster.until(() => convertedIn(tablesOf(cluster)) > 0);
    await cluster.start(cluster.leader.id, { stateMachine: theatre.create() });
    await cluster.elected();
    expect(convertedIn(tablesOf(cluster))).toBeLessThan(ROWS);
    await theatre.bind(cluster.leader).sell({ seat: 'b', guest: 'Zoë' });
    await deploy(cluster, theatre);
    await cluster.until(() => tablesOf(cluster).backfill.get() === null);
    expect(convertedIn(tablesOf(cluster))).toBe(ROWS + 2);
    await expectAgreement(cluster);
  }));

it('a severe shortage of memory pauses the timer, which finishes once the members have room', () =>
  withCluster(previous, async (cluster) => {
    const ROWS = 120;
    const wide = theatreIn('theatre-backfill.ts', (code) =>
      code.replace('({ ...ticket, state:', "({ ...ticket, notes: 'x'.repeat(100_000), state:"),
    );
    await sell(cluster.leader, ROWS, 'x'.repeat(20_000));
    await restartWithHeaps(cluster, wide);
    const failures = eventsOf(cluster, 'handler-failed');
    await cluster.leader.activateVersion(2);
    await cluster.sleep(20_000);
    expect(failures[0]).toMatchObject({ handler: 'convert', error: failure('short-of-memory') });
    expect(convertedIn(tablesOf(cluster))).toBeLessThan(ROWS);
    expect(tablesOf(cluster).backfill.get()).not.toBeNull();

    await restartWithHeaps(cluster, wide, 4000);
    eventsOf(cluster, 'handler-failed');
    await cluster.until(() => tablesOf(cluster).backfill.get() === null);
    expect(convertedIn(tablesOf(cluster))).toBe(ROWS);
    await expectAgreement(cluster);
  }));
