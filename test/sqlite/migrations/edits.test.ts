import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { accepted, Deployments, FIRST, step } from './deployments.ts';

const UNIQUE = 'CREATE TABLE runs (step UNIQUE)';
const FILES = { '1.sql': FIRST, '2.sql': step('a'), '3.sql': step('b') };
const alone = (script) => Deployments.play((cluster) => script(Object.assign(cluster, { ids: ['n1'] })));
const refusalOf = (cluster, release) =>
  cluster.deploy(release).then(
    () => 'started',
    ({ message }) => message,
  );

it.each([
  ['a folder', (first, ...rest) => ({ '1.sql': first, ...(rest.length > 0 && { '2.sql': rest[0] }) })],
  ['an array', (...steps) => steps],
])(
  'with a journal and %s, an edit stops the start until it is accepted, and a comment does not',
  (_, release) =>
    alone(async (cluster) => {
      await cluster.deploy(release(FIRST));
      for (const edited of [release(UNIQUE), release(UNIQUE, step('a'))])
        expect(await refusalOf(cluster, edited)).toMatch(
          /1(.sql)? was edited.* would never run.* accept edit/,
        );
      await cluster.deploy(release(`-- The runs.\n  ${FIRST};`));
      await cluster.deploy(release(accepted(UNIQUE), step('a')));
      expect([await cluster.runs(), cluster.messages]).toEqual([['a'], []]);
    }),
);

it('a squash starts, also after a rollback, but a later edit of it does not', () =>
  alone(async (cluster) => {
    const squash = { '3.sql': `${FIRST}; ${step('a')}${step('b')}` };
    for (const release of [FILES, squash, squash, FILES, { ...squash, '4.sql': step('c') }])
      await cluster.deploy(release);
    expect(await cluster.runs()).toEqual(['a', 'b', 'c']);
    expect(await refusalOf(cluster, { '3.sql': UNIQUE })).toContain('3.sql was edited');
  }));

it('an edit with which 0.12.0 ran is only reported, and the next one stops the start', () =>
  alone(async (cluster) => {
    await cluster.deploy([FIRST]);
    const [, path] = /delete (.*) and restart/.exec(await refusalOf(cluster, [UNIQUE]));
    writeFileSync(path, readFileSync(path, 'utf8').replace(/,"statementsHash":"\w+"/g, ''));
    for (const text of [UNIQUE, UNIQUE, `-- The runs.\n${UNIQUE}`]) await cluster.deploy([text]);
    expect(cluster.status.warnings).toEqual([expect.stringContaining('migration 1 was edited')]);
    expect(await refusalOf(cluster, [`${UNIQUE} STRICT`])).toContain('1 was edited');
  }));

it('a squash starts although the last start lacked its file, but an edit of that file does not', () =>
  alone(async (cluster) => {
    const { '3.sql': _, ...earlier } = FILES;
    for (const release of [FILES, earlier]) await cluster.deploy(release);
    expect(await refusalOf(cluster, { ...earlier, '3.sql': step('c') })).toContain('3.sql was edited');
    expect(await refusalOf(cluster, { '3.sql': `${FIRST}; ${step('a')}${step('b')}` })).toBe('started');
  }));

it('an edit is not taken for a squash because the file before it was renamed', () =>
  alone(async (cluster) => {
    await cluster.deploy(FILES);
    const edited = { '1.sql': FIRST, '2_renamed.sql': step('a'), '3.sql': step('c') };
    expect(await refusalOf(cluster, edited)).toContain('3.sql was edited');
  }));

it.each([
  ['a folder', (...steps) => Object.fromEntries(steps.map((text, at) => [`${at + 1}.sql`, text]))],
  ['an array', (...steps) => steps],
])('with a journal and %s, a formatter causes no warning and holds back no step', (_, release) =>
  alone(async (cluster) => {
    await cluster.deploy(release('create table runs (step text)'));
    await cluster.deploy(release('CREATE TABLE "runs" (\r\n  step TEXT -- Its name.\r\n);', step('a')));
    expect([await cluster.runs(), cluster.messages]).toEqual([['a'], []]);
  }),
);

it('a squash that adds a constraint stops the start until it is accepted', () =>
  alone(async (cluster) => {
    await cluster.deploy(FILES);
    expect(await refusalOf(cluster, { '3.sql': UNIQUE })).toMatch(
      /3.sql was edited.* changes the table runs/,
    );
    expect(await refusalOf(cluster, { '3.sql': accepted(UNIQUE) })).toBe('started');
  }));

it('a squash that cannot be judged starts with a warning, but a later edit of it does not', () =>
  alone(async (cluster) => {
    await cluster.deploy({ '1.sql': FIRST });
    await cluster.client().execute('CREATE TABLE notes (text)');
    const alter = 'ALTER TABLE notes ADD author';
    await cluster.deploy({ '1.sql': FIRST, '2.sql': alter });
    await cluster.deploy({ '2.sql': `${FIRST}; ${alter}` });
    expect(cluster.status.warnings).toEqual([expect.stringContaining('2.sql was edited')]);
    expect(await refusalOf(cluster, { '2.sql': `${UNIQUE}; ${alter}` })).toContain('2.sql was edited');
  }));
