import type { Position, SessionEntry } from '../../raft/log/entry.ts';
import {
  CONTENT_TABLE,
  parseActivation,
  parseContentRecord,
  parseStampRecord,
  STAMP_TABLE,
  VERSIONS_TABLE,
} from '../../storage/library-format.ts';
import { parseTimeRecord, TIMER_TABLE } from '../../storage/time-record.ts';
import type { Pause, TimeAdvanced, TimedState } from '../time/timed-state.ts';
import { type Activated, type AppliedVersions, unsupported } from '../versions/applied-versions.ts';

/** The result that the applier reports for a library record. */
export type RecordOutcome = Activated | TimeAdvanced | typeof STAMPED | undefined;

const STAMPED = Object.freeze({ kind: 'stamped' });

/** @throws StateMachineFailed, synchronously or as a rejection. */
export type RecordHandler = (entry: SessionEntry) => RecordOutcome | Promise<RecordOutcome>;

/** Returns the handlers of library records, by the number of the table that a record changes. */
export function recordHandlers(
  versions: AppliedVersions,
  timed: TimedState,
  pause: Pause,
): Readonly<Record<number, RecordHandler>> {
  return {
    [VERSIONS_TABLE]: handler(parseActivation, (at, wanted) => versions.apply(at, wanted)),
    [TIMER_TABLE]: handler(parseTimeRecord, (at, record) => timed.applyRecord(at, record, pause)),
    [CONTENT_TABLE]: handler(parseContentRecord, (at, part) => versions.store(at, part)),
    [STAMP_TABLE]: handler(parseStampRecord, (_, stamp) => {
      versions.stamps.set(stamp);
      return STAMPED;
    }),
  };
}

export function refuseUnknownRecord({ index }: Position): never {
  throw unsupported(`entry ${index} holds a library record that this release does not know`);
}

function handler<Parsed>(
  parse: (payload: Uint8Array) => Parsed | null,
  apply: (at: Position, record: Parsed) => ReturnType<RecordHandler>,
): RecordHandler {
  return (entry) => apply(entry, parse(entry.payload) ?? refuseUnknownRecord(entry));
}
