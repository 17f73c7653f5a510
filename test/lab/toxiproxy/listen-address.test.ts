import dns from 'node:dns';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startToxiproxy } from './fixtures.ts';

const upstream = '127.0.0.1:1';

it('a disabled proxy takes a new listen address', async () => {
  const { ask } = await startToxiproxy();
  await ask('POST', '/proxies', { name: 'off', listen: '127.0.0.1:2001', upstream, enabled: false });
  const { text } = await ask('PATCH', '/proxies/off', { listen: '127.0.0.1:2002' });
  expect(JSON.parse(text)).toMatchObject({ listen: '127.0.0.1:2002', enabled: false });
});

it.each([
  ['localhost', 'localhost'],
  ['', ''],
  ['', '0.0.0.0'],
])('a proxy on %j keeps its toxics when it is populated again on %j', async (first, second) => {
  const { ask } = await startToxiproxy();
  const { text } = await ask('POST', '/proxies', { name: 'db', listen: `${first}:0`, upstream });
  const port = JSON.parse(text).listen.split(':').at(-1);
  await ask('POST', '/proxies/db/toxics', { type: 'latency' });
  await ask('POST', '/populate', [{ name: 'db', listen: `${second}:${port}`, upstream }]);
  expect(JSON.parse((await ask('GET', '/proxies/db/toxics')).text)).toHaveLength(1);
});

it('the API and the proxies listen on IPv4 where localhost resolves to ::1 first', async () => {
  const { lookup } = dns;
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(((
    host: string,
    options: dns.LookupOneOptions,
    done: (...result: unknown[]) => void,
  ) => {
    if (host === 'localhost' && options.order !== 'ipv4first') done(null, '::1', 6);
    else lookup(host, options, done);
  }) as never);
  onTestFinished(() => spy.mockRestore());
  const { toxiproxy, ask } = await startToxiproxy();
  const { text } = await ask('POST', '/proxies', { name: 'db', listen: 'localhost:0', upstream });
  expect(toxiproxy.url).toMatch(/^http:\/\/127\.0\.0\.1:/);
  expect(JSON.parse(text).listen).toMatch(/^127\.0\.0\.1:/);
});
