import { rm } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import { SharedStorage } from '../../../src/host/shared-storage.ts';
import { nodeClock } from '../../../src/platform/node-clock.ts';
import { fileStorage, RecoveryRefused } from '../../../src/storage/index.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf, refuse, untilInterrupted } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { formatBytes } from '../cluster/formats.ts';
import { printableJson, table } from '../cluster/output.ts';
import type { quarantine } from './commands.ts';
import { type ListedCopy, type Quarantines, quarantinesIn, unknownCopy } from './quarantined-copies.ts';
import { storageOf } from './service.ts';

type Arguments = ArgumentsOf<typeof quarantine>;

/** `kontiki quarantine`: lists the quarantined copies of a stopped member, and deletes those that the operator names. */
export function quarantineCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  return untilInterrupted(env, async (signal) => {
    try {
      await listAndDelete(args, env, signal);
      return exitCode.ok;
    } catch (error) {
      if (signal.aborted) throw error;
      if (error instanceof RecoveryRefused) return refuse(env, 'quarantine', [error.message], 'deleted');
      env.printError(`${messageOf(error)}\n`);
      return exitCode.machineFailed;
    }
  });
}

async function listAndDelete(args: Arguments, env: CliEnvironment, signal: AbortSignal): Promise<void> {
  const found = await quarantinesIn(args.directory, signal);
  if (found.whyUnread !== undefined)
    env.printError(
      `Warning: only folders are listed, because the storage cannot be read: ${found.whyUnread}\n`,
    );
  const deleted = chosenIn(found, args);
  for (const copy of deleted) {
    signal.throwIfAborted();
    await deleteCopy(args.directory, copy, found);
    if (!args.json) env.print(`Deleted ${copy.name} (${formatBytes(copy.bytes)}).\n`);
  }
  const copies = found.copies.filter((one) => !deleted.includes(one));
  env.print(`${args.json ? printableJson({ copies, deleted }) : formatCopies(args.directory, copies)}\n`);
}

/** Folders come first in the result, because the deletion of a log needs some free space. */
function chosenIn({ copies, identity, isWaiting }: Quarantines, args: Arguments): ListedCopy[] {
  const names = (args.delete ?? []).map((name) => normalize(name).replace(/[/\\]$/, ''));
  for (const name of names) if (!copies.some((one) => one.name === name)) throw unknownCopy(name, copies);
  if (names.length > 0 && isWaiting && !args.force)
    throw new RecoveryRefused(
      'wrong-options',
      (identity === null
        ? 'No storage here shows that the member has rejoined'
        : 'This member has not rejoined') +
        ' its cluster, so a quarantined copy may be the last one. If `kontiki status` shows ' +
        'that the other members have a leader, repeat the command with --force.',
    );
  return copies.filter(({ name }) => names.includes(name));
}

async function deleteCopy(
  directory: string,
  { name, kind }: ListedCopy,
  { identity }: Quarantines,
): Promise<void> {
  if (kind !== 'log' || identity === null) return rm(join(directory, name), { recursive: true });
  const { id, backend, shards } = identity;
  const storage = fileStorage({ directory: storageOf(directory), backend, shards, reserveBytes: 0 });
  const shared = new SharedStorage(storage, id, nodeClock(), () => {});
  await shared.removeQuarantined(name).finally(() => shared.close());
}

function formatCopies(directory: string, copies: readonly ListedCopy[]): string {
  if (copies.length === 0) return `${directory} has no quarantined copies.`;
  const rows = copies.map(({ name, kind, group, bytes }) => [
    name,
    group === null ? kind : `log of group ${group}`,
    formatBytes(bytes),
  ]);
  return table([['NAME', 'CONTENT', 'SIZE'], ...rows]).join('\n');
}
