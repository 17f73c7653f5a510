import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import * as fc from 'fast-check';
import { Level } from 'level';
import { describe, expect, it } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { type AnyStateMachine, parseScenario, replicaDirectory, underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { playOnMachine } from '../../../lab/user-tests/under-faults/under-faults.ts';
import { CommandRefused, type StateCommit, type StoredState } from '../../../src/index.ts';
import { levelStateMachine } from '../../../src/level/index.ts';
import { sqliteStateMachine } from '../../../src/sqlite/index.ts';
import { briefly } from './briefly.ts';
import { type Content, FileCounters } from './file-counters.ts';

const names = fc.constantFrom('a', 'b', 'c', '');

const scenarioOf = (timeline: string) =>
  parseScenario({
    file: 'test',
    text: `duration: 1s\ncluster: {replicas: 3, snapshots: {entries: 20, keep-entries: 4}}\ntimeline:\n${timeline}`,
  });

const powerCut = scenarioOf('  - {at: 700ms, for: 100ms, crash: {on: all, power: true}}');
const crash = scenarioOf('  - {at: 700ms, for: 100ms, crash: all}');
const wipe = scenarioOf('  - {at: 200ms, for: 100ms, crash: n1}\n  - {at: 700ms, for: 100ms, wipe: n2}');

const inCluster = (stateMachine: () => AnyStateMachine, more: object) =>
  underFaults({
    stateMachine,
    commands: names,
    queries: names,
    replay: withRelease('cluster:1'),
    timeMs: 1,
    ...more,
  } as never);

/** Runs one cluster, and returns what each state machine opened, synced and committed last. */
async function livesIn(scenario: object, { isSlow = false } = {}) {
  const lives: { opened: number; synced: number; committed: number; closes: number }[] = [];
  const directories: string[] = [];
  class Recorded extends FileCounters {
    readonly life = { opened: 0, synced: 0, committed: 0, closes: 0 };
    override async open(): Promise<StoredState | null> {
      lives.push(this.life);
      directories.push(this.directory);
      const stored = await super.open();
      this.life.opened = stored?.position.index ?? 0;
      return stored;
    }
    override async commit(commit: StateCommit): Promise<void> {
      if (isSlow && commit.position.index % 10 === 0) await setTimeout(10);
      await super.commit(commit);
      this.life.committed = commit.position.index;
    }
    override sync(): void {
      this.life.synced = this.life.committed;
    }
    override close(): void {
      this.life.closes += 1;
    }
  }
  await inCluster(() => new Recorded(), { scenario });
  const replicas = lives.filter(({ synced, opened }) => synced > 0 || opened > 0);
  return { lives, directories, before: replicas.slice(0, 3), after: replicas.slice(3) };
}

describe('underFaults with a persistent state machine in a cluster', () => {
  it('keeps every commit through a crash, closes the state machines and removes their directories', async () => {
    const { lives, directories, before, after } = await livesIn(crash);
    expect(after.map(({ opened }) => opened).sort()).toEqual(before.map(({ committed }) => committed).sort());
    expect(new Set(lives.map(({ closes }) => closes))).toEqual(new Set([1]));
    expect(directories.map(dirname).filter(existsSync)).toEqual([]);
  });

  it('loses the commits since the last sync in a power cut, however long the real I/O takes', async () => {
    const { lives, before, after } = await livesIn(powerCut);
    const lossy = before.filter(({ synced, committed }) => synced < committed).map(({ synced }) => synced);
    expect(after.some(({ opened }) => lossy.includes(opened))).toBe(true);
    expect((await livesIn(powerCut, { isSlow: true })).lives).toEqual(lives);
  });

  it('accepts a stored command that no replica ever reports', async () => {
    // Some of these crashes fall into a commit of the only replica.
    const crashes = Array.from({ length: 30 }, (_, at) => `  - {at: ${at + 1}s, for: 1ms, crash: all}`);
    const text = `duration: 31s\ncluster: {replicas: 1}\ntimeline:\n${crashes.join('\n')}`;
    const scenario = parseScenario({ file: 'test', text });
    expect(await inCluster(() => new FileCounters(), { scenario })).toMatchObject({
      clusters: 1,
      faults: 30,
    });
  });

  it('reports data that only a replica with a long history loses at a restart', async () => {
    class LosesLate extends FileCounters {
      override async load(): Promise<Content> {
        const content = await super.load();
        return (content.position?.index ?? 0) > 10
          ? { ...content, counts: { ...content.counts, ghost: 1 } }
          : content;
      }
    }
    const scenario = parseScenario('duration: 700ms\ntimeline: [{at: 690ms, for: 1ms, crash: n1}]');
    // Only the comparison of the final states can see it, because every query is answered before the crash.
    const options = { stateMachine: () => new LosesLate(), commands: names, queries: names, scenario };
    const traits = { queriesWait: null, hasSimulatedDates: false, ignoredFields: [] };
    const { violation } = await playOnMachine(options as never, { seed: 1 }, traits);
    expect(violation?.message).toMatch(
      /query\(.*\) on n1 differs from that of a state machine that was never restarted/,
    );
  });
});

describe.each([
  {
    name: 'kontiki/level',
    create: () =>
      levelStateMachine({
        database: new Level<string, string>(replicaDirectory()),
        async apply(db, name: string) {
          db.put(`count of ${name}`, `${(await db.get(`count of ${name}`)) ?? ''}|`);
          if (name === '') throw new CommandRefused('a counter needs a name');
        },
        query: (db, name: string) => db.get(`count of ${name}`),
      }),
  },
  {
    name: 'kontiki/sqlite',
    create: () =>
      sqliteStateMachine({
        directory: replicaDirectory(),
        connect: connectSqlite,
        migrations: ["CREATE TABLE names (name TEXT CHECK (name <> ''))"],
        apply: (db, name: string) => db.prepare('INSERT INTO names VALUES (?)').run(name).lastInsertRowid,
        query: (db, name: string) =>
          db.prepare('SELECT count(*) AS count FROM names WHERE name = ?').get(name),
      }),
  },
])('underFaults with $name', ({ create }) => {
  it('passes without a cluster', async () => {
    const options = { stateMachine: create, commands: names, queries: names, seed: 1, runs: 0 };
    expect(await briefly(options)).toEqual({ seed: 1, sequences: 1, clusters: 0, commands: 0, faults: 0 });
  });

  it('passes through a crash and a wipe', async () => {
    expect(await inCluster(create, { scenario: wipe })).toMatchObject({ clusters: 1, faults: 2 });
  });
});
