import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ArgumentsOf, CommandDefinition } from '../../cli/command.ts';
import type { CliEnvironment } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { integerOption } from '../../cli/option-values.ts';
import { scratchFolder } from '../../cli/scratch-folder.ts';
import { plant } from '../../lab/kontiki-tests/zoo/plant.ts';
import { parseScenario } from '../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../lab/scenarios/runner/run-scenario.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { refuseInput, runTool } from '../tool.ts';
import { revertedFixes } from './reverted-fixes.ts';

const definition = {
  name: 'fuzz:found',
  description: 'Check that each scenario in scenarios/found fails when its fix is undone, and only then.',
  parameters: {
    '[names...]': 'the scenarios to check (default: all)',
    '--seeds <n>': { help: 'try the seeds from 1 to n, after the one that the file names', default: '20' },
  },
  help: `
Exit codes:
  0  every scenario detects its mutant
  1  a scenario has no mutant, does not detect it, or fails without it
  2  invalid input
  3  the lab itself failed`,
} as const satisfies CommandDefinition;

const folder = join(packageFolder, 'scenarios', 'found');

await runTool(definition, checkAll);

async function checkAll(args: ArgumentsOf<typeof definition>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const seeds = integerOption('--seeds', args.seeds, 0, 1_000_000, problems);
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('.yaml'),
  );
  const files = new Map(paths.map((path) => [basename(path, '.yaml'), join(folder, path)]));
  for (const name of args.names) if (!files.has(name)) problems.push(`there is no scenario named ${name}`);
  if (problems.length > 0) return refuseInput(env, definition, problems);
  let code: ExitCode = exitCode.ok;
  for (const [name, file] of files) {
    if (args.names.length > 0 && !args.names.includes(name)) continue;
    const [isDetected, note] = await check(name, file, seeds);
    env.print(`${isDetected ? 'ok    ' : 'FAILED'} ${name}: ${note}\n`);
    if (!isDetected) code = exitCode.violation;
  }
  return code;
}

async function check(
  name: string,
  file: string,
  seedsMax: number,
): Promise<[isDetected: boolean, note: string]> {
  const mutant = revertedFixes.get(name);
  if (mutant === undefined) return [false, 'add its mutant to tools/fuzz-found/reverted-fixes.ts'];
  const text = readFileSync(file, 'utf8');
  const scenario = parseScenario({ text, file });
  const named = /Seed (\d+)/.exec(text)?.slice(1).map(Number) ?? [];
  // The copy must be inside the package, so that it resolves the same dependencies.
  const copy = scratchFolder(join(packageFolder, '.kontiki'), 'found-', 'a mutated copy of the build');
  try {
    plant(mutant, join(packageFolder, 'dist'), copy);
    const mutated: { runScenario: typeof runScenario } = await import(
      pathToFileURL(join(copy, 'lab/scenarios/runner/run-scenario.js')).href
    );
    for (const seed of [...named, ...Array.from({ length: seedsMax }, (_, at) => at + 1)]) {
      const options = { seed, tellsSteps: false };
      const { verdict, violation } = await mutated.runScenario(scenario, options);
      if (verdict !== 'violated') continue;
      const fixed = await runScenario(scenario, options);
      return fixed.verdict === 'violated'
        ? [false, `seed ${seed} fails without the mutant: ${fixed.violation?.message}`]
        : [true, `seed ${seed} fails ${violation?.checker} with the mutant`];
    }
    return [false, 'no seed fails with the mutant; repair the scenario, or search with more --seeds'];
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
