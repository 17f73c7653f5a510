import { expect, test } from 'vitest';
import { zooRow, zooSummary } from '../../tools/zoo/zoo-table.ts';

const caught = (wallMs: number, faults: number | null = null) => ({
  runs: 7,
  wallMs,
  checker: 'log-matching',
  message: '',
  faults,
});
const survived = { runs: 900, wallMs: 60_000, checker: null, message: '', faults: null };

test('the mutation testing (zoo) report has a row per mutant and a summary of all fuzzing campaigns', () => {
  const first = [caught(1_000, 2), caught(3_000), survived];
  expect(zooRow('half-is-a-majority', first)).toBe(
    'half-is-a-majority                2 of 3      7      3.0     60.0       2  log-matching\n',
  );
  expect(zooSummary([first, [caught(500, 0), caught(800)]])).toBe(
    '\n4 of 5 campaigns caught their mutant; median time 1.0 s, slowest 60.0 s; the median shrunk scenario has 0 faults\n',
  );
});
