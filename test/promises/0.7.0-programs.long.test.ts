import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater } from './0.3.0-workloads.ts';
import { deployed, open, theatre } from './programs/0.7.0/theatre.ts';
import * as tests from './programs/0.7.0/theatre-tests.ts';

// `npm run check` compiles the programs for 0.7.0, and this test runs them (docs/reference/compatibility.md). It also
// passes in a checkout of that release.

it('a definition validates its inputs, and gains a command when its next version is activated', async () => {
  const directory = temporaryFolder();
  const first = closedLater(await open(deployed, directory));
  await first.ready();
  expect(await deployed.bind(first).sell({ seat: 7 })).toBe(1);
  await first.close();

  const second = closedLater(await open(theatre, directory));
  await second.ready();
  const office = theatre.bind(second);
  await expect(office.sell({ seat: 0 })).rejects.toMatchObject({
    details: { reason: 'invalid-input', field: 'input.seat' },
  });
  await expect(office.hold({ seat: 8 })).rejects.toMatchObject({ details: { reason: 'unknown-command' } });
  await second.activateVersion(2);
  expect(await office.ticketsOf('anonymous')).toEqual([{ seat: 7, guest: 'anonymous', state: 'sold' }]);
  expect(await office.hold({ seat: 8 })).toBe(2);
});

it('a script that retries a sale passes only with an idempotency key', async () => {
  expect(await tests.retriesSale({ idempotencyKey: 'order 17' })).toMatchObject({
    seed: 1,
    clusters: 1,
    faults: 2,
  });
  await expect(tests.retriesSale({})).rejects.toMatchObject({
    code: 'KONTIKI_SCRIPT_FAILED',
    seed: 1,
    cause: { name: 'CommandRefused', details: { seat: 1 } },
  });
});

it('a script gets the event of a timer that was set before a power cut', async () => {
  expect(await tests.releasesHold()).toMatchObject({ clusters: 1, faults: 1 });
});

it('underFaults tests a definition against the deployed one', async () => {
  expect(await tests.upgrades()).toMatchObject({ seed: 1, clusters: 1 });
});

// Release 0.7.0 printed these strings, and replayed them with these states and this number of faults.
it('the replay string of a sequence gives the same commands', async () => {
  const states = new Set<string>();
  const isAllowed = (seats: number[]): boolean => {
    states.add(seats.join());
    return seats.join() !== '37,229';
  };
  const failing = tests.replays('alone:1:0:1:0:1:1:1:1:1:1:1:1:1:1:2:2:2', isAllowed);
  await expect(failing).rejects.toMatchObject({ kind: 'invariant' });
  // The hold on seat 1 expires. Later states come from shrinking, which depends on the time that is left.
  expect([...states].slice(0, 3)).toEqual(['1', '1,37', '37,229']);
});

it('the replay string of a cluster gives the same failure, and as many faults', async () => {
  const failing = tests.replays('cluster:1', (seats) => seats.length <= 2);
  await expect(failing).rejects.toMatchObject({ kind: 'invariant' });
  expect(await tests.replays('cluster:1', () => true)).toMatchObject({ clusters: 1, faults: 3 });
});
