import { explore as definition } from '../../../tools/explore/definition.ts';
import { exploreCommand } from '../../../tools/explore/explore.ts';
import { runToolWith } from '../../../tools/tool.ts';
import { type Outcome, outcomeOf } from '../../support/cli.ts';
import { testMachine } from '../cli/test-machine.ts';

/** Runs `npm run explore` in this process, and returns its exit code and output. */
export const explore = async (args: readonly string[], machine = testMachine()): Promise<Outcome> =>
  outcomeOf(await runToolWith(definition, exploreCommand, args, machine), machine);
