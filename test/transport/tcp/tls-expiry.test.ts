import nodeTls from 'node:tls';
import { pino } from 'pino';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { RaftHost } from '../../../src/index.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { validityProblem } from '../../../src/transport/tcp/tls/tls-expiry.ts';
import type { TlsOptions } from '../../../src/transport/tcp/tls/tls-options.ts';
import { tcpTransport } from '../../../src/transport/tcp/transport.ts';
import { ServedCluster } from '../../client/served-cluster.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { Total } from '../../node/nodes.ts';
import { type CertificateRequest, DAY_MS, issue, pfxOf } from '../pki.ts';
import { type TcpReplica, TcpWorld, until } from './world.ts';

let warnings: string[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)));
});
afterEach(() => vi.restoreAllMocks());
const cluster = ServedCluster.perTest();
const world = TcpWorld.perTest();

const START_MS = Math.floor(Date.now() / 1000) * 1000;
const endsIn = (days: number) => ({ fromMs: START_MS - 400 * DAY_MS, toMs: START_MS + days * DAY_MS });
const root = issue('root', { isAuthority: true, ...endsIn(3000) });

function tlsOf(id: string, request: CertificateRequest): TlsOptions {
  const { key, cert } = issue(id, { by: root, dnsNames: [id], ...request });
  return { key, cert, ca: root.cert };
}

/** A clock whose timers and wall time are manual, and whose event-loop turns are real. */
class CalendarClock extends ManualClock {
  skippedMs = 0;
  override wall(): number {
    return START_MS + this.skippedMs;
  }
  override endOfTurn(callback: () => void): void {
    nodeClock().endOfTurn(callback);
  }
}

const problemsOf = ({ events }: TcpReplica): string[] =>
  events.flatMap((event) => (event.kind === 'certificate' ? `${event.reason}: ${event.message}` : []));

it.each([
  [3650, 30 * DAY_MS],
  [90, 9 * DAY_MS],
  [1, DAY_MS / 10],
])(
  'a certificate that lasts %i days is reported %i ms before it expires, and not earlier',
  (days, noticeMs) => {
    const validToMs = days * DAY_MS;
    const reasonAt = (nowMs: number) =>
      validityProblem({ role: 'own', subject: '', validFromMs: 0, validToMs }, nowMs)?.reason;
    const times = [-1, 0, validToMs - noticeMs - 1, validToMs - noticeMs, validToMs - 1, validToMs];
    expect(times.map(reasonAt)).toEqual([
      'not-yet-valid',
      undefined,
      undefined,
      'expiring',
      'expiring',
      'expired',
    ]);
  },
);

describe('an endpoint', () => {
  it('reports its certificate as expiring and then as expired, and keeps its connections', async () => {
    const clock = new CalendarClock();
    const n1 = await world.open('n1', {
      tls: tlsOf('n1', endsIn(100)),
      platform: { clock },
      keepAliveMs: DAY_MS,
    });
    const n2 = await world.open('n2', { tls: tlsOf('n2', endsIn(100)) });
    n2.setPeers(n1);
    await n2.reach(n1);
    await until(() => n1.transport.callers?.().length === 2, 'the connection for urgent messages');
    const reasonsOnDay = (day: number): string[] => {
      n1.events.length = 0;
      clock.skippedMs = day * DAY_MS;
      clock.advance(120_000);
      return problemsOf(n1).map((problem) => problem.slice(0, problem.indexOf(':')));
    };
    expect([69, 71, 101].map(reasonsOnDay)).toEqual([[], ['expiring'], ['expired']]);
    await n2.reach(n1);
    expect(n2.events.map(({ kind }) => kind)).toEqual(['connected']);
    await n1.transport.close();
    expect(clock.timersSet).toBe(0);
  });

  it('notices a renewal without a new connection, and repeats its warning hourly until then', async () => {
    const clock = new CalendarClock();
    let tls = tlsOf('n1', endsIn(1));
    const n1 = await world.open('n1', { tls: () => tls, platform: { clock } });
    clock.advance(90 * 60_000);
    expect(problemsOf(n1)).toHaveLength(2);
    tls = tlsOf('n1', endsIn(200));
    clock.advance(90 * 60_000);
    expect(problemsOf(n1)).toHaveLength(2);
    expect(n1.transport.stats().certificates?.[0]?.validToMs).toBe(endsIn(200).toMs);
  });

  it.each(['cert', 'pfx'])('reports each certificate of a chain in `%s` and of `ca`', async (form) => {
    const ca = issue('top', { isAuthority: true, ...endsIn(4) });
    const upper = issue('upper', { by: ca, isAuthority: true, ...endsIn(3) });
    const lower = issue('lower', { by: upper, isAuthority: true, ...endsIn(2) });
    const own = issue('n1', { by: lower, dnsNames: ['n1'], ...endsIn(1) });
    const files =
      form === 'pfx'
        ? { pfx: pfxOf(own, upper, lower) }
        : { key: own.key, cert: own.cert + lower.cert + upper.cert };
    const n1 = await world.open('n1', { tls: { ...files, ca: ca.cert } });
    await until(() => problemsOf(n1).length >= 4, 'four warnings');
    expect(problemsOf(n1)).toEqual([
      expect.stringMatching(/^expiring: the TLS certificate \(CN=n1\) expires at 2/),
      expect.stringContaining('a certificate in tls.ca (CN=top)'),
      expect.stringContaining('in the chain of the TLS certificate (CN=lower)'),
      expect.stringContaining('in the chain of the TLS certificate (CN=upper)'),
    ]);
  });

  it.each([
    ['expired', endsIn(-1)],
    ['not-yet-valid', { fromMs: START_MS + DAY_MS }],
  ])('opens with a certificate that is %s, and has reported it by then', async (reason, period) => {
    const n1 = await world.open('n1', { tls: tlsOf('n1', period) });
    expect(n1.events).toMatchObject([{ kind: 'certificate', peer: null, address: n1.address, reason }]);
  });

  it('finds the real flaw of its certificate in a process that is limited to TLS 1.2', async () => {
    const { DEFAULT_MAX_VERSION } = nodeTls;
    onTestFinished(() => void Object.assign(nodeTls, { DEFAULT_MAX_VERSION }));
    nodeTls.DEFAULT_MAX_VERSION = 'TLSv1.2';
    const n1 = await world.open('n1', { tls: tlsOf('n2', {}) });
    expect((await n1.waitForEvent('certificate')).message).toContain('does not belong to n1');
  });

  it.each([
    ['lacks a key usage', { usage: 'serverAuth' }, 'does not allow clientAuth'],
    ['is from another authority', { by: issue('other', { isAuthority: true }) }, 'not signed by a trusted'],
    ['names another member', { dnsNames: ['n2'] }, 'does not belong to n1'],
  ] as const)(
    'reports a renewed certificate that %s, before any connection needs it',
    async (_, flaw, cause) => {
      const clock = new CalendarClock();
      let tls = tlsOf('n1', {});
      const n1 = await world.open('n1', { tls: () => tls, platform: { clock } });
      tls = tlsOf('n1', flaw);
      clock.advance(60_000);
      await n1.waitForEvent('certificate');
      expect(problemsOf(n1)).toEqual([expect.stringMatching(`^untrusted: .*${cause}`)]);
    },
  );
});

