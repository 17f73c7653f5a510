import { describe, expect, it } from 'vitest';
import { formatResultsJson } from '../../../lab/reports/report/json.ts';
import { passedRun, violatedRun } from './run-results.ts';

describe('results as JSON', () => {
  it('contain the format version and every result in order, without wall time', () => {
    const runs = [passedRun({ seed: 1 }), violatedRun({ seed: 2 })];
    const read: unknown = JSON.parse(formatResultsJson(runs));
    const withoutWallTime = runs.map(({ wallMs: _, ...run }) => run);
    expect(read).toEqual({ version: 1, results: withoutWallTime });
  });

  it('are identical regardless of wall time', () => {
    expect(formatResultsJson([passedRun({ wallMs: 1 })])).toBe(formatResultsJson([passedRun({ wallMs: 2 })]));
  });

  it('differ when another field differs', () => {
    expect(formatResultsJson([passedRun({ events: 1 })])).not.toBe(
      formatResultsJson([passedRun({ events: 2 })]),
    );
  });

  it('end with a newline, and are valid JSON when there are no results', () => {
    expect(formatResultsJson([])).toBe('{\n  "version": 1,\n  "results": []\n}\n');
  });
});
