import { inspect, isDeepStrictEqual } from 'node:util';
import type { ArgumentsOf, CommandDefinition } from '../../cli/command.ts';
import type { CliEnvironment } from '../../cli/environment.ts';
import { type ExitCode, exitCode } from '../../cli/exit-code.ts';
import { integerOption, SEED_MAX } from '../../cli/option-values.ts';
import { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import { formatCount } from '../../src/tooling/quantities.ts';
import { refuseInput, runTool } from '../tool.ts';
import { etcdVersion } from './etcd-server.ts';
import { startEtcd } from './etcd-store.ts';
import { OperationGenerator } from './generate.ts';
import { startKontiki } from './kontiki-store.ts';
import type { Operation, Outcome, Store } from './operations.ts';

const definition = {
  name: 'campaign etcd',
  description:
    'Send the same random operations to kontiki/coordination and to a real etcd, and compare the results.',
  parameters: {
    '--operations <n>': { help: 'number of operations', default: '10000' },
    '--seed <n>': { help: 'seed of the operations', default: '1' },
  },
  help: `
The campaign starts its own etcd server on loopback, and stops at the first difference.
It needs the etcd program on the PATH. On Debian: apt-get install etcd-server

Exit codes:
  0    all results agree
  1    a result differs
  2    invalid input, or etcd is not installed
  3    the campaign itself failed`,
} as const satisfies CommandDefinition;

/** A watch that has lost its last event never answers. */
const ANSWER_WITHIN_MS = 30_000;

await runTool(definition, runCampaign);

async function runCampaign(args: ArgumentsOf<typeof definition>, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const count = integerOption('--operations', args.operations, 1, 100_000_000, problems);
  const seed = integerOption('--seed', args.seed, 0, SEED_MAX, problems);
  const version = etcdVersion();
  if (version === null)
    problems.push(
      'The etcd program is not on the PATH. On Debian, install it with: apt-get install etcd-server',
    );
  if (problems.length > 0) return refuseInput(env, definition, problems);

  env.print(`Comparing ${formatCount(count)} operations with etcd ${version}, seed ${seed}\n`);
  const random = SimulatedRandom.fromSeed(seed);
  const etcd = await startEtcd();
  try {
    const kontiki = await startKontiki(random.stream('routes'));
    const operations = new OperationGenerator(random.stream('operations')).operations(count);
    return await compare(operations, { kontiki, etcd }, env).finally(() => kontiki.close());
  } finally {
    await etcd.close();
  }
}

async function compare(
  operations: Generator<Operation, void, Outcome>,
  { kontiki, etcd }: { kontiki: Store; etcd: Store },
  env: CliEnvironment,
): Promise<ExitCode> {
  const tally = new Map<string, number>();
  let count = 0;
  let changes = 0;
  let revision = 1;
  for (let next = operations.next(); !next.done;) {
    const operation = next.value;
    const [actual, expected] = await Promise.all([outcomeOf(kontiki, operation), outcomeOf(etcd, operation)]);
    count += 1;
    if (!isDeepStrictEqual(actual, expected)) {
      const details = inspect(
        { operation, kontiki: actual, etcd: expected },
        { depth: null, maxArrayLength: null },
      );
      env.printError(`Operation ${count} differs, after revision ${revision}:\n${details}\n`);
      return exitCode.violation;
    }
    const label = labelOf(operation, expected);
    tally.set(label, (tally.get(label) ?? 0) + 1);
    for (const item of expected.revisions ?? []) changes += item.changes.length;
    revision = Math.max(revision, expected.revision ?? 0);
    next = operations.next(expected);
  }
  for (const [label, times] of [...tally].sort()) env.print(`${formatCount(times).padStart(9)}  ${label}\n`);
  const extent = `${formatCount(revision)} revisions and ${formatCount(changes)} watched changes`;
  env.print(`All ${formatCount(count)} operations agree, with ${extent}.\n`);
  return exitCode.ok;
}

function labelOf({ kind }: Operation, { refused, succeeded }: Outcome): string {
  if (refused !== undefined) return `${kind}, refused: ${refused}`;
  return succeeded === false ? `${kind}, failure branch` : kind;
}

function outcomeOf(store: Store, operation: Operation): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => resolve({ refused: `${store.name} did not answer in time` }),
      ANSWER_WITHIN_MS,
    );
    store
      .run(operation)
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}
