import { expect, it } from 'vitest';
import { DrainMarks } from '../../../src/host/drain-marks.ts';
import type { SharedInstance } from '../../../src/host/shared-instance.ts';
import { type LogRecord, LogRecords, parseRecords } from '../../../src/storage/log-records.ts';
import { goldenFile } from '../../golden-file.ts';

it('the record of a drain is written and read as in the golden file', async () => {
  const written: LogRecord[] = [];
  const stored = new LogRecords();
  const instance = {
    retire: (records: LogRecord[]) => written.push(...records),
    registry: { recordOf: (log: string) => stored.of(log) },
  } as unknown as SharedInstance;
  const marks = new DrainMarks(async () => instance);
  await marks.change({ action: 'retire' });
  const golden = await goldenFile('hosts/drain-mark.txt', () => JSON.stringify(written));
  expect(JSON.stringify(written)).toBe(String(golden));
  expect(marks.in(instance).isRetiring).toBe(false);
  stored.apply(parseRecords(golden));
  expect(marks.in(instance).isRetiring).toBe(true);
});
