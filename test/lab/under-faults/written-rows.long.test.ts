import { cell, defineStateMachine, table } from 'kontiki';
import { fc, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { isInCluster } from './in-cluster.ts';

/** `fill` replaces the row `old` with `count` others. The invariant allows no row with the id 0. */
function shelf(mode: object, { fillsLater = false, breaks = (_meta) => true } = {}) {
  const fill = (db, count: number) => {
    db.items.delete('old');
    for (let id = 0; id < count; id += 1) db.items.put({ id, text: 'a\nb' });
    db.fills.set(db.fills.get() + 1);
  };
  return defineStateMachine({
    ...mode,
    tables: { items: table((item: { id: string | number; text?: string }) => item.id), fills: cell(0) },
    commands: {
      prepare(db) {
        db.items.put({ id: 'old' });
        db.items.put({ id: 'untouched' });
        db.fills.set(7);
      },
      fill(db, count: number, meta) {
        if (db.items.get('old') === undefined || !breaks(meta)) return;
        if (!fillsLater) return fill(db, count);
        meta.timers.set('fill', String(count), 1);
        meta.timers.set('tidy', 'all', 2);
      },
    },
    timers: { fill, tidy: (db) => db.items.delete('untouched') },
    queries: {},
  });
}

const invariant = (db) => db.items.get(0) === undefined;
const messageOf = (failing: Promise<unknown>) => failing.then(String, ({ message }) => message);
const test = (stateMachine, options = {}, count = 1) =>
  messageOf(
    underFaults({
      stateMachine,
      commands: { prepare: fc.constant(undefined), fill: fc.constant(count) },
      invariant,
      seed: 1,
      ...options,
    }),
  );

const ROWS = [
  '  fills: 8, was 7',
  "  items: { id: 0, text: 'a\\nb' }",
  "  items: deleted, was { id: 'old' }",
];
const paragraph = (step: string) => `\nThese rows were written by ${step}:\n${ROWS.join('\n')}\n\n`;

describe.each([{ replicate: 'writes' }, {}])('with %o, a broken invariant shows', (mode) => {
  it('the rows that the last command has changed, and no others', async () => {
    expect(await test(shelf(mode))).toContain(paragraph('fill(1)'));
  });

  it('the rows of the timer that has broken it, and not those of a later one', async () => {
    expect(await test(shelf(mode, { fillsLater: true }))).toContain(paragraph("the timer fill('1')"));
  });

  it('at most ten rows', async () => {
    expect(await test(shelf(mode), {}, 30)).toMatch(
      /written by fill\(30\):\n( {2}\w+: .*\n){10} {2}and 22 more\n/,
    );
  });

  it('the rows of the last command of a large state', async () => {
    expect(await test(shelf(mode), { replay: 'large:1:40', timeMs: 60_000 })).toContain(paragraph('fill(1)'));
  });

  it('the rows in a script', async () => {
    const stateMachine = shelf(mode);
    const failing = simulate({ stateMachine, invariant, runs: 1 }, async (cluster) => {
      const calls = stateMachine.bind(cluster.client());
      await calls.prepare();
      await calls.fill(1);
    });
    expect(await messageOf(failing)).toContain(paragraph('fill(1)'));
  });
});

it('a failure that needs a cluster shows the rows too', async () => {
  const stateMachine = shelf({ replicate: 'writes' }, { breaks: isInCluster });
  const message = await test(stateMachine, { replay: 'cluster:1', timeMs: 1 });
  expect(message).toContain('needs a cluster');
  expect(message).toContain(paragraph('fill(1)'));
});
