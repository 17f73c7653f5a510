import { expect, it, onTestFinished, vi } from 'vitest';
import { connectSqlite } from '../../../../bench/support/sqlite-driver.ts';
import { serveQueries } from '../../../../src/sqlite/database/queries/answer-queries.ts';

it('a query process declines the direct reads that are queued behind a slow one', () => {
  const connection = connectSqlite(':memory:');
  onTestFinished(() => connection.close());
  connection.exec('CREATE TABLE kontiki_position (log_index)');
  let [now, readMs] = [0, 0];
  const parent = {
    send: vi.fn(),
    listen: vi.fn(),
    acceptDirect: vi.fn(async (_reply) => 'address'),
    limited(_limits, work) {
      now += readMs;
      return work();
    },
  };
  serveQueries(parent, () => () => connection, { now: () => now });
  const [onRequest] = parent.listen.mock.lastCall;
  onRequest(['start', '', '', { timeMs: 5000, memoryBytes: 1 }]);
  onRequest(['direct']);
  const [onDirect] = parent.acceptDirect.mock.lastCall;
  const isAnswered = () => onDirect([[[['SELECT 1', []]]], 0])[0].length === 1;

  expect([isAnswered(), isAnswered()]).toEqual([true, true]);
  readMs = 100;
  expect([isAnswered(), isAnswered(), isAnswered()]).toEqual([true, false, false]);
  now += 100;
  expect(isAnswered()).toBe(true);
});
