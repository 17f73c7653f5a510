import { execFile } from 'node:child_process';
import { Socket } from 'node:net';
import { promisify } from 'node:util';
import { RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Slices } from '../../src/platform/slices.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { moduleWith } from '../service/support.ts';

const realSleep = (ms) => new Promise((resolve) => new Socket().setTimeout(ms, resolve));
const warnings = () => vi.mocked(process.emitWarning).mock.calls.filter(([text]) => /fake timers/.test(text));

beforeEach(() => void vi.spyOn(process, 'emitWarning').mockImplementation(() => {}));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it('a node whose fake timers stand still warns once, and works when they advance', async () => {
  vi.useFakeTimers();
  const network = memoryNetwork();
  const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
  const open = ({ id }) =>
    RaftNode.open({
      id,
      bootstrap: { members },
      forwardProposals: true,
      storage: memoryStorage(),
      transport: network.transport(id),
      stateMachine: { apply: (by) => by, query() {} },
    });
  const done = Promise.all(members.map(open)).then(async (nodes) => {
    const result = await nodes[0].propose(5);
    await Promise.all(nodes.map((node) => node.close()));
    return result;
  });
  while (warnings().length === 0) await realSleep(100);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(await done).toBe(5);
  expect(warnings()).toEqual([[expect.anything(), { type: 'KontikiWarning', code: 'KONTIKI_FAKE_TIMERS' }]]);
});

it('the mock timers of node:test cause the warning too', async () => {
  const program = `import { mock } from 'node:test';
    import { connect } from 'kontiki/client';
    const alive = setInterval(() => {}, 1000);
    process.on('warning', ({ code }) => code === 'KONTIKI_FAKE_TIMERS' && process.exit());
    mock.timers.enable({ apis: ['setTimeout'] });
    const dial = () => ({ queuedBytes: 0, send() {}, close() {} });
    await connect({ members: ['a=a:1'], platform: { dial } }).propose(1);`;
  const { stderr } = await promisify(execFile)(process.execPath, [moduleWith(program)], { timeout: 60_000 });
  expect(stderr).toContain('fake timers have stopped the clock');
});

it.each([
  [
    'advances them',
    (clock) =>
      (function tick() {
        clock.setTimer(10, tick);
      })(),
    () => vi.advanceTimersByTime(10),
  ],
  ['has closed everything', (clock) => clock.clearTimer(clock.setTimer(10, () => {})), () => {}],
  ['has gone back to real ones', (clock) => clock.setTimer(10, () => {}), () => vi.useRealTimers()],
])('a test with fake timers that %s gets no warning', async (_, begin, step) => {
  vi.useFakeTimers();
  begin(nodeClock());
  for (let round = 0; round < 25; round += 1) await realSleep(100).then(step);
  expect(warnings()).toEqual([]);
});

it('a job that fake timers have left waiting does not block the jobs of a later test', async () => {
  vi.useFakeTimers();
  void new Slices(nodeClock()).next();
  vi.useRealTimers();
  await expect(new Slices(nodeClock()).next()).resolves.toBeUndefined();
});
