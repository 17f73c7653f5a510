import { types } from 'node:util';
import { CoordinationRefused } from '../../../src/coordination/errors.ts';
import type { Coordinator, Entry } from '../../../src/coordination/index.ts';
import { prefixEnd, successor } from '../../../src/coordination/key-order.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { pipedText } from '../cluster/piped-input.ts';
import type { kvDel, kvGet, kvPut, kvWatch } from './commands.ts';
import { coordinatorCommand, selectorOf } from './coordinator-command.ts';

const ONE_SELECTOR = 'exactly one of a key, --prefix and --all';

export function kvGetCommand(args: ArgumentsOf<typeof kvGet>, env: CliEnvironment): Promise<ExitCode> {
  return coordinatorCommand('kv get', args, env, (problems) => {
    const selector = selectorOf(args, ONE_SELECTOR, problems);
    const at = revisionOption('--revision', args.revision, 1, problems);
    return async ({ kv }, { output, signal }) => {
      const { revision, entries } = await kv.list({ ...selector, revision: at, signal });
      const json = { revision, entries: entries.map(withJsonValue) };
      if (entries.length === 0) {
        output.note(args.name === undefined ? 'No key matches.' : `The key ${args.name} does not exist.`);
        output.result(json, []);
        return args.name === undefined ? exitCode.ok : exitCode.refused;
      }
      output.result(
        json,
        args.name === undefined ? tableOf(entries) : entries.map(({ value }) => textOf(value)),
      );
      return exitCode.ok;
    };
  });
}

export function kvPutCommand(args: ArgumentsOf<typeof kvPut>, env: CliEnvironment): Promise<ExitCode> {
  return coordinatorCommand('kv put', args, env, (problems) => {
    const isDash = args.value === '-';
    const given = args.parse && !isDash ? parsed(args.value, problems) : args.value;
    const ifRevision = revisionOption('--if-revision', args.ifRevision, 0, problems);
    return async ({ kv }, context) => {
      const { output, signal } = context;
      const value = isDash ? await valueOfDash(args, env, context) : given;
      const { revision } = await kv.put(args.name, value, {
        ...(ifRevision !== undefined && { ifRevision }),
        signal,
      });
      output.result({ revision }, [`Set ${args.name} at revision ${revision}.`]);
      return exitCode.ok;
    };
  });
}

/** No key can hold more than 4 MiB, but the JSON of a value can be several times as long as its encoding. */
const PIPED_BYTES_MAX = 32 * 2 ** 20;
const SILENCE_MS_MAX = 10_000;

/**
 * A pipe that stays silent can belong to a slow program, or be the unused input of a script that means a plain dash. Any guess
 * could overwrite the key with the wrong value, so the command fails instead.
 */
async function valueOfDash(
  { parse }: ArgumentsOf<typeof kvPut>,
  env: CliEnvironment,
  { connection, clock, signal }: ClusterContext,
): Promise<unknown> {
  const msMax = connection.requestTimeoutMs ?? SILENCE_MS_MAX;
  const problem =
    `the value - stands for standard input, which is open but has sent nothing for ${msMax} ms. ` +
    'To wait longer, raise --timeout. To store a dash, put -- before it';
  const text = await pipedText(env, {
    bytesMax: PIPED_BYTES_MAX,
    signal,
    silence: { clock, msMax, problem },
  });
  // After `--`, the environment has no input.
  if (env.openInput === undefined && !parse) return '-';
  if (text === null)
    throw new InvalidInput(
      'the value - stands for standard input, but found no data there. To store a dash, put -- before it',
    );
  if (!parse) return text;
  const problems: string[] = [];
  const value = parsed(text, problems);
  if (problems.length > 0) throw new InvalidInput(...problems);
  return value;
}

export function kvDelCommand(args: ArgumentsOf<typeof kvDel>, env: CliEnvironment): Promise<ExitCode> {
  return coordinatorCommand('kv del', args, env, (problems) => {
    const selector = selectorOf(args, 'either a key or --prefix', problems);
    const ifRevision = revisionOption('--if-revision', args.ifRevision, 0, problems);
    if (ifRevision !== undefined && args.prefix !== undefined)
      problems.push('--if-revision: expected a key instead of --prefix');
    if (args.inPages && args.prefix === undefined) problems.push('--in-pages: expected --prefix');
    return async ({ kv }, context) => {
      const { output, signal } = context;
      const { revision, deleted } = await (args.inPages && args.prefix !== undefined
        ? deleteInPages(kv, args.prefix, context)
        : kv
            .delete(selector, { ...(ifRevision !== undefined && { ifRevision }), signal })
            .catch((error: unknown) => {
              if (
                !(
                  error instanceof CoordinationRefused &&
                  error.reason === 'transaction-too-large' &&
                  args.prefix
                )
              )
                throw error;
              throw new CoordinationRefused(
                error.reason,
                `${error.message}; to delete them in several writes, add --in-pages`,
              );
            }));
      const keys = deleted === 1 ? '1 key' : `${deleted} keys`;
      output.result({ revision, deleted }, [
        deleted === 0 ? 'No key matches.' : `Deleted ${keys} at revision ${revision}.`,
      ]);
      return exitCode.ok;
    };
  });
}

