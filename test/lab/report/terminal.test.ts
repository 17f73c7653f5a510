import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import { formatAggregate } from '../../../lab/reports/report/aggregate.ts';
import { style } from '../../../lab/reports/report/style.ts';
import { formatVerdict } from '../../../lab/reports/report/terminal.ts';
import { onPlatform } from '../../windows.ts';
import { passedRun, undecidedRun, violatedRun } from './run-results.ts';

const plain = style(false);

describe('the printed result of one run', () => {
  it('summarizes a passed run', async () => {
    await expect(formatVerdict(passedRun(), plain)).toMatchFileSnapshot('golden/passed.txt');
  });

  it('shows a violation with the last events before it', async () => {
    await expect(formatVerdict(violatedRun(), plain)).toMatchFileSnapshot('golden/violated.txt');
  });

  it('states explicitly that a run had no faults, no leaders and no trace of events, instead of leaving those parts empty', async () => {
    const bare = violatedRun({
      injections: [],
      leaders: [],
      trace: [],
      violation: {
        checker: 'unavailability',
        message: 'No leader was ever elected.',
        atMs: 30_000,
      },
    });
    await expect(formatVerdict(bare, plain)).toMatchFileSnapshot('golden/bare.txt');
  });

  it('shows the start time that the scenario file gave a fault, next to the time at which it was injected', () => {
    const fault = { atMs: 11_250, healedAtMs: null, what: 'crash: n2', on: ['n2'], writtenAtMs: 10_000 };
    expect(formatVerdict(passedRun({ injections: [fault] }), plain)).toContain(
      '11.250 s  crash: n2  (at: 10s)\n',
    );
  });

  it('omits the middle of a long list, and prints the number of omitted lines', () => {
    const leaders = Array.from({ length: 100 }, (_, i) => ({ atMs: i * 1000, replica: 'n1', term: i + 1 }));
    const text = formatVerdict(passedRun({ leaders }), plain);
    expect(text).toContain('in term 12\n');
    expect(text).not.toContain('in term 13\n');
    expect(text).toContain('... 76 more ...');
    expect(text).not.toContain('in term 88\n');
    expect(text).toContain('in term 89\n');
  });

  it('has the same text with and without colour', () => {
    for (const run of [passedRun(), violatedRun()]) {
      const coloured = formatVerdict(run, style(true));
      expect(coloured).not.toBe(formatVerdict(run, plain));
      expect(stripVTControlCharacters(coloured)).toBe(formatVerdict(run, plain));
    }
  });

  it.each([
    ['scenarios/a.yaml', 'kontiki run scenarios/a.yaml --seed 7'],
    ['my cases/a.yaml', "kontiki run 'my cases/a.yaml' --seed 7"],
    ["it's.yaml", "kontiki run 'it'\\''s.yaml' --seed 7"],
    ['-a.yaml', 'kontiki run ./-a.yaml --seed 7'],
    ['$(x).yaml', "kontiki run '$(x).yaml' --seed 7"],
  ])('shell-quotes the file name %s in the rerun command %s', async (file, command) => {
    const text = await onPlatform('linux', () => formatVerdict(passedRun({ file }), plain));
    expect(text).toContain(`${command}\n`);
  });

  it.each([
    ['scenarios/a.yaml', 'scenarios/a.yaml'],
    ['C:\\cases\\a.yaml', '"C:\\cases\\a.yaml"'],
    ["it's mine.yaml", `"it's mine.yaml"`],
    ['a,b.yaml', '"a,b.yaml"'],
    ['my cases\\', '"my cases\\\\"'],
  ])('on Windows, writes the file name %s as %s in the rerun command', async (file, word) => {
    const text = await onPlatform('win32', () => formatVerdict(passedRun({ file }), plain));
    expect(text).toContain(`kontiki run ${word} --seed 7\n`);
  });
});

describe('the printed summary of many runs', () => {
  const runs = Array.from({ length: 200 }, (_, i) =>
    passedRun({ seed: i + 1, longestUnavailableMs: 900 + ((i * 37) % 200), wallMs: 300 }),
  );

  it('summarizes runs that all passed', async () => {
    await expect(formatAggregate(runs, plain)).toMatchFileSnapshot('golden/aggregate-passed.txt');
  });

  it('shows the first violation in full', async () => {
    const mixed = runs.map((run) =>
      run.seed % 16 === 0 ? violatedRun({ ...run, ...broken(run.seed) }) : run,
    );
    await expect(formatAggregate(mixed, plain)).toMatchFileSnapshot('golden/aggregate-violated.txt');
  });

  it('lists the seeds of inconclusive runs and of violations separately, and shows the first violation in full', () => {
    const [one, two, three, four] = [1, 2, 3, 4].map((seed) => ({ seed }));
    const text = formatAggregate(
      [undecidedRun(one), violatedRun(two), passedRun(three), undecidedRun(four)],
      plain,
    );
    expect(text).toMatch(
      /^VIOLATED .*\n {2}passed +1 of 4 seeds\n {2}violated with +seed 2\n {2}undecided with +seeds 1, 4\n/,
    );
    expect(text).toContain('\nThe first violation:\nVIOLATED  partition-leader  seed 2\n');
  });

  it('does not mention a violation if all runs are inconclusive', () => {
    const text = formatAggregate([undecidedRun({ seed: 1 }), undecidedRun({ seed: 2 })], plain);
    expect(text).toMatch(/^UNDECIDED .*\n {2}passed +0 of 2 seeds\n {2}undecided with +seeds 1, 2\n/);
    expect(text).toContain('\nThe first undecided run:\nUNDECIDED  partition-leader  seed 1\n');
    expect(text).not.toMatch(/violat/i);
  });

  it('omits the speed-up over real time if the runs took no wall time', () => {
    const instant = runs.slice(0, 2).map((run) => ({ ...run, wallMs: 0 }));
    expect(formatAggregate(instant, plain)).toContain('131 s of virtual time in 0 ms\n');
    expect(formatAggregate(instant, plain, 120_000)).toContain('131 s of virtual time in 120.0 s\n');
  });

  it('for real processes, shows the rerun command, the unsupported scenario settings, and the folders in which files were kept', () => {
    const again = 'kontiki run a.yaml --seed 1 --world processes';
    const real = runs.slice(0, 2).map((run) => ({
      ...run,
      world: 'processes' as const,
      again,
      notExpressed: ['several groups'],
      kept: `/tmp/run-${run.seed}`,
    }));
    const text = formatAggregate(real, plain);
    expect(text).toContain(`rerun worst outage   ${again}\n`);
    expect(text.match(/several groups/g)).toHaveLength(1);
    expect(text).toMatch(/files kept in +\/tmp\/run-1\n +\/tmp\/run-2\n/);
    expect(text).toMatch(/ran +\d+ s of real time\n/);
  });

  it('is empty if there are no runs', () => {
    expect(formatAggregate([], plain)).toBe('');
  });

  function broken(seed: number) {
    const { verdict, violation, checkers, trace } = violatedRun({ seed });
    return { verdict, violation, checkers, trace };
  }
});