describe('an expiring certificate', () => {
  const tls = tlsOf('n1', endsIn(1));
  const statuses = [
    { role: 'own', subject: 'CN=n1', validFromMs: endsIn(1).fromMs, validToMs: endsIn(1).toMs },
    { role: 'authority', subject: 'CN=root', validFromMs: endsIn(1).fromMs, validToMs: endsIn(3000).toMs },
  ];
  const samples = statuses.map(({ role, validToMs }) => ({ labels: { role }, value: validToMs / 1000 }));

  it("appears in a node's status and metrics, and in a process warning", async () => {
    const { node } = await cluster.openAlone('n1', { tls });
    expect(node.status().certificates).toEqual(statuses);
    expect(node.metrics().transport_certificate_expiry_timestamp_seconds).toEqual(samples);
    expect(warnings).toEqual([expect.stringMatching(/^replica n1 has a certificate problem: .* expires at/)]);
  });

  it('is logged instead if the node has a logger', async () => {
    const lines: string[] = [];
    const logger = pino({ level: 'warn' }, { write: (line) => void lines.push(line) });
    await cluster.openAlone('n1', { tls }, { logger });
    expect([lines, warnings]).toEqual([[expect.stringContaining('transport: the TLS certificate')], []]);
  });

  it('is reported once by a host, and appears in the status and metrics of its groups', async () => {
    const transport = tcpTransport({ listen: '127.0.0.1:0', tls });
    const host = await RaftHost.open({ id: 'n1', storage: memoryStorage(), transport });
    onTestFinished(() => host.close());
    const bootstrap = { members: [{ id: 'n1', address: transport.address }] };
    const node = await host.open('orders', { stateMachine: new Total(), bootstrap });
    expect(node.status().certificates).toEqual(statuses);
    expect(node.metrics().transport_certificate_expiry_timestamp_seconds).toEqual(samples);
    expect(warnings).toEqual([expect.stringMatching(/n1 has a certificate problem: .* expires at/)]);
  });

  it('causes one process warning for all clients that use it', async () => {
    await cluster.openAlone('n1', { tls: tlsOf('n1', {}) });
    const own = tlsOf('web', endsIn(1));
    for (const group of ['a', 'b']) cluster.connect({ group, tls: own });
    expect(warnings).toEqual([
      expect.stringMatching(/^a client has a certificate problem: .*CN=web.* expires at/),
    ]);
  });
});

it('a client warns when it cannot use its renewed certificates', async () => {
  await cluster.openAlone('n1', { tls: tlsOf('n1', {}) });
  const tls = tlsOf('web', { dnsNames: ['web'] });
  const read = vi.fn(() => ({ ...tls, key: root.key })).mockReturnValueOnce(tls as never);
  void cluster
    .connect({ tls: read })
    .waitForLeader()
    .catch(() => {});
  await until(() => warnings.length > 0, 'the warning');
  expect(warnings).toEqual([expect.stringContaining('keeping the previous certificates')]);
});
