import { type Admin, TransferFailed } from '../../../src/client/index.ts';
import { streamServiceBackup } from '../../../src/service/backup/backup-stream.ts';
import { chooseLastCopy, LAST_COPY_SURVEY_MS } from '../../../src/service/backup/last-copy.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { adminCommand } from './admin-command.ts';
import { type SavedBackup, withBackupFile } from './backup-file.ts';
import type { backup, repair, snapshot, transferLeader } from './commands.ts';
import { withGroup } from './diagnosis/diagnosis.ts';
import { formatBytes } from './formats.ts';

export function transferLeaderCommand(
  args: ArgumentsOf<typeof transferLeader>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return adminCommand('transfer-leader', args, env, async (admin, { output, signal }) => {
    const { id } = await admin.transferLeadership(args.to ?? null, { signal }).catch((error: unknown) => {
      // The goal is already met, so a script can run the command without looking up the leader first.
      if (args.to !== undefined && error instanceof TransferFailed && error.reason === 'already-leader')
        return { id: args.to };
      throw error;
    });
    output.result({ leader: id }, [`${id} is the leader.`]);
    return exitCode.ok;
  });
}

export function snapshotCommand(args: ArgumentsOf<typeof snapshot>, env: CliEnvironment): Promise<ExitCode> {
  return adminCommand('snapshot', args, env, async (admin, { output, signal }) => {
    output.step('taking a snapshot');
    const taken = await admin.snapshot({ member: args.member, signal });
    const member = args.member ?? 'The leader';
    if (taken === null) {
      output.result({ snapshot: null }, [`${member} has applied no entry yet, so it needs no snapshot.`]);
    } else {
      const { index, term, size } = taken;
      const line = `${member} has a snapshot of ${formatBytes(size)} at index ${formatCount(index)}.`;
      output.result({ snapshot: { index, term, size } }, [line]);
    }
    return exitCode.ok;
  });
}

export function backupCommand(args: ArgumentsOf<typeof backup>, env: CliEnvironment): Promise<ExitCode> {
  const { file: path, member, local, overwrite = false } = args;
  const problems = local && member === undefined ? ['--local needs --member, the member to back up'] : [];
  return adminCommand(
    'backup',
    args,
    env,
    async (admin, context) => {
      const { output, signal, clock, service, isWhole } = context;
      const options = { member, consistency: local ? 'local' : 'linearizable', signal } as const;
      async function* backupOf(of: Admin, group: string): AsyncGenerator<Uint8Array> {
        // The backup itself reports why the members cannot be asked.
        const status =
          member === undefined
            ? await of.status({ signal, timeoutMs: LAST_COPY_SURVEY_MS }).catch(() => null)
            : null;
        const copy = status && chooseLastCopy(status, group);
        if (copy !== null) output.note(`Warning: ${copy.warning}.`);
        yield* of.backup(copy === null ? options : { member: copy.member.id, consistency: 'local', signal });
      }
      const saved = await withBackupFile({ path, overwrite }, context, (save) => {
        output.step('taking a snapshot');
        if (service === null || !isWhole) return save(backupOf(admin, context.connection.group ?? 'default'));
        const header = { takenAt: clock.wall(), groups: service.groups };
        return save(streamServiceBackup(header, (group) => backupOf(admin.group(group), group)));
      });
      if (isWhole && local)
        output.note(
          'Warning: with --local, the groups may end at different moments, so a job may be recorded as done without its writes.',
        );
      output.result(saved, [describeBackup(saved)]);
      return exitCode.ok;
    },
    problems,
  );
}

function describeBackup(saved: SavedBackup): string {
  const groups = (saved.groups ?? [saved]).map(
    ({ group, index }) => `group ${group} at index ${formatCount(index)}`,
  );
  return `Wrote and verified ${saved.file}: ${formatBytes(saved.bytes)}, ${groups.join(', ')}.`;
}

export function repairCommand(args: ArgumentsOf<typeof repair>, env: CliEnvironment): Promise<ExitCode> {
  const { member, from, save: path } = args;
  return adminCommand('repair', args, env, (admin, context) =>
    withBackupFile({ path, overwrite: false }, context, async (save) => {
      const { output, signal } = context;
      let saved: SavedBackup | null = null;
      output.step(`saving the state of ${member}`);
      const { index } = await admin.repairState({
        member,
        from,
        signal,
        save: async (chunks) => {
          saved = await save(chunks);
          // The file stays even if the repair fails from here on, so the operator must learn of it now.
          output.note(describeBackup(saved));
          output.step(`copying the state of ${from} to ${member}`);
        },
      });
      const line = `${member} now has the state of ${from} from index ${formatCount(index)}. Run \`kontiki check\` to confirm.`;
      output.result({ member, from, index, saved }, [withGroup(line, context.connection.group)]);
      return exitCode.ok;
    }),
  );
}
