import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { ClientSecret } from '../../src/client/client-secret.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { certificateConditions } from '../../src/service/monitoring/conditions.ts';
import { credentialFor } from '../../src/transport/tcp/tls/secret.ts';
import { ServedCluster } from '../client/served-cluster.ts';
import { endpointsOf, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { clientOf, credential } from './support.ts';

const DAY_MS = 86_400_000;

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Returns a credential of 90 days. */
const expiringAt = (name, expiresAt) =>
  credentialFor(SECRET, {
    name,
    grants: ['call:*', 'write:*'],
    issuedAt: expiresAt - 90 * DAY_MS,
    expiresAt,
  });

/** Returns a real clock whose date can be moved, and whose timers of a minute fire only in `passMinute`. */
function movableClock() {
  const real = nodeClock();
  const clock = {
    aheadMs: 0,
    minutes: new Set(),
    now: () => real.now(),
    wall: () => real.wall() + clock.aheadMs,
    endOfTurn: (callback) => real.endOfTurn(callback),
    setTimer(delayMs, callback) {
      if (delayMs !== 60_000) return real.setTimer(delayMs, callback);
      const handle = { callback };
      clock.minutes.add(handle);
      return handle;
    },
    clearTimer: (handle) => clock.minutes.delete(handle) || real.clearTimer(handle),
    passMinute() {
      for (const handle of [...clock.minutes]) if (clock.minutes.delete(handle)) handle.callback();
    },
  };
  return clock;
}

function processWarnings() {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  return () => emitWarning.mock.calls.map(([message]) => message);
}

async function member(transport = {}) {
  const served = new ServedCluster();
  await served.openAlone('a', { secret: SECRET, ...transport });
  return { members: served.members, [Symbol.asyncDispose]: () => served.close() };
}

it('a connected client warns in the last tenth of its credential, and leaves no timer', async () => {
  await using cluster = await member();
  const [warnings, clock] = [processWarnings(), movableClock()];
  const client = clientOf(
    cluster.members,
    await credential('shop', ['call:*'], { validForMs: 90 * DAY_MS }),
    {
      platform: { clock },
    },
  );
  await client.propose(1);
  clock.aheadMs = 80 * DAY_MS;
  clock.passMinute();
  expect(warnings()).toEqual([]);
  clock.aheadMs = 82 * DAY_MS;
  clock.passMinute();
  clock.passMinute();
  expect(warnings()).toEqual([
    expect.stringMatching(/credential \(shop\) expires at .*: renew it before then/),
  ]);
  await client.close();
  expect(clock.minutes.size).toBe(0);
});

it('a client goes on with the renewed credential of its function, and keeps it if the next is damaged', async () => {
  const [warnings, clock] = [processWarnings(), movableClock()];
  await using cluster = await member({ platform: { clock } });
  let current = await expiringAt('mailer', Date.now() + 30 * DAY_MS);
  const [renewing, fixed] = [clientOf(cluster.members, () => current), clientOf(cluster.members, current)];
  await Promise.all([renewing.propose(1), fixed.propose(1)]);

  current = await expiringAt('mailer', Date.now() + 90 * DAY_MS);
  clock.aheadMs = 31 * DAY_MS;
  await expect
    .poll(() => fixed.read('total').catch(String), { timeout: 30_000 })
    .toContain('of mailer expired at');
  expect(await renewing.propose(1)).toBe(3);
  expect(warnings()).toEqual([]);

  const secret = new ClientSecret(current, () => current.slice(0, 300));
  expect(secret.reload()).toBe(current);
  expect(warnings()).toEqual([expect.stringMatching(/keeps its previous credential.*one whole credential/)]);
});

it('a client keeps its credential if the renewed one is damaged so that it could pass for a secret', async () => {
  const warnings = processWarnings();
  const [first, renewed] = await Promise.all([100, 200].map((day) => expiringAt('mailer', day * DAY_MS)));
  const unread = [btoa(renewed), `KONTIKI_SECRET=${renewed}`, renewed.slice(1), renewed];
  const secret = new ClientSecret(first, () => unread.shift());
  expect([secret.reload(), secret.reload(), secret.reload()]).toEqual([first, first, first]);
  expect(secret.validity.validToMs).toBe(100 * DAY_MS);
  expect(warnings()).toEqual([expect.stringMatching(/keeps its previous credential.*a credential again/)]);
  expect(secret.reload()).toBe(renewed);
});

it("a client with the cluster's secret takes another secret, or a credential", async () => {
  const values = [`${SECRET}x`, await expiringAt('mailer', 100 * DAY_MS)];
  const unread = [...values];
  const secret = new ClientSecret(SECRET, () => unread.shift());
  expect([secret.reload(), secret.reload()]).toEqual(values);
});

it.each([
  [() => '', 'secret: it is empty'],
  [async () => SECRET, 'secret: expected a string'],
  [() => JSON.parse('{'), 'secret: Expected property name'],
])('a client is not made with a function that gives no secret (%#)', (secret, message) =>
  expect(() => clientOf(['a=127.0.0.1:1'], secret)).toThrow(message),
);

it('an instance logs and measures the expiry of its credential, and reads its renewed file', async () => {
  const [endpoints, file, revoked] = [
    await endpointsOf('a'),
    join(temporaryFolder(), 'credential'),
    join(temporaryFolder(), 'revoked'),
  ];
  writeFileSync(revoked, '');
  vi.stubEnv('KONTIKI_REVOKED_FILE', revoked);
  const { kv } = await started({ endpoints, id: 'a', secret: SECRET, thread: 'main' });
  const [soon, later] = [Date.now() + DAY_MS, Date.now() + 89 * DAY_MS];
  writeFileSync(file, await expiringAt('worker', soon));
  vi.stubEnv('KONTIKI_SECRET_FILE', file);
  const worker = await started({ endpoints, role: 'client' });
  const expiries = async () =>
    (await worker.metrics.services[0].metrics()).transport_certificate_expiry_timestamp_seconds;
  expect(await expiries()).toEqual([{ labels: { role: 'credential' }, value: soon / 1000 }]);
  expect(worker.log.join('\n')).toContain('credential (worker) expires at');

  writeFileSync(`${file}.new`, `\ufeff${await expiringAt('worker', later)}\r\n`);
  renameSync(`${file}.new`, file);
  writeFileSync(revoked, `worker@${new Date(soon - 90 * DAY_MS).toISOString()}`);
  await expect
    .poll(expiries, { timeout: 30_000 })
    .toEqual([{ labels: { role: 'credential' }, value: later / 1000 }]);
  await worker.kv.put('key', 1);
  expect((await kv.get('key')).value).toBe(1);
});

it("an instance's log keeps reporting an expiry, but not a date of issue that is ahead of its clock", async () => {
  const { validity } = new ClientSecret(await expiringAt('worker', 100 * DAY_MS));
  const textsAt = (day) => Array.from(certificateConditions([validity], day * DAY_MS), ({ text }) => text);
  expect([0, 90, 99, 100].map(textsAt)).toEqual([
    [],
    [],
    [expect.stringContaining('expires at 1970-04-11')],
    [expect.stringContaining('so the members refuse it')],
  ]);
});
