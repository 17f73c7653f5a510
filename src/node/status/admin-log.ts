import type { PlainLogger } from '../../common/plain-logger.ts';
import { formatValue } from '../../raft/option-validation.ts';
import { type AdminCallEvent, describeAdminCall, describeCaller } from '../base/admin-events.ts';

/** The log remembers about this many series of batches. */
const SERIES_MAX = 100;

/** Describes the actions that come in batches. */
const BATCHED: ReadonlyMap<unknown, string> = new Map([
  ['import', 'imports rows into the table'],
  ['retry-tasks', 'retries dead tasks of the queue'],
  ['delete-tasks', 'deletes dead tasks of the queue'],
  ['end-leases', 'ends the leases of the caller'],
]);

const PAUSES: ReadonlyMap<unknown, string> = new Map([
  ['pause-tasks', 'pause'],
  ['resume-tasks', 'resumption'],
]);

/**
 * Returns the listener that logs admin calls. A correction or an import changes data without a handler, so it is a warning,
 * which a service logs by default. An import, or a change of dead tasks, has thousands of batches, and gets one warning from
 * each leader.
 */
export function adminLog(logger: PlainLogger): (event: AdminCallEvent) => void {
  const series = new Set<string>();
  const beginsSeries = (
    { caller, group }: AdminCallEvent,
    { action, table, caller: holder, offset }: Record<string, unknown>,
  ): boolean => {
    const id = `${caller.address} ${group} ${action} ${formatValue(table ?? holder)}`;
    if (offset !== 0 && series.has(id)) return false;
    if (series.size >= SERIES_MAX) series.clear();
    series.add(id);
    return true;
  };
  return (event) => {
    const { operation, phase, caller } = event;
    const request = Object(operation === 'correctState' && event.arguments.request);
    const { action, table } = request;
    const change = phase === 'started' ? null : describeChange(request);
    if (BATCHED.has(action) && phase === 'started' && beginsSeries(event, request))
      logger.warn(
        event,
        `${describeCaller(caller)} ${BATCHED.get(action)} ${quoted(table ?? request.caller)}`,
      );
    else if (change !== null) logger.warn(event, `${change}: ${describeAdminCall(event)}`);
    else logger.info(event, describeAdminCall(event));
  };
}

/** Describes an action that changes data in one call. Returns null for any other. */
function describeChange({ action, table, key, group, id }: Record<string, unknown>): string | null {
  if (action === 'put' || action === 'delete') {
    const row = Array.isArray(key) ? `the row ${key.map(quoted).join(', ')} of ` : '';
    return `${action} of ${row}${quoted(table)}`;
  }
  if (action === 'stop-task') return `stop of the task ${quoted(id)} of the queue ${quoted(table)}`;
  const part = group === undefined ? '' : `the group ${quoted(group)} of `;
  return PAUSES.has(action) ? `${PAUSES.get(action)} of ${part}the queue ${quoted(table)}` : null;
}

/** A key can come from the application's users, and must not control the terminal that shows the log. */
function quoted(value: unknown): string {
  return formatValue(value).replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, '\ufffd');
}
