import { pino } from 'pino';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type AdminOptions, connect, connectAdmin, type TlsOptions } from '../../src/client/index.ts';
import { clientSettings } from '../../src/client/options.ts';
import { RaftHost, RaftNode, type ServeAdmin } from '../../src/index.ts';
import { AdminService } from '../../src/node/admin/admin-service.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../src/platform/system/node-random.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import type { Dial } from '../../src/transport/client-channel.ts';
import { tcpTransport } from '../../src/transport/index.ts';
import { Total } from '../node/nodes.ts';
import { type CertificateRequest, DAY_MS, type Issued, issue } from '../transport/pki.ts';
import { RawCalls } from './raw-calls.ts';

const root = issue('root', { isAuthority: true });
const units = ['operations', 'kontiki-admin'];
function holder(name: string, request: CertificateRequest = {}, by: Issued = root): TlsOptions {
  const { key, cert } = issue(name, { by, ...request });
  return { key, cert, ca: root.cert };
}
const member = holder('n1', { dnsNames: ['n1'] });
const alice = holder('alice', { units });
const app = holder('app');

/** Opens a single-node cluster over TCP, alone or on a host. */
async function serve(
  serveAdmin: ServeAdmin,
  tls: TlsOptions | (() => TlsOptions) | undefined,
  { isHosted = false, clock = nodeClock() } = {},
) {
  const lines: string[] = [];
  const spy = vi.spyOn(AdminService, 'serve');
  const transport = tcpTransport({
    listen: '127.0.0.1:0',
    tls,
    reconnect: { fromMs: 1, toMs: 2 },
    platform: { clock, random: nodeRandom() },
  });
  // A new replica would otherwise wait in real time to hear of an existing cluster.
  Object.defineProperty(transport, 'callsAgainWithinMs', { value: 0 });
  const logger = pino({}, { write: (line) => lines.push(JSON.parse(line).msg) });
  const shared = { id: 'n1', storage: memoryStorage(), transport, serveAdmin, logger };
  const group = {
    stateMachine: new Total(),
    bootstrap: { members: [{ id: 'n1', address: '127.0.0.1:0' }] },
    serveClients: true,
    raft: { electionTimeoutMinMs: 20, electionTimeoutMaxMs: 40, heartbeatIntervalMs: 2 },
  };
  const host = isHosted ? await RaftHost.open(shared) : null;
  const node = await (host?.open('default', group) ?? RaftNode.open({ ...shared, ...group }));
  onTestFinished(() => (host ?? node).close());
  const service: AdminService | null = spy.mock.results[0]?.value;
  spy.mockRestore();
  await node.propose(987_654_321, { whenNoLeader: 'wait' });
  const members = [{ id: 'n1', address: transport.address }];
  return { node, lines, members, operations: [...(service?.operations.keys() ?? [])] };
}

/** Wraps a dial, and records every message that arrives after the handshake. */
function recording(dial: Dial, received: Uint8Array[]): Dial {
  return (to, hello, owner) =>
    dial(to, hello, {
      ...owner,
      receive: (message) => {
        received.push(message.slice());
        owner.receive(message);
      },
    });
}

const mixed = { ...member, plain: 'accepted' } as const;
const insecure = { insecure: true };

describe('without the admin right, every admin call is refused and counted, and reveals nothing', () => {
  it.each([
    { who: 'a client certificate', on: member, tls: app, reason: 'not-admin' },
    { who: 'a client certificate, on a host', on: member, tls: app, reason: 'not-admin', isHosted: true },
    {
      who: 'a client certificate, despite insecure',
      on: mixed,
      tls: app,
      reason: 'not-admin',
      option: insecure,
    },
    {
      who: 'a unit that only resembles the right',
      on: member,
      tls: holder('kontiki-admin', { units: ['kontiki-admins'] }),
      reason: 'not-admin',
    },
    {
      who: 'a certificate that isAdmin rejects',
      on: { ...member, isAdmin: () => false },
      tls: alice,
      reason: 'not-admin',
    },
    {
      who: 'an isAdmin that is asynchronous',
      on: { ...member, isAdmin: (async () => true) as never },
      tls: alice,
      reason: 'not-admin',
    },
    { who: 'plaintext', on: undefined, tls: undefined, reason: 'not-secure' },
    { who: 'plaintext during a migration to TLS', on: mixed, tls: undefined, reason: 'not-secure' },
  ])('$who', async ({ on, tls, reason, option, isHosted }) => {
    const { node, members, operations, lines } = await serve(option ?? true, on, {
      isHosted: isHosted === true,
    });
    const received: Uint8Array[] = [];
    const dial = recording(clientSettings({ members, tls }).dial, received);
    using caller = new RawCalls({ members, platform: { dial } });
    const { lastIndex } = node.status();
    const all = [...operations, 'nonsense'];
    for (const operation of all)
      await expect(caller.call(operation), operation).rejects.toMatchObject({ name: 'AdminRefused', reason });
    await expect(caller.call('status', {}, 'other')).rejects.toMatchObject({ reason });

    expect(operations).toEqual(expect.arrayContaining(['status', 'backup', 'changeMembership']));
    expect(node.metrics()).toMatchObject({
      transport_admin_refused_total: all.length + 1,
      transport_admin_calls_total: 0,
    });
    expect(node.status()).toMatchObject({ lastIndex, snapshot: null });
    // The answers are the same refusal, apart from the request id.
    expect([received.length, caller.data]).toEqual([all.length + 1, []]);
    expect(new Set(received.map((message) => Buffer.from(message).subarray(8).toString())).size).toBe(1);
    expect(lines).toContainEqual(
      expect.stringMatching(/^refused an admin call from .* at 127\.0\.0\.1:\d+: /),
    );
  });

  it.each([
    ["a member's certificate with the admin unit", holder('n2', { dnsNames: ['n2'], units })],
    [
      'an admin certificate of another authority',
      holder('eve', { units }, issue('other', { isAuthority: true })),
    ],
    ['no certificate', undefined],
  ])('%s is refused in the handshake', async (_, tls) => {
    const { node, members } = await serve(insecure, member);
    await using admin = connectAdmin({ members, tls });
    await expect(admin.backup().next()).rejects.toMatchObject({
      name: 'AdminRefused',
      reason: 'not-trusted',
    });
    expect(node.metrics()).toMatchObject({
      transport_refused_handshakes_total: 1,
      transport_admin_calls_total: 0,
    });
  });
});

