// Times each feature through the interfaces that users call, as a ratio to a baseline in the same run.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { CaseReply, CaseRequest } from './breadth/case-process.ts';
import { CASES, type CaseName, isOfferedBy } from './breadth/catalog.ts';
import type { Sample, Settings } from './breadth/measure.ts';
import { formatLine, formatTables, type Result } from './breadth/report.ts';
import { hasEtcd } from './etcd.ts';
import { callChild } from './support/ipc.ts';
import { findPostgres } from './support/postgres-servers.ts';
import { beginStep, printResult } from './support/progress.ts';
import { createProject, THIS_BUILD } from './support/project.ts';
import { withPublishedText } from './support/published-text.ts';
import { describeRun, versionOf } from './support/run-description.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';

/** A case that takes longer is ended, and counts as failed. */
const CASE_TIMEOUT_MS = 900_000;

interface Flags {
  readonly other?: string;
  readonly short?: boolean;
  readonly publish?: boolean;
}

export async function benchBreadth(
  scratch: string,
  names: readonly CaseName[],
  rounds: number,
  { other, short: isShort = false, publish }: Flags,
): Promise<void> {
  console.log(
    '\nEach operation beside its baseline, in milliseconds of processor time unless marked as elapsed',
  );
  if (process.platform !== 'linux') return console.log('  Skipped: the section reads the /proc of Linux');
  const builds = other === undefined ? [THIS_BUILD] : [THIS_BUILD, resolve(other)];
  const otherName = builds[1] === undefined ? null : await versionOf(builds[1]);
  const { date, release, commit, machine } = await describeRun();
  const settings = { rounds: isShort ? 1 : rounds, isShort };
  await hasEtcd();
  if (findPostgres() === undefined) console.log('  Skipping Postgres: apt-get install postgresql');
  const results: Result[] = [];
  let hasFailed = false;
  for (const name of names) {
    beginStep(`${name}: setting up`);
    const isCompared = otherName !== null && isOfferedBy(name, otherName);
    if (otherName !== null && !isCompared)
      printResult(`  Skipping ${otherName} in the case ${name}, which needs ${CASES[name].since}`);
    try {
      await inScratchDirectory({ scratch, name: 'breadth', bytesFree: 3e9 }, async (directory) => {
        const children = (isCompared ? builds : [THIS_BUILD]).map((build, at) =>
          startCase(join(directory, `build-${at}`), build, name, { ...settings, hasBaselines: at === 0 }),
        );
        for await (const result of takeTurns(name, children)) {
          results.push(result);
          printResult(formatLine(result, isCompared ? otherName : null));
        }
      });
    } catch (error) {
      console.error(`the case ${name} failed: ${(error as Error).message}`);
      hasFailed = true;
      process.exitCode = 1;
    }
  }
  const text = `Measured on ${date} at commit \`${commit}\` of ${release}, on ${machine}.\n\n${formatTables(results)}`;
  console.log(`\n${text}`);
  if (!publish) return;
  if (hasFailed) return console.error('Nothing was published, because a case failed.');
  const page = join(THIS_BUILD, 'bench/README.md');
  writeFileSync(page, withPublishedText(readFileSync(page, 'utf8'), 'breadth', text));
  console.log('\nWrote bench/README.md');
}

/** Runs a case from a copy of the benchmarks, in a project that imports `build` by the name `kontiki`. */
function startCase(project: string, build: string, name: string, settings: Settings): ChildProcess {
  createProject(project, build);
  cpSync(join(THIS_BUILD, 'dist/bench'), join(project, 'bench'), { recursive: true });
  symlinkSync(join(THIS_BUILD, 'dist/lab'), join(project, 'lab'));
  // The user's own variables could direct a command to a real cluster.
  const inherited = Object.entries(process.env).filter(
    ([variable]) => !/^(KONTIKI_(?!SQLITE|BENCH)|ETCD|PG)/.test(variable),
  );
  return fork(join(project, 'bench/breadth/case-process.js'), [name, JSON.stringify(settings)], {
    cwd: project,
    env: { ...Object.fromEntries(inherited), KONTIKI_LOG_LEVEL: 'error' },
    timeout: CASE_TIMEOUT_MS,
  });
}

/** Lets each build take one sample at a time, yields each row after its last round, and ends the processes. */
async function* takeTurns(name: CaseName, children: readonly ChildProcess[]): AsyncGenerator<Result> {
  const exits = children.map((child) => once(child, 'exit'));
  try {
    let rounds: Sample[][] = [];
    for (let turn = 0; ; turn += 1) {
      const samples = await takeRound(children, turn);
      const [own] = samples;
      if (own === undefined) return;
      beginStep(`${name}: ${own.row.operation}, ${own.row.via}, round ${own.round} of ${own.rounds}`);
      if (own.round > 0) rounds.push(samples);
      if (own.round < own.rounds) continue;
      yield {
        ...own.row,
        feature: CASES[name].feature,
        ms: rounds.flatMap(([one]) => one?.ms ?? []),
        baselineMs: rounds.flatMap(([one]) => one?.baselineMs ?? []),
        otherMs: rounds.flatMap(([, other]) => other?.ms ?? []),
      };
      rounds = [];
    }
  } finally {
    for (const child of children) if (child.connected) child.send({ kind: 'close' }, () => {});
    await Promise.all(exits);
  }
}

/** Returns a sample of each build, or none after the last row. The build that goes first alternates. */
async function takeRound(children: readonly ChildProcess[], turn: number): Promise<Sample[]> {
  const samples: Sample[] = [];
  for (const [at, child] of turn % 2 === 0 ? children.entries() : [...children.entries()].reverse()) {
    if (!child.connected) throw new Error('its process has exited');
    const { sample } = await callChild<CaseRequest, CaseReply>(child, { kind: 'next' });
    if (sample !== null) samples[at] = sample;
  }
  return samples;
}
