import { describe, expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';

const run = (text: string, seed = 7) =>
  runScenario(parseScenario({ text: `duration: 10s\n${text}`, file: 'test.yaml' }), { seed });

describe('a run that tests nothing is undecided instead of passing:', () => {
  it.each([
    ['no operation was served while the faults lasted', 'crash: [n1, n2]', 'for: 9s'],
    ['no operation was served, and the faults lasted until the end', 'crash: [n1, n2]', ''],
  ])('%s', async (_what, fault, duration) => {
    const { verdict, violation } = await run(
      `timeline: [{ at: 0s, ${duration && `${duration}, `}${fault} }]`,
    );
    expect(verdict).toBe('undecided');
    expect(violation).toMatchObject({
      undecided: true,
      message: expect.stringContaining('nothing was acknowledged'),
    });
  });

  it.each(['partition: n2', 'pause: n2', 'network: { on: n2, loss: 50% }', 'disk: { on: n2, hang: true }'])(
    'a fault targeted a replica that was down the entire time (%s)',
    async (fault) => {
      const down = '{ at: 1s, for: 6s, crash: n2 }';
      const missed = await run(`timeline:\n  - ${down}\n  - { at: 2s, for: 2s, ${fault} }`);
      expect(missed.violation).toMatchObject({
        undecided: true,
        message:
          'the run is inconclusive: the fault on line 4 had no effect: no process ran on n2 while it lasted',
      });
      // Here the replica restarts while the fault is still active, so the fault has an effect.
      const effective = await run(`timeline:\n  - ${down}\n  - { at: 2s, for: 7s, ${fault} }`);
      expect(effective.violation).toBeNull();
    },
  );
});

it('when no leader is elected because the disks are too slow for any election, the violation message says so', async () => {
  const { violation } = await run('disk: { latency: 2s }');
  expect(violation?.message).toBe(
    'no leader was elected (the disks take 8000 ms to persist the votes of an election, but the election timeout is 500 to 1000 ms) within 30000 ms',
  );
});

it("comments and blank lines in a scenario file do not change the run's digest (the hash of all its events)", async () => {
  const plain = await run('timeline:\n  - { at: 1s, for: 2s, partition: leader }');
  const commented = await run(
    '\n# What it is about.\ntimeline:\n\n  # Why.\n  - { at: 1s, for: 2s, partition: leader }',
  );
  expect(commented.digest).toBe(plain.digest);
});

it("a violation's trace ends at the time the violation occurred, not when it was detected", async () => {
  // This bound is checked at the end of the run, several seconds after it is exceeded.
  const text = 'timeline: [{ at: 1s, for: 4s, crash: [n1, n2] }]\nexpect: { unavailable-at-most: 1s }';
  const { violation, trace, virtualMs } = await run(text);
  expect(violation?.checker).toBe('unavailable-at-most');
  const atMs = violation?.atMs ?? 0;
  const moments = trace.map((line) => Number.parseFloat(line));
  expect(moments.length).toBeGreaterThan(20);
  expect(Math.max(...moments)).toBeLessThanOrEqual(atMs);
  expect(virtualMs).toBeGreaterThan(atMs);
});
