import { resultOf } from '../../../src/client/admin/admin-servers.ts';
import type { NodeStatus } from '../../../src/common/status/node-status.ts';
import { sha256Of } from '../../../src/platform/bytes/digest.ts';
import { planUndo, type UndoPlan } from '../../../src/service/archive/rows/undo-plan.ts';
import {
  carryOutUndo,
  previewUndo,
  type SendUndo,
  type SortedRows,
} from '../../../src/service/archive/rows/undo-rows.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import { groupCallerFor } from '../cluster/admin-command.ts';
import { type ClusterContext, clusterCommand } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { ClusterRows } from '../rows/cluster-rows.ts';
import type { undo } from './commands.ts';
import { asInput, openArchive } from './open-backup.ts';
import { describeLeft, describePreview, jsonOfUndo } from './undo-report.ts';

type Arguments = ArgumentsOf<typeof undo>;

/** `kontiki undo`: gives the rows that one entry has changed their former values. */
export function undoCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const index = integerOption('the index', args.index, 1, Number.MAX_SAFE_INTEGER, problems);
  const work = async (context: ClusterContext): Promise<ExitCode> => {
    const rows = new ClusterRows(context);
    try {
      // This fails early if the cluster cannot take an undo.
      await rows.list();
      const past = await openArchive(args.backup, args.clusterId, context);
      const plan = await planUndo({ ...past, group: context.connection.group }, index);
      return await confirmAndUndo(plan, (request, items) => rows.undo(request, items), args, context);
    } catch (error) {
      throw asInput(error);
    } finally {
      rows.close();
    }
  };
  return clusterCommand('undo', args, env, work, { api: 'admin', problems });
}

async function confirmAndUndo(
  plan: UndoPlan,
  send: SendUndo,
  { confirm, force }: Arguments,
  context: ClusterContext,
): Promise<ExitCode> {
  const { output } = context;
  const { clusterId, versions } = await statusOfLeader(context);
  if (clusterId !== plan.clusterId)
    throw new InvalidInput(
      `entry ${plan.index} is of cluster ${plan.clusterId}, but the members belong to cluster ${clusterId}. ` +
        'To copy rows from a former cluster, use `kontiki rows --backup --at`, and `kontiki rows import`',
    );
  const preview = await previewUndo(plan, send, (rows) =>
    output.progress(() => `compared ${formatCount(rows)} rows`),
  );
  const isActivated = versions.active.index >= plan.index;
  const needsForce = isActivated || preview.left.length > 0;
  // An undo replaces only what the entry itself wrote, so the phrase need not cover the rows. It thus stays valid after an interruption.
  // It covers the date, because members that return to older copies of their directories use an index again.
  const phrase = `undo-${plan.index}-${sha256Of(`${plan.clusterId} ${plan.index} ${plan.date}`).slice(0, 6)}`;
  const end = (sorted: SortedRows, isChanged: boolean, lines: readonly string[]): void =>
    output.result({ ...jsonOfUndo(plan, sorted), phrase, needsForce, isChanged }, lines);
  if (!output.isJson) output.lines(describePreview(plan, preview));
  if (preview.undone.length === 0) {
    end(preview, false, ['Nothing was changed, because no row is left to undo.']);
    return preview.left.length === 0 || force ? exitCode.ok : exitCode.refused;
  }
  if (confirm !== phrase || (needsForce && !force)) {
    const activated = `Version ${versions.active.stateMachine} was activated since, so the former rows may not suit the code.`;
    end(preview, false, [...(isActivated ? [activated] : []), ...askToConfirm(phrase, confirm, needsForce)]);
    return exitCode.refused;
  }
  const done = await undoWithProgress(plan, preview, send, context);
  const newlyLeft = done.left.slice(preview.left.length);
  const count = preview.undone.length - newlyLeft.length;
  end(done, true, [
    `Undid entry ${plan.index} in ${formatCounted(count, 'row')}.`,
    ...describeLeft(newlyLeft),
  ]);
  return newlyLeft.length === 0 || force ? exitCode.ok : exitCode.refused;
}

function askToConfirm(phrase: string, given: string | undefined, needsForce: boolean): string[] {
  return [
    '',
    ...((given ?? phrase) === phrase ? [] : [`--confirm ${given} does not match this entry.`]),
    'Nothing was changed. To accept this and continue, run the same command again with',
    `  --confirm ${phrase}${needsForce ? ' --force' : ''}`,
  ];
}

async function undoWithProgress(
  plan: UndoPlan,
  preview: SortedRows,
  send: SendUndo,
  { output }: ClusterContext,
): Promise<SortedRows> {
  let count = 0;
  const ofAll = (): string => `${formatCount(count)} of ${formatCounted(preview.undone.length, 'row')}`;
  try {
    return await carryOutUndo(plan, preview, send, ({ undone }) => {
      count = undone.length;
      output.progress(() => `undid ${ofAll()}`);
    });
  } catch (error) {
    output.note(`The undo has stopped after at least ${ofAll()}. To continue, run the same command again.`);
    throw error;
  }
}

async function statusOfLeader({ connection, signal }: ClusterContext): Promise<NodeStatus> {
  const caller = groupCallerFor(connection);
  try {
    return await resultOf<NodeStatus>(caller.call({ operation: 'status', changes: false }, { signal }));
  } finally {
    caller.close();
  }
}
