import { X509Certificate } from 'node:crypto';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { collectMetrics } from '../../src/adapters/prom-client.ts';
import { startOn } from '../../src/service/service.ts';
import { Cluster } from '../coordination/cluster.ts';
import { certificateOf } from '../transport/certificates.ts';

it('a client instance exports the expiry of its certificate, and warns of it without a new connection', async () => {
  const cluster = await Cluster.ready(['n1']);
  const tls = certificateOf('n1');
  const expiryMs = Date.parse(new X509Certificate(String(tls.cert)).validTo);
  const { clock, random, dial } = cluster.clientPlatform('client');
  let [daysLeft, loads] = [60, 0];
  clock.wall = () => expiryMs - daysLeft * 86_400_000;
  const lines: string[] = [];
  const write = (_: unknown, text?: string) => void lines.push(String(text));
  const load = () => {
    loads += 1;
    return tls;
  };
  const service = await cluster.settle(
    startOn(
      {
        clock,
        random,
        dial: (to, request, owner) => dial({ ...to, address: to.id }, request, owner),
        variables: {},
        processName: 'client',
        channel: () => expect.unreachable(),
      },
      {
        role: 'client',
        endpoints: 'n1=n1:7000',
        module: { tls: load },
        thread: 'main',
        logger: { info() {}, warn: write, error: write },
        waitUntilReady: false,
      },
    ),
  );
  const registry = new Registry();
  collectMetrics({ registry, ...service.metrics });
  expect(await registry.metrics()).toMatch(
    new RegExp(`^transport_certificate_expiry.*"own".* ${expiryMs / 1000}$`, 'm'),
  );

  loads = 0;
  await cluster.sleep(70_000);
  expect(loads).toBe(1);
  expect(lines.join()).not.toContain('certificate');
  daysLeft = 1;
  await cluster.sleep(25_000);
  expect(lines.join()).toMatch(/the TLS certificate .* expires at/);
  await cluster.settle(service.close());
});
