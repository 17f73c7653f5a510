// The entry point of `npm run quotations`.
import { join } from 'node:path';
import { exitCode } from '../../cli/exit-code.ts';
import { probes } from '../../lab/kontiki-tests/fuzz/situations.ts';
import { mutants } from '../../lab/kontiki-tests/zoo/mutants.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { revertedFixes } from '../fuzz-found/reverted-fixes.ts';
import { runTool } from '../tool.ts';
import { staleQuotations } from './stale-quotations.ts';

const definition = {
  name: 'quotations',
  description: 'Check that the compiled text that each mutant and situation quotes occurs once in the build.',
  parameters: {},
} as const;

await runTool(definition, async (_, env) => {
  const all = [...new Set([...mutants, ...revertedFixes.values()])].filter((one) => one !== undefined);
  const problems = staleQuotations(join(packageFolder, 'dist'), all, probes);
  if (problems.length === 0) {
    env.print(`The quotations of ${all.length} mutants and ${probes.length} situations match the build.\n`);
    return exitCode.ok;
  }
  env.printError(
    `${problems.join('\n\n')}\n\nThe paths and lines are those of dist. Update the mutants in lab/kontiki-tests/zoo/mutants or ` +
      'tools/fuzz-found/reverted-fixes.ts, including the code that they plant, and the situations in lab/scenarios/features.\n',
  );
  return exitCode.violation;
});
