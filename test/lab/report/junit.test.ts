import { expect, it } from 'vitest';
import { formatResultsJunit } from '../../../lab/reports/report/junit.ts';
import { passedRun } from '../report/run-results.ts';

const namesOf = (...runs: [scenario: string, file: string][]): string[] | null =>
  formatResultsJunit(runs.map(([scenario, file]) => passedRun({ scenario, file, seed: 1 }))).match(
    /classname="[^"]*" name="[^"]*"/g,
  );

it('JUnit cases name their file only if another file has a scenario of the same name', () => {
  expect(namesOf(['smoke', 'a/smoke.yaml'], ['other', 'other.yaml'], ['smoke', 'b/smoke.yaml'])).toEqual([
    'classname="smoke (a/smoke.yaml)" name="seed 1"',
    'classname="other" name="seed 1"',
    'classname="smoke (b/smoke.yaml)" name="seed 1"',
  ]);
});

it('JUnit cases of a file that is given twice are numbered', () => {
  expect(namesOf(['smoke', 'smoke.yaml'], ['smoke', 'smoke.yaml'])).toEqual([
    'classname="smoke" name="seed 1"',
    'classname="smoke" name="seed 1 (2)"',
  ]);
});
