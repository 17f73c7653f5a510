import { once } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../../cli/program.ts';
import { UpstreamFailures } from '../../../lab/worlds/toxiproxy/upstream-failures.ts';
import { testMachine } from '../cli/test-machine.ts';
import { startToxiproxy, TestClient, upstream } from './fixtures.ts';

/** Creates a proxy, and waits until it has closed two connections. */
async function connectThrough(url: string, address: string): Promise<void> {
  const body = JSON.stringify({ name: 'db', listen: '127.0.0.1:0', upstream: address });
  const { listen } = await (await fetch(`${url}/proxies`, { method: 'POST', body })).json();
  for (const _ of [1, 2]) await new TestClient(listen).ended;
}

async function warningsFor(address: string): Promise<string[]> {
  const messages: string[] = [];
  const listener = ({ code, message }) => code === 'KONTIKI_UPSTREAM_UNREACHABLE' && messages.push(message);
  process.on('warning', listener);
  onTestFinished(() => void process.off('warning', listener));
  await connectThrough((await startToxiproxy()).toxiproxy.url, address);
  return messages;
}

it('a proxy warns once of an upstream that is closed', async () => {
  const { address, server } = await upstream(() => {});
  await once(server.close(), 'close');
  expect(await warningsFor(address)).toEqual([
    expect.stringContaining(
      `"db" dropped a connection, because its upstream "${address}" cannot be reached (ECONNREFUSED)`,
    ),
  ]);
});

it('a proxy warns of an upstream without a port', async () => {
  expect(await warningsFor('localhost')).toEqual([expect.stringContaining('"localhost" is not an address')]);
});

it('a proxy does not warn of an upstream that closes its connections', async () => {
  const { address } = await upstream((socket) => socket.end());
  expect(await warningsFor(address)).toEqual([]);
});

it('`kontiki toxiproxy` prints that an upstream is a URL', async () => {
  const machine = testMachine();
  const code = runProgram(['toxiproxy', '--port', '0'], machine, () => Promise.reject(new Error('unused')));
  await expect.poll(() => machine.printed, { timeout: 30_000 }).toHaveLength(1);
  await connectThrough(/http:\S+\d/.exec(machine.printed.join(''))?.[0] ?? '', 'http://127.0.0.1:1');
  machine.interrupt();
  await code;
  expect(machine.errors).toEqual([
    expect.stringContaining('"http://127.0.0.1:1" is a URL. Write it as host:port'),
  ]);
});

it('a failure is reported again after ten seconds, or for another upstream', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const report = vi.fn();
  const failures = new UpstreamFailures('db', report);
  const countAfter = (ms: number, address: string): number => {
    vi.advanceTimersByTime(ms);
    failures.add(address, new Error('invalid'));
    return report.mock.calls.length;
  };
  expect([countAfter(0, 'a'), countAfter(9999, 'a'), countAfter(1, 'a'), countAfter(0, 'b')]).toEqual([
    1, 1, 2, 3,
  ]);
});
