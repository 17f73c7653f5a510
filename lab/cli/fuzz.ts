import { existsSync, mkdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { type Progress, runCampaign } from '../fuzz/campaign.ts';
import { toYaml } from '../fuzz/candidate.ts';
import { type Crew, soloCrew, WorkerCrew } from '../fuzz/crew.ts';
import { foundFile } from '../fuzz/found-file.ts';
import { readDocument } from '../fuzz/read-document.ts';
import { type Shrunk, shrink } from '../fuzz/shrink.ts';
import { formatCount, formatMoment } from '../report/quantities.ts';
import { replayCommand } from '../report/replay.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { type FuzzArguments, type FuzzRequest, readFuzzRequest } from './fuzz-request.ts';
import { LiveLine } from './live-line.ts';
import { FileRefused, type Machine } from './machine.ts';
import { packageFolder } from './package.ts';

/**
 * The extra time for shrinking, as a fraction of `--time`. It is divided among the kinds of violation found.
 */
const SHRINK_SHARE = 0.5;
const SHRINK_LEAST_MS = 10_000;
const REPEATED_SEEDS = 20;

/** `kontiki fuzz`: runs random scenarios until the time is up, then shrinks and saves the failing ones. */
export async function fuzzCommand(written: FuzzArguments, machine: Machine): Promise<ExitCode> {
  const read = readFuzzRequest(written, Math.floor(machine.now() * 1000) % 1_000_000);
  if (!read.ok) {
    machine.complain(
      `${read.mistakes.join('\n')}\nNothing was run. See \`kontiki fuzz --help\` for usage.\n`,
    );
    return exitCode.badInput;
  }
  const { request } = read;
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  const crew = request.jobs === 1 ? soloCrew : new WorkerCrew(request.jobs);
  try {
    const { found } = await search(request, written.guided, { crew, machine, signal: interrupt.signal });
    if (found.size === 0) return interrupt.signal.aborted ? exitCode.interrupted : exitCode.ok;
    await writeFound(found, request, written.out, { crew, machine, signal: interrupt.signal });
    return exitCode.violation;
  } finally {
    stopListening();
    await crew.close();
  }
}

interface With {
  readonly crew: Crew;
  readonly machine: Machine;
  readonly signal: AbortSignal;
}

async function search(
  { timeMs, seed, runs, shard, jobs }: FuzzRequest,
  guided: boolean,
  { crew, machine, signal }: With,
): Promise<Progress> {
  const live = new LiveLine(machine);
  const part = shard.of === 1 ? '' : `, part ${shard.part} of ${shard.of}`;
  live.begin(`fuzzing random scenarios for ${formatMoment(timeMs)}, seed ${seed}${part}`);
  const beganAt = machine.now();
  const so = await runCampaign({
    crew: {
      close: () => crew.close(),
      tryAll: (requests) => crew.tryAll(requests, () => signal.aborted),
    },
    // Each shard of a campaign gets a different seed.
    seed: seed * shard.of + shard.part - 1,
    guided,
    ...(runs === null ? {} : { runsMax: runs }),
    isOver: () => signal.aborted || machine.now() - beganAt >= timeMs,
    onRound: (now) => live.update(() => describe(now, machine.now() - beganAt)),
  });
  live.clear();
  const again = `--seed ${seed}${guided ? '' : ' --no-guided'}${shard.of === 1 ? '' : ` --shard ${shard.part}/${shard.of}`} --runs ${so.runs}`;
  machine.print(`${describe(so, machine.now() - beganAt)}\n`);
  machine.print(
    `to repeat on any number of cores: kontiki fuzz ${again} --time 1440m (this run used --jobs ${jobs})\n`,
  );
  return so;
}

function describe({ runs, virtualMs, pictures, struck, found }: Progress, wallMs: number): string {
  const kinds = [...struck]
    .sort((a, b) => b[1] - a[1])
    .map(([kind, times]) => `${formatCount(times)} ${kind}`);
  const aMinute = Math.round(pictures / Math.max(wallMs / 60_000, 1 / 60));
  return (
    `${formatCount(runs)} runs, ${formatMoment(virtualMs)} of virtual time, ${formatCount(pictures)} coverage signatures ` +
    `(${formatCount(aMinute)} per minute), ${found.size} kinds of violation; faults injected: ${kinds.join(', ') || 'none'}`
  );
}

async function writeFound(
  found: Progress['found'],
  { timeMs }: FuzzRequest,
  folder: string,
  { crew, machine, signal }: With,
): Promise<void> {
  const live = new LiveLine(machine);
  const eachMs = Math.max(SHRINK_LEAST_MS, (timeMs * SHRINK_SHARE) / found.size);
  for (const one of found.values()) {
    const { checker, sentence } = one.violation;
    machine.print(
      `\nVIOLATION ${checker}, first seen after ${formatCount(one.afterRuns)} runs, ${one.times} times in total\n`,
    );
    machine.print(`  ${sentence.split('\n')[0]}\n`);
    live.begin('shrinking the scenario; press Ctrl-C to save it as it is');
    const until = machine.now() + eachMs;
    const smallest = await shrink(crew, one, () => !signal.aborted && machine.now() < until);
    const failed = signal.aborted ? null : await countFailures(crew, smallest);
    live.clear();
    const { candidate, runs } = smallest;
    const name = freeName(folder, `${checker}-${candidate.seed}`);
    const file = join(folder, `${name}.yaml`);
    const shrunk = `shrunk to ${candidate.document.timeline.length} faults in ${formatCount(runs)} runs`;
    try {
      mkdirSync(folder, { recursive: true });
      const schema = relative(folder, join(packageFolder, 'schema', 'scenario.schema.json'));
      machine.prepareFile(file).commit(foundFile(smallest, { name, schema, repeats: failed }));
      machine.print(`  ${shrunk}: ${replayCommand({ file, seed: candidate.seed })}\n`);
    } catch (error) {
      const why = error instanceof FileRefused ? error.message : `${folder}: ${String(error)}`;
      machine.complain(`${why}; the scenario is:\n${toYaml(candidate.document)}`);
    }
  }
}

/**
 * Returns a scenario name that is not yet used in the folder, so that earlier findings, which the user may
 * have edited, are not overwritten.
 */
function freeName(folder: string, wanted: string): string {
  let name = wanted;
  for (let count = 2; existsSync(join(folder, `${name}.yaml`)); count += 1) name = `${wanted}-${count}`;
  return name;
}

async function countFailures(crew: Crew, { candidate }: Shrunk): Promise<{ failed: number; seeds: number }> {
  const scenario = readDocument(candidate.document);
  if (scenario === null) throw new Error('the shrunk scenario is invalid, although it has already been run');
  const seeds = Array.from({ length: REPEATED_SEEDS }, (_, at) => at + 1);
  const outcomes = await crew.tryAll(seeds.map((seed) => ({ scenario, seed })));
  return { failed: outcomes.filter(({ violation }) => violation !== null).length, seeds: seeds.length };
}
