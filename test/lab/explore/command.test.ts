import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scopes } from '../../../lab/kontiki-tests/explore/scopes.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { testMachine } from '../cli/test-machine.ts';
import { explore } from './run-explore.ts';

function traceFile(text: string): string {
  const path = join(temporaryFolder(), 'one.trace');
  writeFileSync(path, text);
  return path;
}

describe('npm run explore', () => {
  test('states the bounds, the milestones and that the search finished', async () => {
    const { code, out } = await explore(['pre-vote', '--budget', 'timeouts=2', '--budget', 'messages=9']);
    expect(out).toMatch(/budgets +timeouts=2\n +no budget +heartbeats, crashes, .*duplicates\n/);
    expect(out).toMatch(/messages=9 in flight.*\n +always lost messages that match "Heartbeat" or/);
    expect(out).toMatch(/reached +another leader is elected \(5 steps\)/);
    expect(out).toMatch(/passed +the search finished/);
    expect(out).toMatch(/\n1 of 1 scope passed\n$/);
    expect(code).toBe(0);
  });

  test('fails if a finished search has not reached a milestone', async () => {
    const { code, out } = await explore(['pre-vote', '--budget', 'timeouts=0']);
    expect(out).toMatch(/not reached +another leader is elected/);
    expect(out).toContain('0 of 1 scope passed; failed: pre-vote');
    expect(code).toBe(1);
  });

  test('exits with 4 at the state limit, and goes on to the next scope', async () => {
    const { code, out } = await explore(['pre-vote', 'reads', '--states', '10']);
    expect(out).toMatch(/UNFINISHED +stopped by the state limit with \d+ states waiting/);
    expect(out).toContain('0 of 2 scopes passed; unfinished: pre-vote, reads');
    expect(code).toBe(4);
  });

  test('shows progress, and exits with 4 at the time limit', async () => {
    const machine = testMachine({ liveColumns: 80 });
    machine.now = () => (machine.nowMs += 1_000);
    const { code, out, err } = await explore(['pre-vote', '--time', '1s'], machine);
    expect(err).toMatch(/pre-vote: depth \d+, [\d,]+ states, [\d,]+ waiting/);
    expect(out).toContain('stopped by the time limit');
    expect(code).toBe(4);
  });

  test('reports how far it came after Ctrl-C, and starts no further scope', async () => {
    const machine = testMachine();
    machine.now = () => {
      machine.interrupt();
      return 0;
    };
    const { code, out } = await explore(['pre-vote', 'reads'], machine);
    expect(out).toMatch(/UNFINISHED +stopped by the interruption.* up to \d+ steps/);
    expect(out).not.toContain('reads:');
    expect(code).toBe(130);
    expect(machine.listening()).toBe(false);
  });

  test('lists every scope without searching', async () => {
    const { code, out } = await explore(['--list']);
    expect(out.match(/^[\w-]+(?=:)/gm)).toEqual(scopes.map(({ name }) => name));
    expect(out).not.toContain('searched');
    expect(code).toBe(0);
  });

  test('replays the steps of a trace, and ignores its comments and results', async () => {
    const steps = 'timeout n1\r\n    anything\r\n# a comment\r\n\r\npersist n1\r\n';
    const { code, out } = await explore(['--replay', traceFile(`scope elections\r\n${steps}`)]);
    expect(out).toContain('persist n1\n    send n1->n2 RequestVote term=2 last=1/1\n');
    expect(out).toContain('no violation in 2 steps');
    expect(code).toBe(0);
  });

  test('a replay leaves signals their default action, and honours one that came before it began', async () => {
    const args = ['--replay', traceFile('scope elections\ntimeout n1\n')];
    const machine = testMachine();
    const listening: boolean[] = [];
    machine.print = () => listening.push(machine.listening());
    await explore(args, machine);
    expect(listening).toEqual([false, false]);

    const interrupted = testMachine();
    interrupted.onInterrupt = (callback) => {
      const pending = setImmediate(callback);
      return () => clearImmediate(pending);
    };
    expect((await explore(args, interrupted)).code).toBe(130);
  });

  test('names the possible steps if a trace has an impossible one', async () => {
    const { code, err } = await explore(['--replay', traceFile('scope elections\npersist n1\n')]);
    expect(err).toContain('the step "persist n1" is not possible; these are:\n  timeout n1\n');
    expect(code).toBe(2);
  });

  test('--random counts its runs, and exits with 4 if the time limit cuts them short', async () => {
    const passed = await explore(['--random', '--seed', '5', '--runs', '3']);
    expect([passed.code, passed.out]).toEqual([
      0,
      expect.stringContaining('no violation in 3 of 3 runs from --seed 5'),
    ]);
    const machine = testMachine();
    machine.now = () => (machine.nowMs += 400);
    expect((await explore(['--random', '--time', '1s'], machine)).code).toBe(4);
  });

  test.each([
    [['--random', 'reads'], '--random takes no scopes'],
    [['--random', '--runs', '0'], '--runs: found "0"'],
    [['--seed', '2'], '--seed and --runs need --random'],
    [['figure-9'], 'there is no scope named figure-9; the scopes are elections, '],
    [['--budget', 'timeout=1'], '--budget: found "timeout=1", expected name=n with one of these names'],
    [['--budget', 'crashes=-1'], '--budget crashes: found "-1", expected an integer from 0 to 100'],
    [['--states', '0'], '--states: found "0"'],
    [['--time', 'soon'], '--time: found "soon"'],
    [['--mutant', 'vote-for-everybodi'], 'did you mean vote-for-everybody?'],
    [['--mutant', 'snapshot-without-a-key'], 'explore runs only the Raft core'],
    [['--list', '--zoo'], 'use only one of'],
    [['--zoo', '--mutant', 'vote-for-everybody'], '--mutant cannot be used with'],
    [['--zoo', '--budget', 'timeouts=0'], 'it takes no --budget'],
    [['--replay', 'missing.trace'], 'missing.trace: no such file'],
    [['--replay', 'package.json'], 'package.json: expected a trace'],
    [['reads', '--replay', 'package.json'], '--replay takes no scopes'],
  ])('refuses %j', async (args, message) => {
    const { code, out, err } = await explore(args);
    expect(err).toContain(message);
    expect([code, out]).toEqual([2, '']);
  });
});
