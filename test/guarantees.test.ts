import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { shortGate } from './short-gate.ts';

const at = (path) => new URL(`../${path}`, import.meta.url);
const page = readFileSync(at('docs/reference/guarantees.md'), 'utf8');
const testsIn = (text) => text.match(/test\/[\w./-]+\.test\.ts/g) ?? [];
const isShort = (file) => !file.endsWith('.long.test.ts') || shortGate.some((path) => file.startsWith(path));
const rows = page.split('\n').filter((line) => line.startsWith('| ') && !line.endsWith('Shown by |'));

it('the tests that the guarantees and the short gate name exist', () => {
  expect([...testsIn(page), ...shortGate].filter((path) => !existsSync(at(path)))).toEqual([]);
});

it('the guarantees mark exactly those tests that only the full gate runs', () => {
  const citations = [...page.matchAll(/`(test\/\S+\.test\.ts)`( \(full gate\))?/g)];
  expect(citations).toHaveLength(testsIn(page).length);
  expect(citations.filter(([, file, mark]) => isShort(file) === Boolean(mark)).map(([text]) => text)).toEqual(
    [],
  );
});

it('every guarantee but that on the causes of refusals has a test in the short gate', () => {
  const uncovered = rows.filter((row) => !testsIn(row).some(isShort) && !row.includes('/scenarios/'));
  expect(uncovered).toEqual([expect.stringContaining('documented cause')]);
});

it('the full gate runs the tests of the fuzzer that the guarantees cite', () => {
  const ofFuzzer = (text) => new Set(testsIn(text).filter((file) => file.startsWith('test/lab/zoo/')));
  expect(ofFuzzer(readFileSync(at('.ci/run'), 'utf8'))).toEqual(ofFuzzer(page));
});
