import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type FaultStep, parseScenario, simulate } from 'kontiki/lab';
import { expect, it, vi } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { between, failureOf, nothing } from './support.ts';

const ONCE = { runs: 1, faults: [] } as const;
const echoServer = () => net.createServer((socket) => socket.on('error', nothing).pipe(socket)).listen(7000);

/** Returns the round trips on one connection, in whole seconds. One begins a second after the last has ended. */
async function roundTrips(options: object, step?: FaultStep): Promise<number[]> {
  const seconds: number[] = [];
  await simulate({ ...ONCE, ...options }, async (lab) => {
    lab.worker(echoServer);
    lab.worker(async () => {
      for (const socket = net.connect(7000, 'w1'); seconds.length < 3;) {
        const fromMs = await sleep(1000).then(Date.now);
        await once(socket, 'data', { signal: void socket.write('a') });
        seconds.push(Math.round((Date.now() - fromMs) / 1000));
      }
    });
    if (step !== undefined) lab.inject(step);
    await lab.sleep(10_000);
  });
  return seconds;
}

it('partitions and delays apply between the workers, also from a scenario file', async () => {
  expect(await roundTrips({}, { at: '1500ms', network: { on: 'w1', latency: '1s' }, for: '2s' })).toEqual([
    0, 2, 0,
  ]);
  expect(await roundTrips({}, { at: '1500ms', partition: [['w1'], ['w2']], for: '3s' })).toEqual([0, 3, 0]);
  const scenario = parseScenario('duration: 20s\ntimeline:\n  - { at: 1500ms, partition: w1, for: 3s }');
  expect(await roundTrips({ scenario })).toEqual([0, 3, 0]);
});

it('all that needs nodes is refused', async () => {
  const needs = 'needs nodes, which start only with the option `stateMachine`';
  const scenario = parseScenario('duration: 20s\ntimeline:\n  - { at: 1s, crash: leader, for: 1s }');
  const { message } = await failureOf(
    simulate({ replicas: 3, faults: ['wipe'], scenario } as never, async () => {}),
  );
  for (const what of ['replicas', "faults: 'wipe'", 'scenario: the step at scenario:3'])
    expect(message).toContain(`${what} ${needs}`);
  const scripts = [
    (lab: object) => Object(lab).client(),
    (lab: object) => Object(lab).inject({ crash: 'n1' }),
    (lab: object) => Object(lab).worker((cluster: object) => Object(cluster).kv) && Object(lab).sleep(1),
  ];
  for (const script of scripts)
    await expect(simulate(ONCE, async (lab) => script(lab))).rejects.toThrow(needs);
});

it('the script cannot connect to a worker', async () => {
  const lookup = vi.fn();
  const test = simulate(ONCE, async (lab) =>
    net.connect({ host: `${lab.worker(echoServer)}.test`, port: 7000, lookup }),
  );
  await expect(test).rejects.toThrow('the script cannot connect to w1.test: make the call in a worker');
  expect(lookup).not.toHaveBeenCalled();
});

it('a socket error without a listener names the worker', async () => {
  const { message } = await failureOf(between(nothing, () => void net.connect(7000, 'w1')));
  expect(message).toContain(
    'w2 did not catch an error (a socket needs a listener for `error`): connect ECONNREFUSED',
  );
});

it('a failure shows the messages, and says so if the run does not repeat', async () => {
  const html = join(temporaryFolder(), 'run.html');
  let runs = 0;
  const failing = (delayMs: () => number) =>
    failureOf(
      simulate({ ...ONCE, html }, async (lab) => {
        lab.worker(echoServer);
        lab.worker(() => net.connect(7000, 'w1').end('<b>'));
        await lab.sleep(delayMs());
        assert.fail('no\n  not at all');
      }),
    );
  expect((await failing(() => 1000 + ++runs)).message).toContain(
    'The run took another course when it was repeated',
  );
  const { message } = await failing(() => 1000);
  expect(message).toMatch(/w2 → w1 {2}<b>\n.*w1 → w2 {2}</);
  expect(message).not.toContain('another course');
  expect(readFileSync(html, 'utf8')).toMatch(/A sequence diagram of the messages.*&lt;b&gt;/s);
  expect(readFileSync(html, 'utf8')).toMatch(/<p class="lines">.*no\n {2}not at all/);
  expect(readFileSync(html, 'utf8')).not.toContain('Raft, in the group');
});
