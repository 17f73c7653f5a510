import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FailureIsFinal } from '../../../lab/worlds/checkers/premises/failure-is-final.ts';
import { RefusalConfirmed } from '../../../lab/worlds/checkers/premises/refusal-confirmed.ts';
import type { Operation } from '../../../lab/worlds/workload/history.ts';
import type { Observation } from '../../../src/node/base/observation.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import { command } from '../../raft/sample-log.ts';

test('the list of safety arguments names only files and checkers that exist, and every premise checker', () => {
  const read = (...path: string[]): string => readFileSync(join(packageFolder, ...path), 'utf8');
  const lab = readdirSync(join(packageFolder, 'lab'), { recursive: true, encoding: 'utf8' })
    .filter((path) => /^(worlds|scenarios.features).*\.ts$/.test(path))
    .map((path) => read('lab', path))
    .join('\n');
  const rows = [...read('docs/internals/premises.md').matchAll(/^\|[^|]+\| `(.+?)` \| (.+?) \|/gm)];
  const checkers = rows.flatMap(([, , cell = '']) => cell.match(/(?<=`)[a-z-]+(?=`)/g) ?? []);
  expect(rows.length).toBeGreaterThan(30);
  expect(
    rows.map(([, file = '']) => file).filter((file) => !existsSync(join(packageFolder, 'src', file))),
  ).toEqual([]);
  expect(checkers.filter((name) => !new RegExp(`name( =|:) '${name}'|^  '${name}':`, 'm').test(lab))).toEqual(
    [],
  );
  for (const file of readdirSync(join(packageFolder, 'lab/worlds/checkers/premises')))
    expect(checkers).toContain(file.replace('.ts', ''));
});

test.each([
  ['before anything decides its entry', 15, /while its entry 5 of term 2 could still commit/],
  ['once an entry of a later term is applied', 20, /^null$/],
])('failure-is-final judges a command that fails %s', (_, atMs, verdict) => {
  const call = { kind: 'write', key: 'a', value: 7 } as const;
  const operation = {
    id: 1,
    client: 1,
    replica: 'n1',
    call,
    outcome: { kind: 'failed', atMs, error: 'dropped' },
  };
  const checker = new FailureIsFinal({ operations: [operation as unknown as Operation] }, () => call);
  const observe = (at: number, observation: Observation) =>
    checker.observe({ atMs: at, replica: 'n1', kind: 'replica', observation });
  observe(1, {
    kind: 'write',
    write: { kind: 'write', writeId: { boot: 1, sequence: 1 }, entries: [command(5, 2)] },
  });
  observe(10, { kind: 'applied', entry: command(3, 2), result: null });
  observe(20, { kind: 'applied', entry: command(4, 3), result: null });
  expect(String(checker.finish())).toMatch(verdict);
});

test.each([
  ['a recent round', 1, 600, /^null$/],
  ['an old round', 1, 601, /only n1\/a had recently confirmed it/],
  ['a round that was never sent', 2, 10, /only n1\/a had recently confirmed it/],
])('refusal-confirmed judges a refusal after the acknowledgement of %s', (_, round, atMs, verdict) => {
  const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((id) => ({ id, incarnation: 'a', boot: 1 }));
  const configurations = [{ configuration: { voters: [n1, n2], outgoing: [] } }];
  const checker = new RefusalConfirmed(true);
  const observe = (at: number, observation: object) =>
    checker.observe({ atMs: at, replica: 'n1', kind: 'replica', observation: observation as Observation });
  const send = (at: number, to: unknown, message: object) =>
    observe(at, { kind: 'sent', envelope: { from: n1, to, message } });
  const receive = (at: number, from: unknown, message: object) =>
    observe(at, { kind: 'received', envelope: { from, to: n1, message } });
  observe(0, { kind: 'opened' });
  observe(0, { kind: 'step', state: { configurations, options: { electionTimeoutMinMs: 300 } } });
  send(0, n2, { kind: 'Heartbeat', term: 2, round: 1 });
  receive(5, n2, { kind: 'HeartbeatResponse', term: 2, round });
  receive(atMs, n3, { kind: 'JoinRequest' });
  expect(String(send(atMs, n3, { kind: 'JoinAnswer', answer: 'retired', boot: 1, leader: n1 }))).toMatch(
    verdict,
  );
});
