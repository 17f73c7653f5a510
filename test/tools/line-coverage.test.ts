import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import {
  type FileCoverage,
  fileCoverage,
  folderTable,
  leastCoveredFiles,
} from '../../tools/fuzz-coverage/line-coverage.ts';

/** Measures `code` with V8 in a new process, once for each of the given calls. */
function measure(code: string, calls: readonly string[]): FileCoverage {
  const path = 'src/raft/example.ts';
  const script = `
    const session = new (require('node:inspector').Session)();
    session.connect();
    session.post('Profiler.enable');
    session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
    vm.runInThisContext(${JSON.stringify(code)}, { filename: 'example' });
    const reports = [];
    for (const call of ${JSON.stringify(calls)}) {
      vm.runInThisContext(call);
      session.post('Profiler.takePreciseCoverage', (_, { result }) =>
        reports.push(result.find(({ url }) => url === 'example').functions));
    }
    JSON.stringify(reports)`;
  const reports: [][] = JSON.parse(execFileSync(process.execPath, ['-p', script], { encoding: 'utf8' }));
  const lineAt = (offset: number): number => code.slice(0, offset).split('\n').length;
  return fileCoverage(
    { path, code, lineAt },
    reports.map((functions) => new Map([[path, functions]])),
  );
}

const example = `const limit = 3; // Runs on import, and is not counted: é.
function clamp(value) {
  // A comment is not counted.
  if (value < 0) return 0;
  if (value > limit) {
    value = limit;
    return [value].map((one) =>
      one)[0];
  }
  return value;
}
function unused() {
  return () =>
    1;
}`;

describe('line coverage', () => {
  test('only statements inside functions count, and a line is reached if one of its statements ran', () => {
    const file = measure(example, ['clamp(1)']);
    expect([...file.lines.keys()]).toEqual([4, 5, 6, 7, 8, 10, 13, 14]);
    expect(leastCoveredFiles([file], 1)).toBe(
      'src/raft/example.ts: 5 of 8 lines not reached\n  6-8, 13-14\n',
    );
    expect(folderTable([file]).text).toMatch(/src\/raft +8 +3 +37.5% +33.3% +BELOW 90%/);
  });

  test('the reports of several threads are combined', () => {
    const file = measure(example, ['clamp(1)', 'clamp(9)', 'unused()']);
    expect(leastCoveredFiles([file], 1)).toBe('src/raft/example.ts: 1 of 8 lines not reached\n  14\n');
  });

  const fileWith = (path: string, reached: number): FileCoverage => {
    const statements = Array.from({ length: 10_000 }, (_, at) => at < reached);
    return { path, statements, lines: new Map(statements.entries()) };
  };

  test.each([
    ['src/host/a.ts', 9_000, true],
    ['src/host/a.ts', 8_999, false],
    ['src/storage/a.ts', 8_000, true],
    ['src/storage/a.ts', 7_999, false],
    ['src/storage/conformance/a.ts', 0, true],
    ['src/transport/tcp/tls/tls.ts', 0, true],
    ['src/transport/tcp/transport.ts', 0, false],
  ])('%s with %i of 10,000 lines reached meets the thresholds: %s', (path, reached, isMet) => {
    expect(folderTable([fileWith(path, reached)]).isMet).toBe(isMet);
  });
});
