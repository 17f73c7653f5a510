import { readFileSync } from 'node:fs';
import * as library from 'kontiki';
import * as lab from 'kontiki/lab';
import { expect, it, onTestFinished, vi } from 'vitest';
import { STANDALONE_UNTIL, TimeShares } from '../../../lab/under-faults/time-shares.ts';
import { replayed } from './saved-replays.mjs';

const saved = JSON.parse(readFileSync(new URL('saved-replays.json', import.meta.url), 'utf8'));

it.each(saved)(
  '$given.replay gives the commands and faults that it gave in 0.7.0: $given.kind',
  async ({ given, expected }) => {
    expect(await replayed(library, lab, given)).toEqual(expected);
  },
);

it('the sequences that continue after the clusters are those for which the time was too short', async () => {
  const remainingMs = vi
    .spyOn(TimeShares.prototype, 'remainingMs')
    .mockImplementation((share) => (share === STANDALONE_UNTIL ? 0 : 600_000));
  onTestFinished(() => remainingMs.mockRestore());
  const { given, expected } = saved.find(({ given }) => given.replay.startsWith('alone:3:'));
  expect(await replayed(library, lab, { ...given, replay: undefined, seed: 3, runs: 0 })).toEqual(expected);
  expect(remainingMs).toHaveReturnedWith(0);
});

it("a string of 0.9.0 fails over by timeout in the user's scenario, and a later one at once", async () => {
  const commandsOf = (replay) =>
    lab
      .underFaults({
        stateMachine: () => ({
          apply(amount, { term, index }) {
            if (term > 2 && index > 42) throw new Error('a later leader');
            return amount;
          },
          query() {},
        }),
        commands: lab.fc.nat(5),
        scenario: lab.parseScenario('{duration: 2s, timeline: [{at: 500ms, for: 1s, crash: leader}]}'),
        timeMs: 600_000,
        replay,
      })
      .catch(({ message }) => message.match(/(?<=^ +\d+\. )\d$/gm).join(''));
  const listedIn090 = '4425141442021115215303102422222142042343';
  expect(await commandsOf('cluster:1/c1:1')).toBe(listedIn090);
  expect(await commandsOf('cluster:1/c1:1#00000000')).not.toBe(listedIn090);
});

it('an activation makes delays late for a string of 0.10.0, and not for a later one', async () => {
  const release = (max) => () => ({
    hasTimer: false,
    apply(amount, { timers, version, time }) {
      // Without a cluster, the time is a multiple of 10 ms.
      if (version === 2 && this.hasTimer && time % 10 > 0) throw new Error(`the time is ${time}`);
      timers.set('pending', 60_000);
      this.hasTimer ||= version === 1;
      return amount;
    },
    query() {},
    [library.hooks]: { timers: { fire() {} }, versions: { min: 1, max }, migrate() {} },
  });
  const options = { stateMachine: release(2), previous: release(1), commands: lab.fc.nat(5), faults: [] };
  const failureOf = (replay) =>
    lab
      .underFaults({ ...options, timeMs: 600_000, replay })
      .catch(({ message }) => [
        Number(/the time is (\d+)/.exec(message)[1]),
        /replay: '(.*)'/.exec(message)[1],
      ]);
  const [timeIn0100, printedBy0100] = [2183, 'cluster:1/c1:1:5:5:5:5:5:5:6#7595476f'];
  expect(await failureOf(printedBy0100)).toEqual([timeIn0100, printedBy0100]);
  const [time, replay] = await failureOf(`${printedBy0100}v`);
  expect(time).toBeGreaterThan(timeIn0100);
  expect(replay).toBe(`${printedBy0100}v`);
});
