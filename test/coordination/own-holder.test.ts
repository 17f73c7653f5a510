import { expect, it, onTestFinished, vi } from 'vitest';
import { Cluster } from './cluster.ts';

async function setUp(hasLogger = true) {
  const cluster = await Cluster.ready(['n1']);
  const lines: string[] = [];
  const write = (_: object, message: string) => void lines.push(message);
  const options = hasLogger ? { logger: { info: write, warn: write, error: write } } : {};
  return { cluster, lines, locks: cluster.user('a', options).coordinator.locks };
}

it.each([
  ['the logger', true],
  ['a process warning', false],
])('a lock that is requested inside itself is reported after 10 s, through %s', async (_, hasLogger) => {
  const { cluster, lines, locks } = await setUp(hasLogger);
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation((text) => void lines.push(String(text)));
  onTestFinished(() => warn.mockRestore());
  locks.request('customer/42', () => locks.request('customer/42', () => {})).catch(() => {});
  await cluster.sleep(9000);
  expect(lines).toEqual([]);
  await cluster.sleep(2000);
  expect(lines).toEqual([expect.stringContaining('lock "customer/42", which this process holds')]);
  expect(warn).toHaveBeenCalledTimes(hasLogger ? 0 : 1);
});

it('a task that waits for a long holder of its own process still gets the lock', async () => {
  const { cluster, locks } = await setUp();
  let release = (): void => {};
  void locks.request('job', () => new Promise<void>((end) => (release = end)));
  await cluster.sleep(100);
  const second = locks.request('job', () => 'granted');
  await cluster.sleep(12_000);
  release();
  expect(await cluster.settle(second)).toBe('granted');
});

it('tasks that take turns for longer than that are not reported', async () => {
  const { cluster, lines, locks } = await setUp();
  const ends: (() => void)[] = [];
  const request = () => locks.request('job', () => new Promise<void>((end) => ends.push(end)));
  const requests = [request()];
  await cluster.sleep(100);
  requests.push(request(), request(), request());
  for (const _ of requests) {
    await cluster.sleep(6000);
    ends.pop()?.();
  }
  await cluster.settle(Promise.all(requests));
  expect(lines).toEqual([]);
});

it('a long wait for another process is not reported', async () => {
  const { cluster, lines, locks } = await setUp();
  await cluster.hold(cluster.user('b'));
  locks.request('job', () => {}).catch(() => {});
  await cluster.sleep(15_000);
  expect(lines).toEqual([]);
});