describe('the admin right', () => {
  const snapshotBy = async (options: AdminOptions): Promise<unknown> => {
    await using admin = connectAdmin(options);
    return await admin.snapshot();
  };

  it.each([false, true])(
    'is logged with the subject of the certificate (on a host: %s)',
    async (isHosted) => {
      const { members, lines } = await serve(true, member, { isHosted });
      await snapshotBy({ members, tls: alice });
      const who = 'OU=operations, OU=kontiki-admin, CN=alice at 127.0.0.1:PORT';
      expect(
        lines.filter((line) => line.startsWith('admin')).map((line) => line.replace(/:\d+/, ':PORT')),
      ).toEqual([`admin call snapshot from ${who} started`, `admin call snapshot from ${who} succeeded`]);
      await using client = connect({ members, tls: alice });
      expect(await client.read('')).toBe(987_654_321);
    },
  );

  it('is given to plaintext callers by insecure, and to any client certificate by isAdmin', async () => {
    const { members } = await serve(insecure, { ...mixed, isAdmin: ({ subject }) => subject.CN === 'app' });
    for (const tls of [undefined, app]) expect(await snapshotBy({ members, tls })).toHaveProperty('index');
  });

  it('is of no use on a replica that serves only clients', async () => {
    for (const isHosted of [false, true]) {
      const { members } = await serve(false, member, { isHosted });
      await expect(snapshotBy({ members, tls: alice })).rejects.toMatchObject({ reason: 'not-enabled' });
    }
  });

  const other = issue('other', { isAuthority: true });
  it.each([
    ['isAdmin', { isAdmin: () => false }, 'not-admin'],
    ['isClient', { isClient: () => false }, 'not-admin'],
    ['removing its authority', { ca: root.cert }, 'not-trusted'],
  ])('is withdrawn from an open connection by %s', async (_, change, reason) => {
    let tls: TlsOptions = { ...member, ca: [root.cert, other.cert] };
    const { members } = await serve(true, () => tls);
    await using admin = connectAdmin({
      members,
      tls: holder('bob', { units }, other),
      reconnect: { fromMs: 1 },
    });
    await admin.snapshot();
    tls = { ...tls, ...change };
    await expect(admin.snapshot()).rejects.toMatchObject({ name: 'AdminRefused', reason });
  });

  it('survives the addition of an authority', async () => {
    let tls = member;
    const { members } = await serve(true, () => tls);
    await using admin = connectAdmin({ members, tls: alice, reconnect: { fromMs: 1 } });
    await admin.snapshot();
    tls = { ...member, ca: [root.cert, other.cert] };
    expect((await admin.status()).members).toMatchObject([{ error: null }]);
  });

  it('ends on an open connection when the certificate expires', async () => {
    let offsetMs = 0;
    const system = nodeClock();
    const clock = Object.create(system, { wall: { value: () => system.wall() + offsetMs } });
    const { members } = await serve(true, member, { clock });
    await using admin = connectAdmin({ members, tls: holder('bob', { units, toMs: Date.now() + DAY_MS }) });
    await admin.snapshot();
    offsetMs = 2 * DAY_MS;
    await expect(admin.snapshot()).rejects.toMatchObject({
      reason: 'not-admin',
      message: expect.stringContaining('expired'),
    });
  });
});
