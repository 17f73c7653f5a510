import { rm } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import { SharedStorage } from '../../../src/host/shared-storage.ts';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { bytesIn } from '../../../src/storage/disk/quarantined-folders.ts';
import { isDiskFull } from '../../../src/storage/disk/refusals.ts';
import { releaseSpareSpace, SPARE_SPACE } from '../../../src/storage/disk/spare-space.ts';
import { fileStorage, RecoveryRefused } from '../../../src/storage/index.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf, refuse, untilInterrupted } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { formatBytes } from '../cluster/formats.ts';
import { printableJson } from '../cluster/output.ts';
import type { quarantine } from './commands.ts';
import { type ListedCopy, type Quarantines, quarantinesIn, unknownCopy } from './quarantined-copies.ts';
import { storageOf } from './service.ts';

type Arguments = ArgumentsOf<typeof quarantine>;

/** The storage's own records can grow by about this much while a log is deleted. */
const NEGLIGIBLE_BYTES = 512 * 1024;

/** `kontiki quarantine`: lists the quarantined copies of a stopped member, and deletes those that the operator names. */
export function quarantineCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  return untilInterrupted(env, async (signal) => {
    try {
      await listAndDelete(args, env, signal);
      return exitCode.ok;
    } catch (error) {
      if (signal.aborted) throw error;
      if (error instanceof RecoveryRefused) return refuse(env, 'quarantine', [error.message], 'deleted');
      // The storage's own message would advise this very command.
      const noRoom =
        `There is no space left to work on the logs in ${args.directory}. Delete a quarantined folder first, or free ` +
        'some space on that disk and in the temporary folder (TMPDIR). Then repeat the command.';
      env.printError(`${isDiskFull(error) ? noRoom : messageOf(error)}\n`);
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
  const report = ({ name, bytes }: ListedCopy): void => {
    if (!args.json) env.print(`Deleted ${name} (${formatBytes(bytes)}).\n`);
  };
  // Folders come first, because the deletion of a log needs some free space.
  for (const folder of deleted.filter(({ kind }) => kind !== 'log')) {
    signal.throwIfAborted();
    await rm(join(args.directory, folder.name), { recursive: true });
    report(folder);
  }
  const logs = deleted.filter(({ kind }) => kind === 'log');
  signal.throwIfAborted();
  const unfreed = await deleteLogs(storageOf(args.directory), logs, found);
  logs.forEach(report);
  if (unfreed > NEGLIGIBLE_BYTES)
    env.printError(
      `Warning: ${formatBytes(unfreed)} are not free yet, because they share files with other logs. Those files go ` +
        'once the other logs are deleted too, or compacted by the running member.\n',
    );
  const copies = found.copies.filter((one) => !deleted.includes(one));
  env.print(`${args.json ? printableJson({ copies, deleted }) : formatCopies(args.directory, copies)}\n`);
}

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

/** Returns how many of the logs' bytes still take space. */
async function deleteLogs(
  directory: string,
  logs: readonly ListedCopy[],
  { identity }: Quarantines,
): Promise<number> {
  if (logs.length === 0 || identity === null) return 0;
  const disk = nodeDisk();
  await releaseSpareSpace(disk, directory);
  const expected = logs.reduce((left, { bytes }) => left - bytes, await bytesIn(disk, directory));
  const { id, backend, shards } = identity;
  const storage = fileStorage({ directory, backend, shards, reserveBytes: 0 });
  const shared = new SharedStorage(storage, id, nodeClock(), () => {});
  await shared.removeQuarantined(logs.map(({ name }) => name)).finally(() => shared.close());
  return (await bytesIn(disk, directory)) - (await bytesIn(disk, join(directory, SPARE_SPACE))) - expected;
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
