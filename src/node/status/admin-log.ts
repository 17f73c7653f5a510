import type { PlainLogger } from '../../common/plain-logger.ts';
import { formatValue } from '../../raft/option-validation.ts';
import { type AdminCallEvent, describeAdminCall, describeCaller } from '../base/admin-events.ts';

/** The log remembers about this many imports. */
const IMPORTS_MAX = 100;

/**
 * Returns the listener that logs admin calls. A correction or an import changes data without a handler, so it is a warning,
 * which a service logs by default. An import has thousands of batches, and gets one warning from each leader.
 */
export function adminLog(logger: PlainLogger): (event: AdminCallEvent) => void {
  const imports = new Set<string>();
  const beginsImport = ({ caller, group }: AdminCallEvent, table: unknown, offset: unknown): boolean => {
    const id = `${caller.address} ${group} ${formatValue(table)}`;
    if (offset !== 0 && imports.has(id)) return false;
    if (imports.size >= IMPORTS_MAX) imports.clear();
    imports.add(id);
    return true;
  };
  return (event) => {
    const { operation, phase, caller } = event;
    const { action, table, key, offset } = Object(operation === 'correctState' && event.arguments.request);
    if (action === 'import' && phase === 'started' && beginsImport(event, table, offset))
      logger.warn(event, `${describeCaller(caller)} imports rows into the table ${quoted(table)}`);
    else if ((action === 'put' || action === 'delete') && phase !== 'started') {
      const row = Array.isArray(key) ? `the row ${key.map(quoted).join(', ')} of ` : '';
      logger.warn(event, `${action} of ${row}${quoted(table)}: ${describeAdminCall(event)}`);
    } else logger.info(event, describeAdminCall(event));
  };
}

/** A key can come from the application's users, and must not control the terminal that shows the log. */
function quoted(value: unknown): string {
  return formatValue(value).replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, '\ufffd');
}
