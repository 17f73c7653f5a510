import { memoryNetwork } from 'kontiki/transport';
import { Registry } from 'prom-client';
import { expect, it, onTestFinished } from 'vitest';
import { deposit, describeGroups, exportMetrics, openBranch, openHost } from './programs/0.1.0-2/service.ts';
import { advise, logged, tellerOf } from './programs/0.1.0-2/teller.ts';

// `npm run check` compiles the programs for 0.1.0-2, and this test runs them (docs/promises.md). It
// also passes in a checkout of that release.

it('a program of 0.1.0-2 runs, with hosts, clients and a `Dial` of its own', async () => {
  const network = memoryNetwork();
  const ids = ['n1', 'n2'];
  const log: string[] = [];
  const hosts = await Promise.all(ids.map((id) => openHost(id, network.transport(id), log)));
  onTestFinished(async () => void (await Promise.all(hosts.map((host) => host.close()))));
  const open = (name: string) => Promise.all(hosts.map((host) => openBranch(host, name, ids, log)));
  const [north] = await Promise.all([open('north'), open('south')]);
  for (const branch of north) await deposit(branch, { account: 'ada', amount: 5 });
  const leader = await north[0]?.waitForLeader();
  expect(leader?.metadata).toEqual({ url: `https://${leader?.id}.example` });

  const teller = tellerOf('north', ids, logged(network.dial, log));
  onTestFinished(() => teller.close());
  expect(ids).toContain((await teller.waitForLeader()).id);
  expect(await teller.propose({ account: 'ada', amount: 1 })).toBe(11);
  expect(await teller.read('ada')).toBe(11);
  expect(await teller.read('ada', { consistency: 'local' })).toBeLessThanOrEqual(11);
  const failures = [
    () => teller.propose({ account: 'ada', amount: -12 }),
    () => teller.propose({ account: 'ada', amount: new Map() as never }),
    () => teller.read(''),
    () => teller.read('ada', { consistency: 'lease' }),
    () => teller.close().then(() => teller.read('ada')),
  ];
  const advice: unknown[] = [];
  for (const fail of failures) advice.push(await fail().catch(advise));
  expect(advice).toEqual([
    'insufficient funds: {"missing":1}',
    'cannot send .amount',
    'KONTIKI_READ_FAILED',
    '1 mistake',
    'KONTIKI_CLOSED',
  ]);
  expect(log).toContain('connected to north');

  for (const host of hosts) {
    const registry = new Registry();
    exportMetrics(host, registry);
    expect(await registry.metrics()).toContain(`raft_term{replica="${host.id}",group="south"}`);
    expect(describeGroups(host.nodes)).toEqual([
      expect.stringMatching(/^north /),
      expect.stringMatching(/^south /),
    ]);
    await host.remove('south');
    expect([...host.nodes.keys()]).toEqual(['north']);
  }
  expect(log).toContain('south stopped: null []');
});
