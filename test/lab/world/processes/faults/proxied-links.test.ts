import type { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { ProxiedLinks } from '../../../../../lab/worlds/world/processes/faults/proxied-links.ts';
import { SimulatedRandom } from '../../../../../lab/worlds/world/simulated/engine/random.ts';
import { startToxiproxy, TestClient, upstream } from '../../../toxiproxy/fixtures.ts';

/** Connects n1 through its proxy to an echo server that acts as n2. */
async function connected() {
  const { toxiproxy, ask } = await startToxiproxy();
  const failures: unknown[] = [];
  const links = new ProxiedLinks({
    // The trailing slash is what a user would copy from a browser.
    url: `${toxiproxy.url}/`,
    prefix: '',
    beforeCreate: () => {},
    network: { latency: { fromMs: 0, toMs: 0 }, lossPerMille: 0, duplicatePerMille: 0 },
    random: SimulatedRandom.fromSeed(1),
    schedule: () => {},
    failed: (error) => failures.push(error),
  });
  const sockets: Socket[] = [];
  const { address } = await upstream((socket) => {
    sockets.push(socket);
    socket.on('data', (data) => socket.write(data));
  });
  await links.serve('n2', address, ['n1', 'n2']);
  const caller = new TestClient(links.routesOf('n1')[address] ?? '');
  await caller.exchange('x');
  return { links, caller, die: () => sockets[0]?.destroy(), ask, toxiproxy, failures };
}

it("while a machine simulates a power loss, the proxies keep its closed connections open on the peer's side", async () => {
  const { links, caller, die } = await connected();
  await links.hideDisconnects('n2', true);
  die();
  for (let count = 0; count < 10; count += 1) {
    caller.socket.write('x');
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  expect(caller.socket.destroyed).toBe(false);
  await links.hideDisconnects('n2', false);
  expect(caller.text).toBe('x');
  await caller.ended;
});

it('a peer sees its proxied connection close when a process dies without a power loss', async () => {
  const { caller, die } = await connected();
  die();
  expect((await caller.ended).how).toBe('end');
});

it('each direction of a connection has the latency and the bandwidth of the link that it crosses', async () => {
  const { links, ask } = await connected();
  const degrade = (from: string, to: string, ms: number) =>
    links.degrade([{ from, to }], {
      latency: { fromMs: ms, toMs: ms },
      lossPerMille: null,
      duplicatePerMille: null,
      bytesPerSecond: 1000 * ms,
    });
  const delays = async () => {
    await links.settled();
    const toxics = JSON.parse((await ask('GET', '/proxies/n1-n2-0/toxics')).text);
    return toxics
      .map(({ stream, attributes }) => `${stream} ${attributes.latency ?? attributes.rate}`)
      .sort();
  };
  degrade('n1', 'n2', 10);
  const heal = degrade('n2', 'n1', 30);
  expect(await delays()).toEqual(['downstream 30', 'downstream 30', 'upstream 10', 'upstream 10']);
  heal();
  expect(await delays()).toEqual(['upstream 10', 'upstream 10']);
});

it('a loss of 100% cuts a link until it heals or a later fault sets another loss', async () => {
  const { links, caller, ask } = await connected();
  const link = { from: 'n1', to: 'n2' };
  const lose = (lossPerMille: number) =>
    links.degrade([link], { latency: null, lossPerMille, duplicatePerMille: null });
  const state = async () => {
    await links.settled();
    const toxics = JSON.parse((await ask('GET', '/proxies/n1-n2-0/toxics')).text);
    return { toxics: toxics.map(({ type }) => type), isHealthy: links.isHealthy(link, 1) };
  };
  const [open, cut] = [
    { toxics: [], isHealthy: true },
    { toxics: ['timeout', 'timeout'], isHealthy: false },
  ];
  lose(999);
  expect(await state()).toEqual(open);
  await caller.exchange('y');
  const healTotal = lose(1000);
  expect(await state()).toEqual(cut);
  const healLater = lose(0);
  expect(await state()).toEqual(open);
  healLater();
  expect(await state()).toEqual(cut);
  healTotal();
  expect(await state()).toEqual(open);
});

it('confirm() reports a failure if the network proxy server (Toxiproxy) was reset by another program, or has stopped', async () => {
  const { links, ask, toxiproxy, failures } = await connected();
  links.cut([{ from: 'n1', to: 'n2' }]);
  await links.confirm();
  expect(failures).toEqual([]);
  await ask('POST', '/reset');
  await links.confirm();
  await toxiproxy.close();
  await links.confirm();
  const refusal = (why: string) =>
    expect.objectContaining({
      name: 'SandboxUnavailable',
      message: expect.stringMatching(
        new RegExp(`^the Toxiproxy at ${toxiproxy.url} did not .*${why}.*: check that`),
      ),
    });
  expect(failures).toEqual([refusal('the proxy n1-n2-0 was changed unexpectedly'), refusal('ECONNREFUSED')]);
});