/** Half of what one write may delete, which leaves room for keys that are added between the read and the write. */
const PAGE_KEYS = 5000;

async function deleteInPages(
  kv: Coordinator['kv'],
  prefix: string,
  { output, signal }: ClusterContext,
): Promise<{ revision: number; deleted: number }> {
  const end = prefixEnd(prefix);
  let total = 0;
  try {
    // The position only moves forward, so a writer that puts deleted keys back cannot keep the command running.
    for (let from = prefix; ;) {
      const page = await kv.range({ from, ...(end === null ? {} : { to: end }), limit: PAGE_KEYS, signal });
      const last = page.entries.at(-1);
      if (last === undefined) return { revision: page.revision, deleted: total };
      const to = successor(last.key);
      const { revision, deleted } = await kv.delete({ from, to }, { signal });
      total += deleted;
      if (page.next === null) return { revision, deleted: total };
      output.progress(() => `deleted ${total} keys, ${page.count - deleted} to go`);
      from = to;
    }
  } catch (error) {
    if (total > 0) output.note(`Deleted ${total} keys so far. Run the command again to delete the rest.`);
    throw error;
  }
}

export function kvWatchCommand(args: ArgumentsOf<typeof kvWatch>, env: CliEnvironment): Promise<ExitCode> {
  return coordinatorCommand('kv watch', args, env, (problems) => {
    const selector = selectorOf(args, ONE_SELECTOR, problems);
    const fromRevision = revisionOption('--from-revision', args.fromRevision, 1, problems);
    if (fromRevision !== undefined && args.initial)
      problems.push('expected only one of --initial and --from-revision');
    return async ({ kv }, { output, signal }) => {
      const watch = kv.watch({ ...selector, fromRevision, initial: args.initial, signal });
      await watch.ready();
      output.note('Watching. Press Ctrl-C to stop.');
      for await (const change of watch) {
        const line = `${change.revision} ${change.type} ${change.key}`;
        if (change.type === 'delete') output.record(change, [line]);
        else output.record(withJsonValue(change), [`${line} ${textOf(change.value)}`]);
      }
      return exitCode.ok;
    };
  });
}

function revisionOption(
  option: string,
  text: string | undefined,
  min: number,
  problems: string[],
): number | undefined {
  return text === undefined ? undefined : integerOption(option, text, min, Number.MAX_SAFE_INTEGER, problems);
}

function parsed(text: string, problems: string[]): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    problems.push(`--parse: the value is not JSON: ${messageOf(error)}`);
    return null;
  }
}

function tableOf(entries: readonly Entry<unknown>[]): string[] {
  const rows = entries.map(({ key, modRevision, lease, value }) => [
    key,
    modRevision,
    lease ?? '-',
    typedTextOf(value),
  ]);
  return table([['KEY', 'REVISION', 'LEASE', 'VALUE'], ...rows]);
}

const withJsonValue = (entry: Entry<unknown>): Entry<unknown> => ({ ...entry, value: jsonOf(entry.value) });
const textOf = (value: unknown): string =>
  typeof value === 'string' ? value : JSON.stringify(jsonOf(value));

/** Only a string has quotes, so a bigint, a date or NaN does not look like one. */
export function typedTextOf(value: unknown): string {
  const json = jsonOf(value);
  if (value === undefined || typeof value === 'bigint') return `${value}${value === undefined ? '' : 'n'}`;
  return typeof json === 'string' && typeof value !== 'string' ? json : JSON.stringify(json);
}

/** Converts the values of the default codec that `JSON.stringify` would drop, garble or refuse. */
export function jsonOf(value: unknown): unknown {
  if (value === undefined || value === null) return null;
  if (typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return value;
  if (typeof value !== 'object' || value instanceof RegExp || value instanceof Error) return String(value);
  if (value instanceof Date) return value.toJSON();
  if (types.isArrayBuffer(value)) return jsonOf(new Uint8Array(value));
  if (ArrayBuffer.isView(value))
    return { base64: Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64') };
  if (Array.isArray(value) || value instanceof Set) return Array.from(value, jsonOf);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, jsonOf(field)]));
}
