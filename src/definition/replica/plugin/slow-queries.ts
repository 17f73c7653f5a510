import type { QueryContext } from '../../../node/base/state-machine.ts';
import type { PluginNode } from '../../../node/runtime/plugin.ts';
import type { DefinedHooks } from './internals.ts';
import { REPEAT_MS, type SlowRuns, slowHandlerMs } from './slow-runs.ts';

/** The earlier runs of one query. */
interface History {
  /** The most rows that a quick run has read, or -1 if no run was quick. */
  quickRowsMax: number;
  slowAt: number;
  reportedAt: number;
}

/**
 * A busy machine can delay any query. So if a query has read as many rows quickly before, it is reported
 * only when it is slow twice within this time.
 */
const RECURRENCE_MS = 60_000;

/**
 * Returns a function that runs a query of a definition, for a read or a watch, and reports it if it is slow.
 *
 * @param onBlocked - Called after a run that could cost a leader its term. A client repeats such a query on each new leader.
 */
export function reportingSlowQueries<Query, Answer>(
  stateMachine: { query(query: Query, context?: QueryContext): Answer },
  { plan, database }: DefinedHooks,
  node: () => Pick<PluginNode, 'clock' | 'settings' | 'emit'>,
  slowRuns: () => SlowRuns,
  onBlocked: (forMs: number) => void,
): (query: Query, context?: QueryContext) => Answer {
  const histories = new Map<string, History>();

  const onSlow = (handler: string, history: History, forMs: number, rowsRead: number): void => {
    const { clock, emit } = node();
    const now = clock.now();
    const mayBeChance = rowsRead <= history.quickRowsMax && Math.abs(now - history.slowAt) > RECURRENCE_MS;
    history.slowAt = now;
    if (mayBeChance || Math.abs(now - history.reportedAt) < REPEAT_MS) return;
    history.reportedAt = now;
    const message =
      `the query ${handler} blocked this replica for ${Math.round(forMs)} ms, and read ${rowsRead} rows. ` +
      'Other calls wait meanwhile, and a longer run can cause an election. Let it use an index, or read its rows in pages';
    emit('handler-slow', { handler, forMs, rowsRead, rowsWritten: 0, message });
  };

  const onRun = (handler: string, forMs: number, rowsRead: number): void => {
    const history = histories.get(handler) ?? { quickRowsMax: -1, slowAt: -Infinity, reportedAt: -Infinity };
    histories.set(handler, history);
    const { raft } = node().settings;
    const slowMs = slowHandlerMs(raft);
    if (forMs > raft.electionTimeoutMinMs) onBlocked(forMs);
    if (forMs > slowMs) slowRuns().judge(handler, forMs, () => onSlow(handler, history, forMs, rowsRead));
    else if (forMs < slowMs / 2) history.quickRowsMax = Math.max(history.quickRowsMax, rowsRead);
  };

  return (query, context) => {
    const { clock } = node();
    const handler = Object(query)[1];
    const beganAt = clock.now();
    const rowsBefore = database.shared.rowsRead;
    try {
      return stateMachine.query(query, context);
    } finally {
      if (plan.queries.has(handler))
        onRun(handler, clock.now() - beganAt, database.shared.rowsRead - rowsBefore);
    }
  };
}
