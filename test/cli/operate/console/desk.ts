import { adminCommand } from '../../../../cli/operate/cluster/admin-command.ts';
import { Desk } from '../../../../cli/operate/console/desk.ts';
import type { Advised } from '../../../../cli/operate/console/protocol.ts';
import type { Arguments } from '../../../../cli/operate/console/watch.ts';
import type { TestEnvironment } from '../../../lab/cli/test-machine.ts';

type Call = (
  name: string,
  request?: object,
) => Promise<{ result?: unknown; failure?: Advised; steps: object[] }>;

/** Runs a script that makes the calls of a page, without HTTP. `call` resolves with the last message, and has the progress in `steps`. */
export async function asPage(
  env: TestEnvironment,
  args: Arguments,
  script: (call: Call) => Promise<void>,
): Promise<void> {
  const code = await adminCommand('console', args, env, async (admin, context) => {
    await using desk = new Desk(admin, args, context);
    await desk.open();
    await script(async (name, request = {}) => {
      const steps: object[] = [];
      await desk.answer(
        name,
        request,
        (message) => steps.push(JSON.parse(JSON.stringify(message))),
        context.signal,
      );
      return { ...steps.pop(), steps };
    });
    return 0;
  });
  if (code !== 0) throw new Error(env.errors.join(''));
}
