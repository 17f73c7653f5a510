import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { didYouMean } from '../scenario/did-you-mean.ts';
import type { Animal } from '../zoo/animal.ts';
import { animals } from '../zoo/animals.ts';
import type { Catch } from '../zoo/catch.ts';
import type { HuntRequest } from '../zoo/hunt.ts';
import { plant } from '../zoo/plant.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { LiveLine } from './live-line.ts';
import type { Machine } from './machine.ts';
import { scratchFolder } from './scratch-folder.ts';
import { zooHeading, zooRow, zooSummary } from './zoo-table.ts';

export interface ZooArguments {
  readonly names: readonly string[];
  readonly campaigns: string;
  readonly time: string;
  readonly seed: string;
  readonly jobs: string;
  readonly guided: boolean;
  readonly shrink: boolean;
}

const SHRINK_MS = 20_000;
/**
 * The folder of this build. Mutated copies are created next to it, so that they resolve the same
 * dependencies.
 */
const build = fileURLToPath(new URL('../..', import.meta.url));

/**
 * `kontiki zoo`: plants each known bug in a copy of the build, and checks whether the general-purpose fuzzer
 * finds it.
 */
export async function zooCommand(written: ZooArguments, machine: Machine): Promise<ExitCode> {
  const mistakes: string[] = [];
  const whole = (option: string, text: string): number => {
    if (!/^[1-9]\d{0,8}$/.test(text)) {
      mistakes.push(`${option}: found ${JSON.stringify(text)}, expected a positive integer`);
    }
    return Number(text);
  };
  const campaigns = whole('--campaigns', written.campaigns);
  const timeMs = whole('--time', written.time.replace(/s$/, '')) * 1_000;
  const seed = whole('--seed', written.seed);
  const jobs = whole('--jobs', written.jobs);
  for (const name of written.names) {
    if (animals.some((animal) => animal.name === name)) continue;
    const meant = didYouMean(
      name,
      animals.map((animal) => animal.name),
    );
    mistakes.push(`there is no mutant named ${name}${meant === null ? '' : `; did you mean ${meant}?`}`);
  }
  if (mistakes.length > 0) {
    machine.complain(`${mistakes.join('\n')}\nNothing was run. See \`kontiki zoo --help\` for usage.\n`);
    return exitCode.badInput;
  }
  const asked = animals.filter(({ name }) => written.names.length === 0 || written.names.includes(name));
  const folder = scratchFolder(join(build, '..', '.kontiki'), 'zoo-', 'mutated copies of the build');
  const interrupt = new AbortController();
  const stopListening = machine.onInterrupt(() => interrupt.abort());
  try {
    const survivors = await huntAll(asked, machine, {
      folder,
      jobs,
      signal: interrupt.signal,
      requests: Array.from({ length: campaigns }, (_, at) => ({
        seed: seed + at,
        timeMs,
        guided: written.guided,
        shrinkMs: at === 0 && written.shrink ? SHRINK_MS : 0,
        threads: Math.max(1, Math.floor(availableParallelism() / jobs)),
      })),
    });
    if (interrupt.signal.aborted) return exitCode.interrupted;
    if (survivors.length === 0) return exitCode.ok;
    machine.print(`\n${survivors.length} not caught in every campaign: ${survivors.join(', ')}\n`);
    return exitCode.violation;
  } finally {
    stopListening();
    rmSync(folder, { recursive: true, force: true });
  }
}

interface Hunt {
  readonly folder: string;
  readonly jobs: number;
  readonly signal: AbortSignal;
  readonly requests: readonly Omit<HuntRequest, 'instrument'>[];
}

async function huntAll(asked: readonly Animal[], machine: Machine, hunt: Hunt): Promise<string[]> {
  const live = new LiveLine(machine);
  const survivors: string[] = [];
  const all: Catch[][] = [];
  machine.print(zooHeading);
  const waiting = [...asked];
  const work = async (): Promise<void> => {
    for (let animal = waiting.shift(); animal !== undefined; animal = waiting.shift()) {
      if (hunt.signal.aborted) return;
      live.update(() => `fuzzing mutants; ${waiting.length} waiting`);
      const into = join(hunt.folder, animal.name);
      plant(animal, build, into);
      const caught: Catch[] = [];
      try {
        for (const request of hunt.requests) {
          caught.push(await huntOne(into, { ...request, instrument: animal.instrument }, hunt.signal));
        }
      } catch (error) {
        if (!hunt.signal.aborted) throw error;
        live.clear();
        return;
      }
      rmSync(into, { recursive: true, force: true });
      live.clear();
      machine.print(zooRow(animal.name, caught));
      all.push(caught);
      if (caught.some(({ checker }) => checker === null)) survivors.push(animal.name);
    }
  };
  await Promise.all(Array.from({ length: hunt.jobs }, work));
  if (all.length > 1) machine.print(zooSummary(all));
  return survivors;
}

async function huntOne(copy: string, request: HuntRequest, signal: AbortSignal): Promise<Catch> {
  const hunter = join(copy, 'lab', 'zoo', 'hunter.js');
  const { stdout } = await promisify(execFile)(process.execPath, [hunter, JSON.stringify(request)], {
    signal,
    maxBuffer: 16 * 1024 * 1024,
  });
  return JSON.parse(stdout) as Catch;
}
