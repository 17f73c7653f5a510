import { execFile } from 'node:child_process';
import { getEventListeners } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../../cli/lab/scenarios/run.ts';
import type { RunArguments } from '../../../../cli/lab/scenarios/run-request.ts';
import type { Runner } from '../../../../cli/lab/scenarios/world.ts';
import { quote } from '../../../../lab/reports/report/replay.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';
import type { RunResult } from '../../../../lab/worlds/world/results/run-result.ts';
import { type TestEnvironment, testMachine } from '../../../lab/cli/test-machine.ts';
import { passedRun, undecidedRun, violatedRun } from '../../../lab/report/run-results.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { skipOnWindows } from '../../../windows.ts';

/** The compiled CLI, which tests of worker threads need. */
const built = fileURLToPath(new URL('../../../../dist/cli/main.js', import.meta.url));

/** Returns a runner that finishes immediately, with a violation for the given seeds. */
function runnerWith(violatedSeeds: readonly number[] = []): { runner: Runner; ran: string[] } {
  const ran: string[] = [];
  const runner: Runner = async (scenario, { seed }) => {
    ran.push(`${scenario.name}#${seed}`);
    const make = violatedSeeds.includes(seed) ? violatedRun : passedRun;
    return make({ scenario: scenario.name, file: scenario.file, seed });
  };
  return { runner, ran };
}

function files(): { one: string; two: string; folder: string } {
  const folder = temporaryFolder();
  const write = (name: string): string => {
    const path = join(folder, name);
    writeFileSync(path, 'duration: 5s\n');
    return path;
  };
  return { folder, one: write('one.yaml'), two: write('two.yaml') };
}

const runArguments = (scenarios: string[], options: Partial<RunArguments> = {}): RunArguments => ({
  scenarios,
  report: false,
  ...options,
});
const stdoutOf = (env: TestEnvironment): string => env.printed.join('');
const stderrOf = (env: TestEnvironment): string => env.errors.join('');

