import type { IndexSelection, Selection } from '../../../src/definition/protocol/admin.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, interruptible } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { type ClusterContext, clusterCommand, reportFailure } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { Output } from '../cluster/output.ts';
import { pipedText, STANDARD_INPUT } from '../cluster/piped-input.ts';
import { AT_NEEDS_ARCHIVE, asInput, openBackupOrMoment } from '../past/open-backup.ts';
import { BackupRows } from './backup-rows.ts';
import { ClusterRows } from './cluster-rows.ts';
import type { rows } from './commands.ts';
import { correctRow, type RequestedCorrection } from './correct-row.ts';
import { tryImport } from './import/dry-run.ts';
import { importRows } from './import/import-rows.ts';
import { InputText } from './import/input-text.ts';
import { printRows } from './print-rows.ts';
import { itemFrom, ROW_TEXT_MAX } from './row-item.ts';
import { parseKey, parseValue } from './row-text.ts';

type Arguments = ArgumentsOf<typeof rows>;

/** `kontiki rows`: prints the tables of a definition, corrects one row, or imports many. */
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
  const [first, second, third] = args.words;
  if (args.at !== undefined && args.backup === undefined) throw new InvalidInput(AT_NEEDS_ARCHIVE);
  // With fewer words, `import` is the name of a table, and the second word is a key.
  if (first === 'import' && second !== undefined && third !== undefined) {
    checkImport(args);
    const requested = { table: second, input: new InputText(third, env), force: args.force === true };
    const work = args.dryRun ? tryImport : importRows;
    return onCluster('rows import', args, env, (rows, context) => work(rows, requested, context));
  }
  if (args.dryRun)
    throw new InvalidInput(
      '--dry-run: expected `kontiki rows import TABLE FILE`. Without --confirm, put and delete change nothing',
    );
  if (args.force) throw new InvalidInput('--force: expected `kontiki rows import TABLE FILE`');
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
  const { backup: path, group, clusterId } = args;
  const { source } = await openBackupOrMoment(path, args, own).catch((error) =>
    Promise.reject(asInput(error)),
  );
  const backup = new BackupRows({ ...own, source, path, group, clusterId });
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

function selectionOf({
  words,
  prefix,
  index,
  backup,
  file,
  confirm,
}: Arguments): Selection | IndexSelection | null {
  const [table, key] = words;
  checkLength(words, 2);
  if ((file ?? confirm) !== undefined)
    throw new InvalidInput(
      '--file and --confirm need put or delete, and then a table. An import is `kontiki rows import TABLE FILE`',
    );
  if (prefix !== undefined && words.length !== 1)
    throw new InvalidInput('--prefix: expected a table, and no key');
  if (index !== undefined && table === undefined) throw new InvalidInput('--index: expected a table');
  if (index !== undefined && backup !== undefined)
    throw new InvalidInput('--index: a backup holds no indexes, so export its table and filter the lines');
  if (table === undefined) return null;
  return {
    table,
    ...(index !== undefined && { index }),
    ...(prefix !== undefined && { prefix: parseKey(prefix, '--prefix') }),
    ...(key !== undefined && { key: parseKey(key, 'the key') }),
  };
}

function checkImport(args: Arguments): void {
  if (args.words.length > 3)
    throw new InvalidInput('import takes one file. Join several with `cat`, and pass - as the file');
  if (args.backup !== undefined)
    throw new InvalidInput('--backup: first export the rows of the backup to a file, and then import that');
  const flag = (['prefix', 'index', 'file', 'confirm'] as const).find((name) => args[name] !== undefined);
  if (flag !== undefined) throw new InvalidInput(`--${flag}: import takes only a table and a file`);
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
  if (args.index !== undefined) throw new InvalidInput(`--index: ${action} finds a row only by its own key`);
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
      : rowFrom(text ?? env.readText(file as string, 'json', ROW_TEXT_MAX), file ?? 'the row');
  return { correction: { action, table }, row, confirm };
}

async function pipedRow(env: CliEnvironment, signal: AbortSignal): Promise<Uint8Array> {
  const text = await pipedText(env, { bytesMax: ROW_TEXT_MAX, signal });
  if (text === null) throw new InvalidInput('expected a row on standard input, but found no data');
  return rowFrom(text, STANDARD_INPUT);
}

function rowFrom(text: string, source: string): Uint8Array {
  return Buffer.from(itemFrom(parseValue(text, source), source), 'latin1');
}

function checkLength(words: readonly string[], lengthMax: number): void {
  if (words.length > lengthMax)
    throw new InvalidInput(
      `found too many arguments. A row, or a key with several parts, is one argument, such as '["oslo",7]'`,
    );
}
