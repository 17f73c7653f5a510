import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { ArgumentsOf, CommandDefinition } from '../../cli/command.ts';
import { type CliEnvironment, interruptible } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { durationOption, invalidOption } from '../../cli/option-values.ts';
import { ProgressLine } from '../../cli/progress-line.ts';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import type { Detection } from '../../lab/kontiki-tests/zoo/detection.ts';
import type { Mutant } from '../../lab/kontiki-tests/zoo/mutant.ts';
import type { MutantRunRequest } from '../../lab/kontiki-tests/zoo/mutant-run.ts';
import { mutants } from '../../lab/kontiki-tests/zoo/mutants.ts';
import { plant } from '../../lab/kontiki-tests/zoo/plant.ts';
import { spellingHint } from '../../src/common/did-you-mean.ts';
import { refuseInput, runTool } from '../tool.ts';
import { zooHeading, zooRow, zooSummary } from './zoo-table.ts';

const definition = {
  name: 'zoo',
  description:
    'Mutation testing: plant known bugs in copies of this build, and check that `fuzz` finds them.',
  parameters: {
    '[mutants...]':
      'names of the mutants (builds with one known bug) to test (default: all except those that only the test suite is expected to catch)',
    '--campaigns <n>': {
      help: 'number of fuzzing campaigns per mutant, each with its own seed',
      default: '5',
    },
    '--time <duration>': { help: 'time limit of each campaign', default: '60s' },
    '--seed <n>': { help: 'seed of the first campaign', default: '1' },
    '--jobs <n>': { help: 'number of mutants to test in parallel', default: '1' },
    '--no-shrink': 'do not shrink the scenario that caught a mutant',
  },
  lastValueWins: true,
  help: `
This command tests the lab, while \`kontiki fuzz\` tests the library.

  npm run zoo -- half-is-a-majority --campaigns 1

Exit codes:
  0    every campaign caught its mutant
  1    a mutant survived a campaign
  2    invalid input
  130  interrupted`,
} as const satisfies CommandDefinition;

const SHRINK_MS = 20_000;
/**
 * The folder of the running build of Kontiki. Mutation testing creates its copies with deliberate bugs next
 * to this folder, so that they resolve the same npm dependencies.
 */
const build = fileURLToPath(new URL('../..', import.meta.url));

/**
 * `npm run zoo` (mutation testing): inserts each known bug into its own copy of the build, and checks whether
 * the general-purpose fuzzer finds it.
 */
async function zooCommand(args: ArgumentsOf<typeof definition>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const parseInteger = (option: string, text: string): number => {
    if (!/^[1-9]\d{0,8}$/.test(text)) problems.push(invalidOption(option, text, 'a positive integer'));
    return Number(text);
  };
  const campaigns = parseInteger('--campaigns', args.campaigns);
  // A number without a unit means seconds in this command.
  const timeMs = durationOption(
    '--time',
    args.time.replace(/^\d+$/, '$&s'),
    problems,
    Number.POSITIVE_INFINITY,
  );
  if (timeMs === 0) problems.push(invalidOption('--time', args.time, 'a positive duration such as 60s'));
  const seed = parseInteger('--seed', args.seed);
  const jobs = parseInteger('--jobs', args.jobs);
  const known = mutants.map(({ name }) => name);
  for (const name of args.mutants) {
    if (!known.includes(name)) problems.push(`there is no mutant named ${name}${spellingHint(name, known)}`);
  }
  if (problems.length > 0) return refuseInput(env, definition, problems);
  const selected = mutants.filter(({ name, testOnly }) =>
    args.mutants.length === 0 ? !testOnly : args.mutants.includes(name),
  );
  const folder = scratchFolder(join(build, '..', '.kontiki'), 'zoo-', 'mutated copies of the build');
  return interruptible(env, async (signal) => {
    const survivors = await fuzzMutants(selected, env, {
      folder,
      jobs,
      signal,
      requests: Array.from({ length: campaigns }, (_, at) => ({
        seed: seed + at,
        timeMs,
        shrinkMs: at === 0 && args.shrink !== false ? SHRINK_MS : 0,
        threads: Math.max(1, Math.floor(availableParallelism() / jobs)),
      })),
    });
    if (signal.aborted) return exitCode.interrupted;
    if (survivors.length === 0) return exitCode.ok;
    env.print(
      `\nmutants that at least one fuzzing campaign missed (${survivors.length}): ${survivors.join(', ')}\n`,
    );
    return exitCode.violation;
  }).finally(() => rmSync(folder, { recursive: true, force: true }));
}

interface ZooPlan {
  readonly folder: string;
  readonly jobs: number;
  readonly signal: AbortSignal;
  readonly requests: readonly Omit<MutantRunRequest, 'instrument'>[];
}

async function fuzzMutants(
  selected: readonly Mutant[],
  env: CliEnvironment,
  plan: ZooPlan,
): Promise<string[]> {
  const progressLine = new ProgressLine(env);
  const survivors: string[] = [];
  const all: Detection[][] = [];
  env.print(zooHeading);
  const waiting = [...selected];
  const work = async (): Promise<void> => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      if (plan.signal.aborted) return;
      progressLine.update(() => `fuzzing mutants; ${waiting.length} not yet started`);
      const into = join(plan.folder, mutant.name);
      plant(mutant, build, into);
      const caught: Detection[] = [];
      try {
        for (const request of plan.requests) {
          caught.push(
            await runCampaignInCopy(into, { ...request, instrument: mutant.instrument }, plan.signal),
          );
        }
      } catch (error) {
        if (!plan.signal.aborted) throw error;
        progressLine.clear();
        return;
      }
      rmSync(into, { recursive: true, force: true });
      progressLine.clear();
      env.print(zooRow(mutant.name, caught));
      all.push(caught);
      if (caught.some(({ checker }) => checker === null)) survivors.push(mutant.name);
    }
  };
  await Promise.all(Array.from({ length: plan.jobs }, work));
  if (all.length > 1) env.print(zooSummary(all));
  return survivors;
}

async function runCampaignInCopy(
  copy: string,
  request: MutantRunRequest,
  signal: AbortSignal,
): Promise<Detection> {
  const workerScript = join(copy, 'lab', 'kontiki-tests', 'zoo', 'worker.js');
  const { stdout } = await promisify(execFile)(process.execPath, [workerScript, JSON.stringify(request)], {
    signal,
    maxBuffer: 16 * 1024 * 1024,
  });
  return JSON.parse(stdout) as Detection;
}

await runTool(definition, zooCommand);
