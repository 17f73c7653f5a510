import type { Selection } from '../../../src/definition/admin/protocol.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, interruptible } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { type ClusterContext, clusterCommand, reportFailure } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { Output } from '../cluster/output.ts';
import { pipedText, STANDARD_INPUT } from '../cluster/piped-input.ts';
import { BackupRows } from './backup-rows.ts';
import { ClusterRows } from './cluster-rows.ts';
import type { rows } from './commands.ts';
import { correctRow, itemFrom, type RequestedCorrection } from './correct-row.ts';
import { printRows } from './print-rows.ts';
import { parseKey } from './row-text.ts';

type Arguments = ArgumentsOf<typeof rows>;

/** The text of the largest row can be about 20 times as long as its encoding. */
const FILE_BYTES_MAX = 32 * 2 ** 20;

/** `kontiki rows`: prints the tables of a definition, or corrects one row. */
export function rowsCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const output = new Output(env, args.json === true);
  return interruptible(env, (signal) =>
    run(args, env, { output, signal })
      .catch((error: unknown) => reportFailure(error, 'rows', args.group, { output, signal }))
      .finally(() => output.clearProgress()),
  );
}

async function run(
  args: Arguments,
  env: CliEnvironment,
  own: Pick<ClusterContext, 'output' | 'signal'>,
): Promise<ExitCode> {
  const [first, second] = args.words;
  // Without a second word, `put` and `delete` can only be the names of tables.
  if ((first === 'put' || first === 'delete') && second !== undefined) {
    const requested = await correctionOf(first, args, env, own.signal);
    return onCluster(`rows ${first}`, args, env, (rows, { output }) => correctRow(rows, requested, output));
  }
  const selection = selectionOf(args);
  if (args.backup === undefined)
    return onCluster('rows', args, env, async (rows, context) => {
      await printRows(rows, selection, { ...context, env });
      return exitCode.ok;
    });
  if (args.key !== undefined && args.cert === undefined)
    throw new InvalidInput("--key names the private key for TLS. Write a row's key after its table");
  const backup = new BackupRows({ ...own, path: args.backup, group: args.group, clusterId: args.clusterId });
  await printRows(backup, selection, { ...own, env });
  return exitCode.ok;
}

function onCluster(
  name: string,
  args: Arguments,
  env: CliEnvironment,
  work: (rows: ClusterRows, context: ClusterContext) => Promise<ExitCode>,
): Promise<ExitCode> {
  const withRows = (context: ClusterContext): Promise<ExitCode> => {
    const rows = new ClusterRows(context);
    return work(rows, context).finally(() => rows.close());
  };
  return clusterCommand(name, args, env, withRows, { api: 'admin' });
}

function selectionOf({ words, prefix, file, confirm }: Arguments): Selection | null {
  const [table, key] = words;
  checkLength(words, 2);
  if ((file ?? confirm) !== undefined)
    throw new InvalidInput('--file and --confirm need put or delete, and then a table');
  if (prefix !== undefined && words.length !== 1)
    throw new InvalidInput('--prefix: expected a table, and no key');
  if (table === undefined) return null;
  if (prefix !== undefined) return { table, prefix: parseKey(prefix, '--prefix') };
  return key === undefined ? { table } : { table, key: parseKey(key, 'the key') };
}

async function correctionOf(
  action: 'put' | 'delete',
  args: Arguments,
  env: CliEnvironment,
  signal: AbortSignal,
): Promise<RequestedCorrection> {
  const { words, file, confirm } = args;
  const [, table = '', text] = words;
  checkLength(words, 3);
  if (args.backup !== undefined) throw new InvalidInput(`--backup: ${action} changes only a running cluster`);
  if (args.prefix !== undefined) throw new InvalidInput(`--prefix: ${action} changes only one row`);
  if (action === 'delete') {
    if (file !== undefined) throw new InvalidInput('--file: delete takes a key');
    const key = text === undefined ? undefined : parseKey(text, 'the key');
    return { correction: { action, table, key }, row: undefined, confirm };
  }
  if ((text === undefined) === (file === undefined))
    throw new InvalidInput('expected a table, and then either a row or --file');
  const row =
    (text ?? file) === '-'
      ? await pipedRow(env, signal)
      : itemFrom(text ?? env.readText(file as string, 'json', FILE_BYTES_MAX), file ?? 'the row');
  return { correction: { action, table }, row, confirm };
}

async function pipedRow(env: CliEnvironment, signal: AbortSignal): Promise<Uint8Array> {
  const text = await pipedText(env, { bytesMax: FILE_BYTES_MAX, signal });
  if (text === null) throw new InvalidInput('expected a row on standard input, but found no data');
  return itemFrom(text, STANDARD_INPUT);
}

function checkLength(words: readonly string[], lengthMax: number): void {
  if (words.length > lengthMax)
    throw new InvalidInput(
      `found too many arguments. A row, or a key with several parts, is one argument, such as '["oslo",7]'`,
    );
}
