import { once } from 'node:events';
import { tokenIn } from '../../../lab/worlds/toxiproxy/client.ts';
import { BadBody, decode } from '../../../lab/worlds/toxiproxy/go-json.ts';
import { Refusal } from '../../../lab/worlds/toxiproxy/refusal.ts';
import { configure, Toxiproxy } from '../../../lab/worlds/toxiproxy/server.ts';
import { reportingTo } from '../../../lab/worlds/toxiproxy/upstream-failures.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { isLoopback } from '../../../src/transport/address.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, interruptible, messageOf, refuse } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { toxiproxy as definition } from './commands.ts';

const STEPS = 2 ** 30;
const EXAMPLE = '[{"name": "database", "listen": "127.0.0.1:5433", "upstream": "127.0.0.1:5432"}]';

/** `kontiki toxiproxy`: serves the Toxiproxy API until Ctrl-C. */
export async function toxiproxyCommand(
  { host, port, config, seed }: ArgumentsOf<typeof definition>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const fail = (reason: string): ExitCode => refuse(env, 'toxiproxy', [reason], 'started');
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) {
    return fail(`--port: found ${JSON.stringify(port)}, expected a number up to 65535`);
  }
  if (seed !== undefined && !/^\d{1,9}$/.test(seed)) {
    return fail(`--seed: found ${JSON.stringify(seed)}, expected a non-negative integer`);
  }
  const random = seed === undefined ? null : SimulatedRandom.fromSeed(Number(seed)).stream('toxiproxy');
  const authToken = tokenIn(env.variables);
  let toxiproxy: Toxiproxy;
  try {
    toxiproxy = await Toxiproxy.start({
      host,
      port: Number(port),
      authToken,
      ...reportingTo((message) => env.printError(`kontiki toxiproxy: ${message}.\n`)),
      ...(random === null ? {} : { random: () => random.integer(0, STEPS) / STEPS }),
    });
  } catch (error) {
    return fail(describeListenError({ host, port }, error));
  }
  try {
    if (config !== undefined) await configure(toxiproxy, decode(env.readText(config)));
  } catch (error) {
    await toxiproxy.close();
    if (error instanceof FileRefused) return fail(error.message);
    if (error instanceof Refusal && error.status >= 500) return fail(`${config}: ${error.message}`);
    if (error instanceof BadBody || error instanceof Refusal)
      return fail(`${config}: ${error.message}; expected a list such as ${EXAMPLE}`);
    throw error;
  }
  if (authToken === '' && !isLoopback({ host, port: Number(port) }))
    env.printError(
      'kontiki toxiproxy: other machines can use the API to open a proxy to any address. Set TOXIPROXY_AUTH_TOKEN to require a token.\n',
    );
  const protection = authToken === '' ? '' : ', and requires the token in TOXIPROXY_AUTH_TOKEN';
  env.print(`Toxiproxy's API is at ${toxiproxy.url}${protection}. Press Ctrl-C to stop.\n`);
  await interruptible(env, (signal) => once(signal, 'abort'));
  await toxiproxy.close();
  return exitCode.interrupted;
}

function describeListenError(
  { host, port }: { readonly host: string; readonly port: string },
  error: unknown,
): string {
  switch ((error as NodeJS.ErrnoException).code) {
    case 'EADDRINUSE':
      return `--port: port ${port} is in use, perhaps by another Toxiproxy; --port 0 picks a free port`;
    case 'EACCES':
      return `--port: no permission to listen on port ${port}; choose a port above 1023`;
    case 'ENOTFOUND':
    case 'EADDRNOTAVAIL':
      return `--host: found ${JSON.stringify(host)}, expected a name or an address of this machine`;
    default:
      return `the API cannot listen on ${host}, port ${port}: ${messageOf(error)}`;
  }
}
