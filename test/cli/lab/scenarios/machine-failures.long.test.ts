import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectWith } from './subject-project.ts';

/** A counter whose handler logs each call, also where no stream of Node.js can hide it. */
const counter = (breaks: string, prelude = ''): string => `import { writeSync } from 'node:fs';
import { cell, defineStateMachine } from 'kontiki';
import { fc } from 'kontiki/lab';
${prelude}
const add = (db, amount, { time, stamp }) => {
  writeSync(1, 'handler\\n');
  db.total.set(db.total.get() + (${breaks} ? -1000 : amount.length));
};
export default {
  stateMachine: defineStateMachine({ replicate: 'writes', tables: { total: cell(0) }, commands: { add }, queries: {} }),
  commands: { add: fc.constantFrom('a', 'bb', '<b>\\u2028') },
  invariant: (db) => db.total.get() >= 0,
};`;
const ALONE = counter('amount.length > 2');
const CALM = 'duration: 1s';
const callsIn = (output: string): number => output.match(/^handler$/gm)?.length ?? 0;

describe('`kontiki fuzz --machine`', () => {
  it('saves a file from which the printed command repeats only the failure, until it is fixed', async () => {
    const { kontiki, cwd } = projectWith({ 'my #1.mjs': ALONE });
    // Node.js resolves an import from the real path of a file.
    mkdirSync(join(cwd, 'deep/folder'), { recursive: true });
    symlinkSync(join(cwd, 'deep/folder'), join(cwd, 'found'), 'junction');
    const found = await kontiki('fuzz', '--machine', 'my #1.mjs', '--seed', '1', '--out', 'found');
    expect(found.code, found.output).toBe(1);
    const command = /To repeat it: kontiki (.*)/.exec(found.output)?.[1].replaceAll('"', '').split(' ') ?? [];
    const again = await kontiki(...command);
    expect(again.code, again.output).toBe(1);
    expect(again.output).toContain(/replay: '.*'/.exec(found.output)?.[0]);
    expect(callsIn(again.output)).toBe(1);
    expect(readdirSync(join(cwd, 'found'))).toEqual(['invariant-1.mjs']);
    expect(existsSync(join(cwd, 'scenarios'))).toBe(false);
    writeFileSync(join(cwd, 'my #1.mjs'), counter('false'));
    const fixed = await kontiki(...command, '--seed', '2', '--runs', '1', '--out', 'other');
    expect(fixed.code, fixed.output).toBe(0);
    expect(fixed.output.match(/(?<=Warning: )\S+/g)).toEqual(['--seed', '--runs', '--out']);
  });

  it('reports the violation if it cannot save it', async () => {
    const { kontiki } = projectWith({ 'bug.mjs': ALONE, found: 'a file' });
    const { code, output } = await kontiki('fuzz', '--machine', 'bug.mjs', '--seed', '1', '--out', 'found');
    expect(code).toBe(1);
    expect(output).toMatch(/the invariant is broken[\s\S]*could not be saved/);
  });
});

describe('`kontiki replay --machine`', () => {
  const replay = (module: string, ...options: string[]) =>
    projectWith({ 'calm.yaml': CALM, 'bug.mjs': module }).kontiki(
      'replay',
      'calm.yaml',
      '--machine',
      'bug.mjs',
      ...options,
    );

  it('runs only the case that fails without a cluster, and lists its commands', async () => {
    const { code, output } = await replay(
      counter('amount.length > 2', "process.send?.('ready');"),
      '--until',
      '1s',
    );
    expect(code, output).toBe(0);
    expect(callsIn(output)).toBe(1);
    expect(output).toMatch(/1\. add\('<b>[\s\S]*total: -1000/);
    expect(output).toContain('--until has no effect');
  });

  it('runs only the cluster if the failure needs one, and ends as `kontiki run` does', async () => {
    // The log's time begins with the simulation's date, unless a cluster must first elect a leader.
    const afterElection = 'Math.abs(stamp.time - time - Date.UTC(2026, 0) - 500) < 400';
    const { kontiki, read } = projectWith({ 'calm.yaml': CALM, 'bug.mjs': counter(afterElection) });
    const options = ['calm.yaml', '--machine', 'bug.mjs', '--seed', '3'];
    await kontiki('run', ...options, '--no-report', '--json', 'run.json');
    const { message, atMs } = JSON.parse(read('run.json')).results[0].violation;
    expect(message).toContain('That step wrote total: -');
    const { output } = await kontiki('replay', ...options);
    expect(output).toContain(`at ${atMs} ms: ${message}`);
    expect(callsIn(output)).toBeGreaterThan(0);
    expect(callsIn(output)).toBeLessThan(20);
  });

  it('ignores the fields that the searches have found to differ between replicas', async () => {
    const module = `import { Readable } from 'node:stream';
      import { fc } from 'kontiki/lab';
      class Counter {
        total = 0;
        snapshots = 0;
        apply(amount) { this.total += amount; }
        query() { return this.total; }
        snapshot() { this.snapshots += 1; return [Buffer.from(String(this.total))]; }
        async restore(chunks) { this.total = Number(Buffer.concat(await Readable.from(chunks).toArray())); }
      }
      export default { stateMachine: () => new Counter(), commands: fc.nat(5) };`;
    const { kontiki } = projectWith({
      'short.yaml': `${CALM}\ncluster: {snapshots: {entries: 10}}`,
      'good.mjs': module,
    });
    const { code, output } = await kontiki('replay', 'short.yaml', '--machine', 'good.mjs');
    expect(code, output).toBe(0);
    expect(output).toContain('applied entry 20');
    expect(output).not.toContain('state-machine at');
  });

  it('says so if the case fails only after earlier ones', async () => {
    const { output } = await replay(
      counter('false', 'let checks = 0;').replace('db.total.get() >= 0', 'checks++ < 500'),
    );
    expect(output).toMatch(/the invariant is broken[\s\S]*has passed on its own/);
  });

  it('refuses an input whose function throws during the search', async () => {
    const { code, output } = await replay(
      ALONE.replace(/fc\.constantFrom\(.*\)/, 'fc.constant((db) => db.none.get())'),
    );
    expect(code, output).toBe(2);
    expect(output).toContain('commands.add: the function threw');
  });
});

it('the report of a failure without a cluster shows its commands as text, and no chart', async () => {
  const { kontiki, read } = projectWith({ 'calm.yaml': CALM, 'bug.mjs': ALONE });
  await kontiki('run', 'calm.yaml', '--machine', 'bug.mjs', '--report', 'out.html');
  expect(read('out.html')).toMatch(/<\/section><h2>These commands.*<pre[^>]*>1\. add\(\S*&(lt|#60);b/);
  expect(read('out.html')).not.toMatch(/<canvas|<details|<b>/);
});
