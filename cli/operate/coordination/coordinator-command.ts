import { type Client, connect } from '../../../src/client/index.ts';
import { ReadFailed } from '../../../src/common/errors.ts';
import { Coordinator } from '../../../src/coordination/coordinator.ts';
import type { KeySelector } from '../../../src/coordination/index.ts';
import type { CoordinationQuery } from '../../../src/coordination/protocol.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ExitCode } from '../../exit-code.ts';
import { type ClusterContext, clusterCommand } from '../cluster/cluster-command.ts';
import type { ConnectionArguments } from '../cluster/connection.ts';
import { InvalidInput } from '../cluster/failures.ts';

type Work = (coordinator: Coordinator, context: ClusterContext) => Promise<ExitCode>;

/**
 * Runs a command with a `Coordinator`.
 *
 * @param prepare - Checks the arguments before anything connects, and returns the command's work.
 */
export function coordinatorCommand(
  name: string,
  args: ConnectionArguments,
  env: CliEnvironment,
  prepare: (problems: string[]) => Work,
): Promise<ExitCode> {
  const problems: string[] = [];
  const work = prepare(problems);
  return clusterCommand(
    name,
    args,
    env,
    async (context) => {
      const { connection, signal } = context;
      const client = connect<unknown, unknown, unknown, unknown>(connection);
      const coordinator = new Coordinator(client, { platform: connection.platform });
      try {
        await requireCoordination(client, coordinator, signal);
        return await work(coordinator, context);
      } finally {
        await coordinator.close();
        await client.close();
      }
    },
    { problems },
  );
}

/** Reads before any write, because a command that another state machine does not expect can stop all its replicas. */
async function requireCoordination(
  client: Client<unknown, unknown, unknown, unknown>,
  coordinator: Coordinator,
  signal: AbortSignal,
): Promise<void> {
  let cause = '';
  try {
    const status = await coordinator.status({ signal });
    if (typeof status?.settings?.lockRequestsMax === 'number') return;
  } catch (error) {
    // The command itself may not need the grant of the status. Every caller may read the revision, but only of this state machine.
    if (error instanceof ReadFailed && error.reason === 'not-allowed')
      return void (await client.read(['revision'] satisfies CoordinationQuery, { signal }));
    if (!(error instanceof ReadFailed && error.reason === 'query-failed')) throw error;
    cause = ` (${error.message})`;
  }
  throw new InvalidInput(
    `the group does not run kontiki/coordination${cause}: check --endpoints and --group`,
  );
}

/**
 * Returns the keys that the arguments select, and appends a problem unless they do so in exactly one way.
 *
 * @param expected - The ways that the command offers, for that problem's message.
 */
export function selectorOf(
  {
    name: key,
    prefix,
    all,
  }: Readonly<{ name?: string | undefined; prefix?: string | undefined; all?: boolean | undefined }>,
  expected: string,
  problems: string[],
): KeySelector {
  if ([key !== undefined, prefix !== undefined, all === true].filter(Boolean).length !== 1)
    problems.push(`expected ${expected}`);
  if (key !== undefined) return { key };
  return prefix === undefined ? {} : { prefix };
}