describe('kontiki run', () => {
  it('runs each file with seed 1, prints a verdict for each, and exits with 0 if all pass', async () => {
    const { one, two } = files();
    const env = testMachine();
    const { runner, ran } = runnerWith();
    expect(await runCommand(runArguments([one, two]), env, runner)).toBe(0);
    expect(ran).toEqual(['one#1', 'two#1']);
    expect(stdoutOf(env).split('\n')).toEqual([
      'PASSED  one  could not commit for  0.526 s  2 faults',
      'PASSED  two  could not commit for  0.526 s  2 faults',
      'PASSED  all 2 scenarios',
      '',
    ]);
  });

  it('exits with 1 on a violation, after completing the remaining runs', async () => {
    const { one, two } = files();
    const env = testMachine();
    const { runner, ran } = runnerWith([3]);
    expect(await runCommand(runArguments([one, two], { seed: '2', runs: '3' }), env, runner)).toBe(1);
    expect(ran).toEqual(['one#2', 'one#3', 'one#4', 'two#2', 'two#3', 'two#4']);
    expect(stdoutOf(env)).toContain('VIOLATED  one  3 seeds, 2 to 4\n  passed               2 of 3 seeds\n');
    expect(stdoutOf(env)).toContain(`kontiki run ${quote(one)} --seed 3\n`);
    expect(stdoutOf(env)).toMatch(/\nVIOLATED {2}2 of 2 scenarios: one, two\n$/);
  });

  it('lists scenarios with inconclusive runs separately from those with violations in the summary', async () => {
    const { one, two } = files();
    const summaryWith = async (ofOne: typeof passedRun): Promise<string | undefined> => {
      const env = testMachine();
      const runner: Runner = async ({ file }, { seed }) =>
        (file === one ? ofOne : undecidedRun)({ file, seed });
      expect(await runCommand(runArguments([one, two]), env, runner)).toBe(1);
      return stdoutOf(env).trimEnd().split('\n').at(-1);
    };
    expect(await summaryWith(violatedRun)).toBe('VIOLATED  1 of 2 scenarios: one; undecided: two');
    expect(await summaryWith(undecidedRun)).toBe('UNDECIDED  2 of 2 scenarios: one, two');
    expect(await summaryWith(passedRun)).toBe('UNDECIDED  1 of 2 scenarios: two');
  });

  it('prints no summary for a single scenario', async () => {
    const env = testMachine();
    await runCommand(runArguments([files().one]), env, runnerWith().runner);
    expect(stdoutOf(env)).not.toContain('scenarios\n');
  });

  it('writes identical JSON results regardless of wall time', async () => {
    const { folder, one } = files();
    const json = join(folder, 'results.json');
    const texts: string[] = [];
    for (const wallMs of [1, 1000]) {
      const runner: Runner = async (_, { seed }) => passedRun({ seed, wallMs });
      expect(await runCommand(runArguments([one], { runs: '3', json }), testMachine(), runner)).toBe(0);
      texts.push(readFileSync(json, 'utf8'));
    }
    expect(texts[1]).toBe(texts[0]);
    const read: { version: number; results: RunResult[] } = JSON.parse(texts[0] ?? '');
    expect(read.version).toBe(1);
    expect(read.results.map((result) => result.seed)).toEqual([1, 2, 3]);
    expect(readdirSync(folder).sort()).toEqual(['one.yaml', 'results.json', 'two.yaml']);
  });

  it('prints only JSON to stdout for `--json -`, and the verdicts to stderr', async () => {
    const env = testMachine();
    expect(await runCommand(runArguments([files().one], { json: '-' }), env, runnerWith().runner)).toBe(0);
    expect(JSON.parse(stdoutOf(env)).results).toHaveLength(1);
    expect(stderrOf(env)).toContain('PASSED  one  seed 1');
  });

  it('writes JUnit XML with a suite per scenario, a case per seed, and the failure message', async () => {
    const { folder, one, two } = files();
    const junit = join(folder, 'results.xml');
    await runCommand(runArguments([one, two], { runs: '2', junit }), testMachine(), runnerWith([2]).runner);
    const xml = readFileSync(junit, 'utf8');
    expect(xml).toContain('<testsuites tests="4" failures="2" time="');
    expect(xml.match(/<testsuite name="(one|two)" tests="2" failures="1"/g)).toHaveLength(2);
    expect(xml).toContain('<testcase classname="one" name="seed 1" time="0.412"/>');
    expect(xml).toMatch(/name="seed 2".*\n\s+<failure type="election-safety" message="Two leaders in term 2/);
  });

  it('with --report, runs the first seed that had a violation again to record it for the HTML report', async () => {
    const { folder, one, two } = files();
    const report = join(folder, 'run.html');
    const { runner, ran } = runnerWith([2]);
    await runCommand(runArguments([one, two], { runs: '3', report }), testMachine(), runner);
    expect(ran.slice(6)).toEqual(['one#2']);
    const page = readFileSync(report, 'utf8');
    expect(page).toContain('<h2>The worst run: one, seed 2 <span class="badge bad">violated</span></h2>');
    expect(page.slice(page.indexOf('All runs')).match(/<tr><td>/g)).toHaveLength(6);
  });

  it('writes an HTML report of the first violation of each kind by default, and prints its path', async () => {
    const { one, two } = files();
    const env = testMachine();
    const { runner, ran } = runnerWith([2, 3]);
    expect(await runCommand(runArguments([one, two], { runs: '3', report: undefined }), env, runner)).toBe(1);
    expect(ran.slice(6)).toEqual(['one#2']);
    expect(env.newFiles.map(({ name }) => name)).toEqual(['one-seed-2.html']);
    expect(env.newFiles[0]?.text).toContain('<h1>one, seed 2 <span class="badge bad">violated</span></h1>');
    expect(stdoutOf(env)).toMatch(/\n {2}HTML report +kontiki-reports\/one-seed-2\.html\n$/);
  });

  it('writes no HTML report by default if all runs pass', async () => {
    const env = testMachine();
    const { runner, ran } = runnerWith();
    await runCommand(runArguments([files().one], { runs: '3', report: undefined }), env, runner);
    expect(ran).toHaveLength(3);
    expect(env.newFiles).toEqual([]);
  });

  it('gives the same results with several threads as with one', async () => {
    const { folder, one, two } = files();
    const alone = join(folder, 'alone.json');
    expect(await runCommand(runArguments([one, two], { json: alone }), testMachine(), runScenario)).toBe(0);
    const together = join(folder, 'together.json');
    await promisify(execFile)(process.execPath, [built, 'run', one, two, '--jobs', '2', '--json', together]);
    const results = readFileSync(together, 'utf8');
    expect(JSON.parse(results).results).toHaveLength(2);
    expect(results).toBe(readFileSync(alone, 'utf8'));
  });

  it.for(['2>&1 >/dev/null', '2>/dev/null'])(
    'exits with 141 and leaves no temporary file when its output pipe is closed (%s)',
    async (redirection, context) => {
      skipOnWindows(context, 'the test needs a POSIX shell');
      const { folder, one } = files();
      const line = `(node ${built} run ${one} --json ${join(folder, 'results.json')} ${redirection}; echo $? > ${folder}/code) | true`;
      await promisify(execFile)('sh', ['-c', line]);
      expect(readFileSync(join(folder, 'code'), 'utf8')).toBe('141\n');
      expect(readdirSync(folder).filter((name) => name.endsWith('.partial'))).toEqual([]);
    },
  );

  it('reports the elapsed wall time of parallel runs, not the sum of their durations', async () => {
    const env = testMachine();
    const runner: Runner = async (_, { seed }) => {
      // Each run appears to start while the previous one is still in progress.
      env.nowMs += 100;
      return passedRun({ seed, wallMs: 300 });
    };
    await runCommand(runArguments([files().one], { runs: '3' }), env, runner);
    expect(stdoutOf(env)).toContain('s of virtual time in 500 ms, ');
  });

  it('prints progress periodically when there is no terminal', async () => {
    const env = testMachine();
    const runner: Runner = async (scenario, { seed, onProgress }) => {
      for (let virtualMs = 0; virtualMs < 60_000; virtualMs += 100) {
        env.nowMs += 40;
        onProgress?.({ virtualMs, operations: virtualMs / 10 });
      }
      return passedRun({ scenario: scenario.name, file: scenario.file, seed });
    };
    await runCommand(runArguments([files().one], { seed: '5', runs: '2' }), env, runner);
    expect(env.errors).toEqual([
      'running one, seed 5, 2 seeds\n',
      'running one, seed 5 (1 of 2): 24.900 s of virtual time, 2,490 operations\n',
      'running one, seed 5 (1 of 2): 49.900 s of virtual time, 4,990 operations\n',
      'running one, seed 6 (2 of 2, about 18 s left): 14.900 s of virtual time, 1,490 operations\n',
      'running one, seed 6 (2 of 2, about 8 s left): 39.900 s of virtual time, 3,990 operations\n',
    ]);
  });

  it('redraws one progress line within the terminal width, and clears it before printing the result', async () => {
    const env = testMachine({ liveColumns: 40 });
    const runner: Runner = async (scenario, { seed, onProgress }) => {
      for (let step = 1; step <= 1000; step++) {
        env.nowMs += 1;
        onProgress?.({ virtualMs: step * 100, operations: step });
      }
      return passedRun({ scenario: scenario.name, file: scenario.file, seed });
    };
    await runCommand(runArguments([files().one]), env, runner);
    expect(env.errors).toHaveLength(12);
    expect(env.errors[1]).toBe('\r\x1b[Krunning one, seed 1: 10.000 s of virtua');
    expect(env.errors.at(-1)).toBe('\r\x1b[K');
    for (const text of env.errors) expect(text).not.toContain('\n');
  });
});

describe('the scenarios of kontiki run', () => {
  const namesRun = async (words: string[]): Promise<string[]> => {
    const { runner, ran } = runnerWith();
    expect(await runCommand(runArguments(words), testMachine(), runner)).toBe(0);
    return ran;
  };

  it('can be a folder, a pattern, a file that looks like a pattern, or a name with spaces', async () => {
    const { folder } = files();
    mkdirSync(join(folder, 'more'));
    writeFileSync(join(folder, 'more', '[o]ne.yml'), '\ufeffduration: 5s\r\n');
    writeFileSync(join(folder, 'notes.txt'), 'not a scenario');
    expect(await namesRun([folder])).toEqual(['one#1', 'two#1']);
    expect(await namesRun([join(folder, 't*.yaml')])).toEqual(['two#1']);
    expect(await namesRun([join(folder, '**', '*.y*ml')])).toEqual(['[o]ne#1', 'one#1', 'two#1']);
    expect(await namesRun([join(folder, 'more', '[o]ne.yml')])).toEqual(['[o]ne#1']);
    expect(await namesRun(['Partition leader'])).toEqual(['partition-leader#1']);
  });

  it('are not overwritten by the results when a folder names them', async () => {
    const { folder, one } = files();
    const env = testMachine();
    expect(await runCommand(runArguments([folder], { json: one }), env, runnerWith().runner)).toBe(2);
    expect(stderrOf(env)).toContain('would be overwritten');
  });

  it('are not overwritten if they are in UTF-16', async () => {
    const { one, two } = files();
    const saved = Buffer.from('\ufeffduration: 5s\r\n', 'utf16le');
    writeFileSync(one, saved);
    expect(await runCommand(runArguments([two], { json: one }), testMachine(), runnerWith().runner)).toBe(2);
    expect(readFileSync(one)).toEqual(saved);
  });

  it.each(['json', 'junit', 'report'])(
    'are not overwritten when --%s takes one as its value',
    async (option) => {
      const { one } = files();
      const [before, env] = [readFileSync(one, 'utf8'), testMachine()];
      const args = runArguments(['partition-leader'], { [option]: one });
      expect(await runCommand(args, env, runnerWith().runner)).toBe(2);
      expect(stderrOf(env)).toContain(`put the name of the file to write after --${option}`);
      expect(readFileSync(one, 'utf8')).toBe(before);
    },
  );

  it.each(['json', 'junit'])(
    'are told apart from an earlier result of --%s with a YAML name',
    async (option) => {
      const { folder, one } = files();
      const args = runArguments([one], { [option]: join(folder, 'results.yaml') });
      expect(await runCommand(args, testMachine(), runnerWith().runner)).toBe(0);
      expect(await runCommand(args, testMachine(), runnerWith().runner)).toBe(0);
    },
  );
});

describe('kontiki run with invalid input', () => {
  it('reports all problems in files and options at once, and runs nothing', async () => {
    const { folder, one } = files();
    const wrong = join(folder, 'wrong.yaml');
    writeFileSync(wrong, 'duration: 5\nnam: x\n');
    const binary = join(folder, 'binary.yaml');
    writeFileSync(binary, new Uint8Array([0xff, 0x00]));
    const env = testMachine();
    const { runner, ran } = runnerWith();
    const words = [
      '--sede',
      '3',
      one,
      wrong,
      join(folder, 'none.yaml'),
      temporaryFolder(),
      join(folder, '*.yml'),
      binary,
    ];
    const options = { seed: 'x', runs: '0', json: join(folder, 'none', 'x.json') };
    expect(await runCommand(runArguments(words, options), env, runner)).toBe(2);
    expect(stderrOf(env).replaceAll(folder, 'DIR').replaceAll(sep, '/').split('\n')).toEqual([
      '--seed: found "x", expected an integer from 0 to 4294967295',
      '--runs: found "0", expected an integer from 1 to 1000000',
      'found the unknown option --sede, expected one of --app, --machine, --command, --test, --seed, --runs, --set, --jobs, --json, --junit, --report, --no-report, --world, --toxiproxy, --replica, --help; did you mean --seed?',
      'DIR/wrong.yaml:1:11: duration: found 5, expected a unit after the number: 5ms, 5s or 5m',
      'DIR/wrong.yaml:2:1: found the unknown key "nam", expected one of name, description, cluster, network, disk, workload, duration, timeline, expect; did you mean name?',
      'DIR/none.yaml: no such file',
      expect.stringMatching(/: found a folder without .yaml or .yml files$/),
      'DIR/*.yml: no file matches',
      'DIR/binary.yaml has invalid UTF-8 in line 1: save it as UTF-8',
      '--json DIR/none/x.json: the directory DIR/none does not exist; create it first',
      'Nothing was run. See `kontiki run --help` for usage.',
      '',
    ]);
    expect(ran).toEqual([]);
    expect(stdoutOf(env)).toBe('');
  });

  it.each<[string, Partial<RunArguments>, string]>([
    ['a negative seed', { seed: '-1' }, '--seed: found "-1", expected an integer from 0 to 4294967295'],
    [
      'a seed that is too large',
      { seed: '4294967296' },
      '--seed: found "4294967296", expected an integer from 0 to 4294967295',
    ],
    ['an empty seed', { seed: '' }, '--seed: found "", expected an integer from 0 to 4294967295'],
    ['a seed in hex', { seed: '0x10' }, '--seed: found "0x10", expected an integer from 0 to 4294967295'],
    [
      'a fractional number of runs',
      { runs: '1.5' },
      '--runs: found "1.5", expected an integer from 1 to 1000000',
    ],
    ['too many runs', { runs: '1000001' }, '--runs: found "1000001", expected an integer from 1 to 1000000'],
    [
      'a range of seeds that exceeds the maximum',
      { seed: '4294967295', runs: '2' },
      '--runs: found 2 from seed 4294967295, expected a last seed of at most 4294967295',
    ],
  ])('refuses %s', async (_, options, message) => {
    const env = testMachine();
    expect(await runCommand(runArguments([files().one], options), env, runnerWith().runner)).toBe(2);
    expect(stderrOf(env).split('\n')[0]).toBe(message);
  });

  it('accepts the largest seed', async () => {
    const { runner, ran } = runnerWith();
    expect(
      await runCommand(runArguments([files().one], { seed: '4294967294', runs: '2' }), testMachine(), runner),
    ).toBe(0);
    expect(ran).toEqual(['one#4294967294', 'one#4294967295']);
  });

  it('requires a scenario file', async () => {
    const env = testMachine();
    expect(await runCommand(runArguments([]), env, runnerWith().runner)).toBe(2);
    expect(stderrOf(env)).toContain('found no scenario file, expected at least one');
  });

  it('refuses to write results over a directory or a scenario, and leaves no temporary file', async () => {
    const { folder, one } = files();
    mkdirSync(join(folder, 'results'));
    for (const json of [join(folder, 'results'), one]) {
      const { runner, ran } = runnerWith();
      expect(await runCommand(runArguments([one], { json }), testMachine(), runner)).toBe(2);
      expect(ran).toEqual([]);
    }
    const good = join(folder, 'good.json');
    expect(
      await runCommand(runArguments([one], { json: good, runs: 'x' }), testMachine(), runnerWith().runner),
    ).toBe(2);
    expect(readdirSync(folder).sort()).toEqual(['one.yaml', 'results', 'two.yaml']);
    expect(readFileSync(one, 'utf8')).toBe('duration: 5s\n');
  });
});

describe('kontiki run, stopped early', () => {
  it('on Ctrl-C, prints and writes the finished results, and exits with 130', async () => {
    const { folder, one, two } = files();
    const json = join(folder, 'results.json');
    writeFileSync(json, 'previous results');
    const env = testMachine();
    const { runner, ran } = runnerWith();
    const stoppedAt: Runner = (scenario, options) => {
      if (scenario.name === 'one' || options.seed < 3) return runner(scenario, options);
      env.interrupt();
      expect(options.signal?.aborted).toBe(true);
      return new Promise(() => {});
    };
    expect(await runCommand(runArguments([one, two], { runs: '5', json }), env, stoppedAt)).toBe(130);
    expect(ran).toHaveLength(7);
    expect(stdoutOf(env)).toContain('PASSED  one  5 seeds, 1 to 5 ');
    expect(stdoutOf(env)).toContain('PASSED  two  2 seeds, 1 to 2 ');
    expect(stderrOf(env)).toMatch(/\nInterrupted after 7 of 10 runs\. Their results were written\.\n$/);
    expect(JSON.parse(readFileSync(json, 'utf8')).results).toHaveLength(7);
    expect(readdirSync(folder).sort()).toEqual(['one.yaml', 'results.json', 'two.yaml']);
    expect(env.listening()).toBe(false);
  });

  it('on Ctrl-C before any run has finished, keeps the previous results file', async () => {
    const { folder, one } = files();
    const json = join(folder, 'results.json');
    writeFileSync(json, 'previous results');
    const env = testMachine();
    const runner: Runner = () => {
      env.interrupt();
      return new Promise(() => {});
    };
    expect(await runCommand(runArguments([one], { json }), env, runner)).toBe(130);
    expect(stderrOf(env)).toMatch(/Interrupted after 0 of 1 run\.\n$/);
    expect(readFileSync(json, 'utf8')).toBe('previous results');
  });

  it('keeps only one listener on the Ctrl-C abort signal, however many scenarios are run', async () => {
    const { folder } = files();
    const many = Array.from({ length: 12 }, (_, at) => join(folder, `${at}.yaml`));
    for (const file of many) writeFileSync(file, 'duration: 5s\n');
    const listeners: number[] = [];
    const runner: Runner = async (_, { signal }) => {
      if (signal) listeners.push(getEventListeners(signal, 'abort').length);
      return passedRun();
    };
    expect(await runCommand(runArguments(many), testMachine(), runner)).toBe(0);
    expect(listeners.filter((count) => count > 1)).toEqual([]);
    expect(listeners).toHaveLength(many.length);
  });

  it('treats a run that throws after Ctrl-C as interrupted, not as an internal error', async () => {
    const env = testMachine();
    const runner: Runner = async (_, { signal }) => {
      env.interrupt();
      signal?.throwIfAborted();
      return passedRun();
    };
    expect(await runCommand(runArguments([files().one]), env, runner)).toBe(130);
    expect(stderrOf(env)).toMatch(/Interrupted after 0 of 1 run\.\n$/);
    expect(stdoutOf(env)).toBe('');
  });

  it('on an internal error, prints it with the seed, reports that scenario as neither passed nor failed, and exits with 3', async () => {
    const { folder, one, two } = files();
    const json = join(folder, 'results.json');
    const env = testMachine();
    const runner: Runner = async (scenario) => {
      if (scenario.name === 'two') throw new Error('internal error');
      return passedRun({ scenario: scenario.name });
    };
    expect(await runCommand(runArguments([one, two], { json, seed: '9' }), env, runner)).toBe(3);
    expect(stdoutOf(env)).toContain('PASSED  one');
    expect(stderrOf(env)).toContain(
      'The lab itself failed while running two with seed 9, so there is no verdict:\n',
    );
    expect(stderrOf(env)).toContain('internal error');
    expect(stderrOf(env)).toContain(`To reproduce: kontiki run ${quote(two)} --seed 9\n`);
    expect(existsSync(json)).toBe(false);
  });
});
