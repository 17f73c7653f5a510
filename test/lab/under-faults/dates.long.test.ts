import assert from 'node:assert/strict';
import { defineStateMachine, table } from 'kontiki';
import { fc, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';

const HOUR_MS = 3_600_000;
const PHASES = ['long:1', 'large:1:400', 'cluster:1'].map(withRelease);
const DATE = String.raw`, at the date 2026-\d\d-\d\dT[\d:.]+Z`;

const library = (replicate, commands, timers = {}) =>
  defineStateMachine({
    replicate,
    tables: { loans: table((loan) => loan.book) },
    commands,
    timers,
    queries: {},
  });
const test = (stateMachine, options) =>
  underFaults({ stateMachine, commands: { lend: fc.nat(3) }, seed: 1, timeMs: 600_000, ...options });

describe.each([
  ['writes', '`Date`', () => Date.now()],
  ['writes', 'the stamp', ({ stamp }) => stamp.time],
  ['commands', 'the stamp', ({ stamp }) => stamp.time],
])('if handlers replicate %s and read %s', (replicate, _, dateOf) => {
  const lend = (db, book, meta) => void db.loans.put({ book, at: dateOf(meta) });
  const lending = library(replicate, { lend });
  const invariant = (db) => {
    const latest = Math.max(...db.loans.list().map(({ at }) => at));
    assert(latest <= Date.now(), 'a loan lies in the future');
    // Each command lends a book, but up to a month can pass after it without a cluster.
    assert(db.loans.size === 0 || Date.now() - latest < 1000 * HOUR_MS, 'the last loan is old');
  };

  it.each(PHASES)('the invariant sees their date, in %s', (replay) => test(lending, { invariant, replay }));

  it.each(PHASES)('an invariant that fails after it has read that date prints it, in %s', async (replay) => {
    const read = new Set();
    const failureOf = (invariant) =>
      test(lending, { invariant, replay, timeMs: 1 }).catch(({ message }) => message);
    const returning = (db) => {
      const date = new Date().toJSON();
      if (db.loans.size > 1) read.add(date);
      return db.loans.size < 2;
    };
    expect(read).toContain(
      /is broken \(it read the simulated date (\S+), /.exec(await failureOf(returning))[1],
    );
    expect(await failureOf((db) => assert(db.loans.size < 2 || new Date() < 0, 'too late'))).toContain(
      'is broken: too late (it read the simulated date 20',
    );
    // This invariant reads the date only while it holds.
    expect(await failureOf((db) => db.loans.size < 2 && Date.now() > 0)).toContain('is broken, ');
  });

  it('the invariant of a script sees their date across a skip', () =>
    simulate({ stateMachine: lending, invariant, seed: 1, runs: 1 }, async (cluster) => {
      const calls = lending.bind(cluster.client());
      await calls.lend(1);
      await cluster.skip(100_000 * HOUR_MS);
      await calls.lend(2);
    }));

  it.each(PHASES)(
    'the function of an input sees their date, even if no table changes, in %s',
    async (replay) => {
      const checking = library(replicate, {
        lend: (_db, sentAt, meta) => assert(Math.abs(dateOf(meta) - sentAt) < HOUR_MS, 'another date'),
      });
      await test(checking, { commands: { lend: fc.constant(() => Date.now()) }, replay });
    },
  );

  it.each(['long:1', 'cluster:1'])('a failure lists the dates that they have read, in %s', async (replay) => {
    const expiring = library(
      replicate,
      {
        open: (_db, _input, { timers }) => timers.set('expire', '', 10),
        lend,
      },
      { expire: (db, _id, meta) => assert(dateOf(meta) < 0 || db.loans.size === 0) },
    );
    const commands = { open: fc.constant(undefined), lend: fc.nat(3) };
    const { message } = await test(expiring, { commands, replay, timeMs: 1 }).catch((error) => error);
    expect(message).toMatch(
      new RegExp(String.raw`\. lend\(\d\)${DATE}\n[^]*the timer expire\(''\)${DATE}\n\n`),
    );
    expect(message).toMatch(/\. open\(\)\n/);
  });

  it("a script's failure lists the date that its call has read", async () => {
    const run = simulate({ stateMachine: lending, seed: 1, runs: 1 }, async (cluster) => {
      await lending.bind(cluster.client()).lend(1);
      throw new Error('a slip');
    });
    await expect(run).rejects.toThrow(new RegExp(String.raw`: lend\(1\)${DATE} ->`));
  });
});

it.each(PHASES)(
  'the invariant sees the real date if replayed commands get theirs from the caller, in %s',
  (replay) => {
    const stateMachine = library('commands', { lend: (db, at) => void db.loans.put({ book: 1, at }) });
    const invariant = (db) => db.loans.list().every(({ at }) => Math.abs(Date.now() - at) < HOUR_MS);
    return test(stateMachine, { commands: { lend: fc.constant(Date.now()) }, invariant, replay });
  },
);

it.each(PHASES)(
  'the invariant sees the date that an input has read for a replayed command, in %s',
  (replay) => {
    const stateMachine = library('commands', { lend: (db, at) => void db.loans.put({ book: 1, at }) });
    const invariant = (db) => db.loans.list().every(({ at }) => Math.abs(Date.now() - at) < HOUR_MS);
    return test(stateMachine, { commands: { lend: fc.constant(() => Date.now()) }, invariant, replay });
  },
);
