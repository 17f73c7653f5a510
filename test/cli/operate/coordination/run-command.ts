import type { CliEnvironment } from '../../../../cli/environment.ts';
import { runProgram } from '../../../../cli/program.ts';
import type { Cluster } from '../../../coordination/cluster.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';

/** Starts a command. Its arguments are the words of `line`. */
export async function start(cluster: Cluster, line: string, openInput?: CliEnvironment['openInput']) {
  const variables = { KONTIKI_ENDPOINTS: 'n1=n1', KONTIKI_GROUP: 'coordination' };
  const env = testMachine({ variables, clientPlatform: cluster.clientPlatform('operator') });
  env.openInput = openInput;
  const { onInterrupt } = env;
  const started = new Promise<void>((resolve) => {
    env.onInterrupt = (callback) => {
      resolve();
      return onInterrupt(callback);
    };
  });
  const code = runProgram(line.split(' '), env, () => Promise.reject());
  // Simulated time does not wait for the import of the command.
  await Promise.race([started, code]);
  const ended = async () => ({
    code: await cluster.settle(code),
    out: env.printed.join(''),
    err: env.errors.join(''),
  });
  return { env, ended };
}

export const run = async (cluster: Cluster, line: string) => (await start(cluster, line)).ended();
