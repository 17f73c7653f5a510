// The work that runs only when the operator asks. The previews and the changes are those of `kontiki tasks`.
import { entryName } from '../../../src/definition/protocol/writes-entry.ts';
import { rangeOf } from '../../../src/definition/replica/admin/selection.ts';
import { dateText } from '../../../src/service/archive/ranges.ts';
import { type HistoryEntry, historyOf } from '../../../src/service/archive/rows/history.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { CommandFailed, InvalidInput } from '../cluster/failures.ts';
import { shellWord } from '../cluster/output.ts';
import type { Inspector } from '../inspection/inspector.ts';
import { describeGap } from '../past/history.ts';
import { openArchive } from '../past/open-backup.ts';
import { describeSides, sidesOf } from '../past/row-changes.ts';
import { parseKey } from '../rows/row-text.ts';
import { warningsOf } from '../tasks/dead-task-command.ts';
import {
  changeDeadTasks,
  type DeadTaskPreview,
  DONE,
  describeDone,
  describePreview,
  previewDeadTasks,
} from '../tasks/dead-tasks.ts';
import { pause } from '../tasks/pause.ts';
import { stopTask } from '../tasks/stop.ts';
import type { Action, Errands, History, Progress } from './protocol.ts';
import { readTasks } from './reads.ts';
import type { Watch } from './watch.ts';

export interface Errand {
  readonly watch: Watch;
  /** Belongs to this errand alone, so that `signal` ends its calls. */
  readonly inspector: Inspector;
  readonly signal: AbortSignal;
  report(progress: Progress): void;
}

type Handlers = {
  readonly [Name in keyof Errands]: (
    errand: Errand,
    request: Parameters<Errands[Name]>[0],
  ) => Promise<ReturnType<Errands[Name]>>;
};

const HISTORY_LENGTH_MAX = 200;

const EFFECTS = {
  stop: 'This aborts the signal of the running attempt, and leaves the task dead. A retry runs it again.',
  pause: 'No further task will begin until you resume. Tasks that are running go on.',
  resume: 'Waiting tasks will begin again, within the limits that the application has set.',
};

export const errands: Handlers = {
  search: ({ watch, inspector, report }, query) =>
    readTasks(inspector, query, watch.advisedGroup, ({ examined, total }) =>
      report(progressOf('Examined', examined, total)),
    ),

  async history({ watch, signal, report }, { table, key }) {
    const { backup } = watch.args;
    if (backup === undefined) throw new InvalidInput("a row's history needs --backup");
    const request =
      key === ''
        ? { table }
        : { table, key: rangeOf({ table, key: parseKey(key, 'the key') }, 'table').from };
    const output = { progress: (text: () => string) => report({ text: text() }) };
    const past = await openArchive(backup, watch.clusterId, { output, signal });
    let [entries, count] = [[] as History['entries'], 0];
    for await (const found of historyOf(past, request)) {
      const added =
        'why' in found ? [{ date: null, title: describeGap(found), changes: [] }] : found.map(lineOfEntry);
      entries = [...entries, ...added].slice(-HISTORY_LENGTH_MAX);
      count += added.length;
    }
    const words = [table, ...(key === '' ? [] : [key])];
    const command = commandLine('history', words, ` --backup ${shellWord(backup)}`);
    return { entries: entries.toReversed(), omitted: count - entries.length, command };
  },

  async preview(errand, request) {
    const { action } = request;
    const { flags, advisedGroup } = errand.watch;
    if (action !== 'retry' && action !== 'delete')
      return { lines: [EFFECTS[action]], errors: [], command: commandOf(request, flags) };
    const preview = await survey(errand, { ...request, action, confirm: undefined });
    const { errors, phrase: confirm } = preview;
    if (confirm === null) return { lines: [describePreview(preview)], errors, command: null };
    const lines = [describePreview(preview), ...warningsOf(preview, advisedGroup)];
    return { lines, errors, confirm, command: commandOf({ ...request, confirm }, flags) };
  },

  async act(errand, request) {
    const { watch, inspector, report } = errand;
    const { action, queue, taskGroup: group, id = '', token } = request;
    const { advisedGroup } = watch;
    const refusal = watch.cannot.act;
    if (refusal !== null)
      throw new CommandFailed('KONTIKI_COMMAND_FAILED', refusal.message, { reason: 'not-allowed' });
    if (action === 'stop') return (await stopTask(inspector, { queue, id, token }, advisedGroup)).lines;
    if (action === 'pause' || action === 'resume')
      return (await pause(inspector, { action, queue, group }, advisedGroup)).lines;
    const preview = await survey(errand, { ...request, action });
    if (!preview.isConfirmed)
      throw new InvalidInput('the confirmation does not match this action, queue and filters');
    const totals = await changeDeadTasks(inspector, preview, ({ changed }) =>
      report(progressOf(DONE[action], changed, preview.matching)),
    );
    return describeDone(preview, totals);
  },
};

function survey(
  { inspector, report }: Errand,
  { action, queue: table, taskGroup: group, id, error, confirm }: Action & Pick<DeadTaskPreview, 'action'>,
): Promise<DeadTaskPreview> {
  return previewDeadTasks(inspector, { action, selection: { table, group, id, error }, confirm }, (step) =>
    report(progressOf('Examined', step.examined, step.dead)),
  );
}

function progressOf(verb: string, done: number, total: number): Progress {
  return {
    text: `${verb} ${formatCount(done)} of ${formatCounted(total, 'task')}`,
    share: done / (total || 1),
  };
}

function commandOf({ action, queue, taskGroup, id, error, confirm }: Action, flags: string): string {
  if (action === 'stop') return commandLine('tasks stop', [queue, id ?? ''], flags);
  const options = Object.entries({ 'task-group': taskGroup, id, error, confirm }).map(([name, value]) =>
    value === undefined ? '' : ` --${name} ${shellWord(value)}`,
  );
  return commandLine(`tasks ${action}`, [queue], options.join('') + flags);
}

/** A word that begins with a dash must follow `--`, or it would be read as an option. */
function commandLine(name: string, words: readonly string[], options: string): string {
  const quoted = words.map(shellWord).join(' ');
  const hasDash = words.some((word) => word.startsWith('-'));
  return `kontiki ${name}${hasDash ? `${options} -- ${quoted}` : ` ${quoted}${options}`}`;
}

function lineOfEntry({ date, handler, caller, user, change }: HistoryEntry): History['entries'][number] {
  return {
    date: dateText(date),
    title: entryName(handler, { ...(caller !== null && { caller }), ...(user !== null && { user }) }),
    changes: change === undefined ? [] : describeSides(sidesOf(change)),
  };
}
