import { expect, it } from 'vitest';
import { readSchedule } from '../../src/coordination/jobs/schedule-spelling.ts';

it.each([
  ['0/5 * * * *', '*/5 * * * *'],
  ['10/20 0 3 1/2 * ?', '10-59/20 0 3 1-31/2 * ?'],
  ['0 3 * January,sept Monday – Thurs', '0 3 * Jan,sep Mon-Thu'],
  ['0 3 * NOV-FEB FRI-MON', '0 3 * 11,12,1,2 5,6,0,1'],
  ['0 0 3 ? * FRI-MON', '0 0 3 ? * 5,6,0,1'],
  ['0 22-2 * * *', '0 22,23,0,1,2 * * *'],
  ['0 21-4/2 * * *', '0 21,23,1,3 * * *'],
  ['"0 9, 17 * * *"', '0 9,17 * * *'],
])('%s is stored as %s', (written, stored) => {
  expect(readSchedule(written, undefined).spec).toEqual([stored, 'UTC']);
});

it.each([
  ' 0  3 * * FRI-SUN\r',
  '@midnight',
  '0 3 LW * *',
  '0 3 * * FRIL',
  '0 3 8 * +MON#2',
  '0 0 3 ? * MON',
  '0 0 3 * * 2',
])('%j is stored unchanged', (written) => {
  expect(readSchedule(written, 'Europe/London').spec).toEqual([written, 'Europe/London']);
});

it.each(['UTC', 'GMT', 'CET', 'JST', 'Etc/GMT', 'Etc/GMT+0', 'EST5EDT'])(
  'the clear zone %s is accepted',
  (zone) => {
    expect(readSchedule('0 3 * * *', zone).spec).toEqual(['0 3 * * *', zone]);
  },
);

it('a schedule can name its zone or an interval', () => {
  expect(readSchedule('CRON_TZ=Asia/Tokyo 0 3 * * *', 'Asia/Tokyo\r').spec).toEqual([
    '0 3 * * *',
    'Asia/Tokyo',
  ]);
  expect(readSchedule('@every 1h30m', undefined).spec).toBe(5_400_000);
});

it.each([
  ['TZ=Asia/Tokyo 0 3 * * *', 'remove one of them'],
  ['@every 5 months', "such as '@every 5m'"],
  ['0/5 * * * ? *', "write '0/5 * * * *'"],
  ['0 3 ? * MON *', "write '0 3 * * MON'"],
  ['0 25-2 * * *', 'expected a cron expression'],
  ['0 0 9,17, * * *', 'expected a cron expression'],
  ['0 3 * * Month', 'expected a cron expression'],
])('%s is refused', (written, message) => {
  expect(() => readSchedule(written, 'UTC')).toThrow(message);
});

it.each([
  ['0 3 * * ? *', 'UTC', "For its meaning in AWS, write '0 3 * * *'"],
  ['0 3 ? * 2-6 *', 'UTC', "write '0 3 * * 1-5'"],
  ['0 0 3 ? * 2', 'UTC', 'Write the names of the days'],
  ['0 3 * * *', 'BST', 'read as Asia/Dhaka'],
  ['0 3 * * *', 'Etc/GMT+1', 'read as UTC-1'],
])('the ambiguous schedule %s in %s is refused', (written, timeZone, message) => {
  expect(() => readSchedule(written, timeZone)).toThrow(message);
});
