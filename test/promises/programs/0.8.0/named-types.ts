import { CommandFailed, type Metrics, type NodeStatus, type RaftNode } from 'kontiki';
import { CommandFailed as FailedInClient } from 'kontiki/client';
import { simulate } from 'kontiki/lab';
import { clubWithFee } from './club.ts';

// The types that 0.8.0 added, as a user produces and reads them. This file is only compiled.

export function reasonOf(error: unknown): string | null {
  if (!(error instanceof CommandFailed || error instanceof FailedInClient)) return null;
  const code: 'KONTIKI_COMMAND_FAILED' = error.code;
  return error.reason === 'short-of-memory' ? code : error.reason;
}

export function notesOf({ definition }: NodeStatus): readonly (string | number | boolean | undefined)[] {
  if (definition?.replicate !== 'writes') return [definition?.awaitsActivation];
  const { changeoverIndex, handlersMayChange, failingTimers, warnings } = definition;
  return [changeoverIndex, handlersMayChange, failingTimers?.count, failingTimers?.example.name, ...warnings];
}

export const failuresOf = (metrics: Metrics) => metrics.raft_handler_failures_total;

export function report(
  node: RaftNode<unknown, unknown, unknown, unknown>,
  print: (line: string) => void,
): void {
  node.on('handler-failed', ({ handler, error }) => print(`${handler}: ${error.message}`));
  node.on('handler-slow', ({ handler, forMs, rowsRead, rowsWritten, message }) =>
    print(`${handler} took ${forMs} ms for ${rowsRead + rowsWritten} rows: ${message}`),
  );
  node.on('definition-warning', ({ message }) => print(message));
}

export const losesAnswers = () =>
  simulate({ stateMachine: clubWithFee(10), faults: ['crash', 'lost-answer'] }, async (cluster) => {
    const node = await cluster.leader();
    node.loseAnswer();
    // @ts-expect-error The annotated handler gives the input its type.
    await clubWithFee(10).bind(node).leaveOn({ name: 'Ada', date: 1000 });
    cluster.client().cutOff().heal();
    await node.close();
  });
