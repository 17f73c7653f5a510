import type { StoppedTask } from '../../../src/definition/protocol/admin.ts';
import { withGroup } from '../cluster/diagnosis/diagnosis.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { Inspector } from '../inspection/inspector.ts';
import { advisedWord, describeWorker, readTask } from './task-report.ts';

interface Requested {
  readonly queue: string;
  readonly id: string;
  /** That of the attempt which the operator has seen. Default: that of the current one. */
  readonly token?: number | undefined;
}

export interface StopOutcome extends StoppedTask {
  readonly queue: string;
  readonly id: string;
  /** Sentences that say what has happened. */
  readonly lines: readonly string[];
}

/**
 * Stops the running attempt of a task. A retry undoes that, so it needs no confirmation.
 *
 * @throws CommandFailed if the task is not running, or if its attempt has ended first.
 */
export async function stopTask(
  inspector: Inspector,
  { queue, id, token }: Requested,
  advisedGroup: string | undefined,
): Promise<StopOutcome> {
  const { task } = await readTask(inspector, queue, id);
  const subject = `the task ${JSON.stringify(id)} of the queue ${queue}`;
  const refusal = (message: string): CommandFailed =>
    new CommandFailed('KONTIKI_COMMAND_FAILED', message, { reason: 'not-running' });
  if (task.token === null) {
    const hint =
      task.state === 'waiting' ? `. To keep it from running, run \`kontiki tasks pause ${queue}\`` : '';
    throw refusal(
      `${subject} is ${task.state}, and only a running task can be stopped${withGroup(hint, advisedGroup)}`,
    );
  }
  const answer = await inspector.stop({ action: 'stop-task', table: queue, id, token: token ?? task.token });
  const { isChange, state } = answer;
  // A call whose answer was lost may have left the task dead.
  if (!isChange && state !== 'dead')
    throw refusal(`that attempt at ${subject} has already ended, and the task is now ${state ?? 'gone'}`);
  const lines = [
    isChange ? `Stopped ${subject}.` : `That attempt at ${subject} has ended.`,
    state === 'dead'
      ? withGroup(
          `The task is dead. To run it again, run \`kontiki tasks retry ${queue} --id ${advisedWord(id, 'ID')}\`.`,
          advisedGroup,
        )
      : 'The application has added it again, so it will run once more.',
    `If its function ignores the signal, it keeps its place until \`timeoutMs\`, or until you restart ${describeWorker(task.worker)}.`,
  ];
  return { ...answer, queue, id, lines };
}
