import { CommandFailed } from 'kontiki';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import { clubWithFee, deployed, open } from './programs/0.8.0/club.ts';
import * as tests from './programs/0.8.0/club-tests.ts';

// `npm run check` compiles the programs for 0.8.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

const application = (name: string, email = `${name}@example.com`) => ({ name, email });

it('a definition changes over to writes, and an edited handler then keeps the earlier rows', async () => {
  const directory = temporaryFolder();
  const first = closedLater(await open(deployed, directory));
  await first.ready();
  await deployed.bind(first).join(application('Ada'));
  await first.close();

  const second = closedLater(await open(clubWithFee(10), directory));
  await second.ready();
  expect(second.status().definition).toMatchObject({ replicate: 'commands', awaitsActivation: true });
  await second.activateVersion(2);
  await expect.poll(() => second.status().definition?.handlersMayChange).toBe(true);
  await clubWithFee(10).bind(second).join(application('Kim'));
  await second.close();

  const third = closedLater(await open(clubWithFee(25), directory));
  await third.ready();
  const office = clubWithFee(25).bind(third);
  await office.join(application('Zoë'));
  expect(await office.fees()).toEqual([10, 10, 25]);
});

it('a definition with writes refuses duplicates, survives a handler that throws, and has pages', async () => {
  const club = clubWithFee(10);
  const node = closedLater(await open(club, temporaryFolder()));
  const failed: string[] = [];
  node.on('handler-failed', ({ handler }) => void failed.push(handler));
  await node.ready();
  const office = club.bind(node);
  for (const name of ['Ada', 'Kim', 'Zoë']) await office.join(application(name));
  await expect(office.join(application('Max', 'nowhere'))).rejects.toMatchObject({
    details: { reason: 'invalid-input', field: 'input.email' },
  });
  await expect(office.join(application('Max', 'Ada@example.com'))).rejects.toMatchObject({
    details: { reason: 'duplicate-key', table: 'members', index: 'byEmail' },
  });
  await expect(office.dissolve()).rejects.toMatchObject({
    constructor: CommandFailed,
    reason: 'handler-failed',
  });
  expect(failed).toEqual(['dissolve']);

  const { names, cursor } = await office.names(null);
  expect([names, await office.names(cursor)]).toEqual([['Ada', 'Kim'], { names: ['Zoë'], cursor: null }]);
  expect(await office.count('K')).toBe(2);
});

it('a script that loses an answer passes only with an idempotency key', async () => {
  expect(await tests.retriesJoin({ idempotencyKey: 'form 17' })).toMatchObject({ clusters: 1, faults: 1 });
  await expect(tests.retriesJoin({})).rejects.toMatchObject({
    code: 'KONTIKI_SCRIPT_FAILED',
    cause: { actual: [10], expected: [] },
  });
});

it('a script skips a month to the date of a timer', async () => {
  expect(await tests.leavesOnDate()).toMatchObject({ clusters: 1, faults: 1 });
});

it('underFaults takes an input from the tables', async () => {
  expect(await tests.keepsEmailsUnique()).toMatchObject({ seed: 1, clusters: 1 });
});
