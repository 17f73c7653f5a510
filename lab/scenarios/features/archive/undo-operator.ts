import { AdminServers, type AdminSettings, resultOf } from '../../../../src/client/admin/admin-servers.ts';
import { GroupCaller } from '../../../../src/client/admin/group-caller.ts';
import type { UndoneRow } from '../../../../src/definition/protocol/undo.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { RowChange } from '../../../../src/service/archive/rows/followed-rows.ts';
import type { PlannedRow, UndoPlan } from '../../../../src/service/archive/rows/undo-plan.ts';
import {
  carryOutUndo,
  previewUndo,
  type SendUndo,
  type SortedRows,
} from '../../../../src/service/archive/rows/undo-rows.ts';
import { isAt, type RowHistory } from './row-history.ts';
import type { Verdicts } from './verdicts.ts';

/** Undoes entries through the admin API, as `kontiki undo` does. */
export class UndoOperator {
  readonly #verdicts: Verdicts;
  readonly #settings: AdminSettings;
  /** The rows of all plans so far. A batch may arrive long after its call has failed. */
  readonly #sent: PlannedRow[] = [];

  constructor(verdicts: Verdicts, settings: AdminSettings) {
    this.#verdicts = verdicts;
    this.#settings = settings;
  }

  /** Judges an entry that has changed rows, and is neither a command nor a migration. */
  onApplied(index: Index, changes: readonly RowChange[]): void {
    for (const change of changes)
      this.#verdicts.require(
        'undo-exact',
        this.#sent.some(
          (row) => isAt(row, change) && row.after === change.before && row.before === change.after,
        ),
        () => `entry ${index} changes a row of ${change.table} in a way that no undo has asked for`,
      );
  }

  async undo(plan: UndoPlan, rows: RowHistory): Promise<SortedRows> {
    const caller = new GroupCaller(new AdminServers(this.#settings), this.#settings.group, null);
    const send: SendUndo = async (request, data) => {
      const changes = request.action === 'undo';
      const call = {
        operation: changes ? 'correctState' : 'readState',
        changes,
        arguments: () => ({ request, data }),
      };
      let last: unknown;
      const result = await resultOf(caller.call(call, {}), (value) => (last = value));
      return (changes ? result : last) as UndoneRow[];
    };
    const from = rows.lastIndex;
    try {
      const preview = await previewUndo(plan, send, () => {});
      this.#sent.push(...preview.undone.filter(({ laterIndex }) => laterIndex === null));
      const done = await carryOutUndo(plan, preview, send, () => {});
      this.#checkReport(plan, done, (row) =>
        Array.from({ length: rows.lastIndex - from + 1 }, (_, at) => rows.rowAt(from + at, row)),
      );
      return done;
    } finally {
      caller.close();
    }
  }

  /** @param valuesOf - Returns each value that a row has had during the undo. */
  #checkReport(
    plan: UndoPlan,
    { undone, equal, left }: SortedRows,
    valuesOf: (row: PlannedRow) => unknown[],
  ): void {
    const require = (holds: boolean, what: string): void =>
      this.#verdicts.require('undo-exact', holds, () => `the undo of entry ${plan.index} ${what}`);
    const count = plan.tables.values().reduce((sum, { size }) => sum + size, 0);
    require(undone.length + equal.length + left.length === count, 'does not report each row once');
    for (const row of [...undone, ...equal])
      require(valuesOf(row).includes(
        row.before,
      ), `reports a row of ${row.table} as done that never had its former value`);
    for (const { row, why } of left) {
      const mayBeTaken = row.table === 'items' && row.before !== undefined;
      const isWritten = row.laterIndex !== null || valuesOf(row).some((value) => value !== row.after);
      require(mayBeTaken || isWritten, `leaves a row of ${row.table} alone without a reason: ${why}`);
    }
  }
}
