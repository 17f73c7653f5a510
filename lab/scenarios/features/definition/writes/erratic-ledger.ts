// The ledger as the fuzzer runs it with `replicate: 'writes'`. Its handlers and migrations are random, sometimes fail, and
// differ between two editions of the code that have the same version.
import { Weight } from '../../../../../src/common/codec/weight.ts';
import { CommandRefused } from '../../../../../src/common/errors.ts';
import type { Tables } from '../../../../../src/definition/declaration/db.ts';
import type { MigrationMeta } from '../../../../../src/definition/declaration/meta.ts';
import { stream, table, unique } from '../../../../../src/definition/declaration/tables.ts';
import type { AnyHandlerMeta } from '../../../../../src/definition/replica/handlers/handler-meta.ts';
import { type LedgerOptions, paddingOf, type Transfer } from '../ledger.ts';
import { PlannedFailure } from '../plain-model.ts';
import { type CarelessDb, carelessTables, useTags } from './careless-keys.ts';
import { CONVERTING_COMMANDS, transferSchema } from './ledger-schema.ts';

/** The choices of one run of a handler. The model repeats the run from them. */
export interface Draw {
  /** Whether the leader has the edited code. */
  readonly isEdited: boolean;
  readonly tip: number;
  readonly ending: 'returns' | 'throws' | 'writes-too-much' | 'weighs-too-much';
  readonly hasLargeResult: boolean;
  readonly entryBytesMax: number;
  /** The largest `requestWeightMax` of any member, or 0 if the scenario sets none. */
  readonly weightMax: number;
}

/** Where the handlers and migrations get their choices from. */
export interface DrawSource {
  /** Null while the cluster replicates commands. The handlers are then those of the plain ledger. */
  draw: Draw | null;
  readonly isModel?: boolean;
  bonusOf(version: number): number;
}

/** Only the edited code has this command. */
export const NEW_COMMAND = 'audit';

/** A replica applies this many writes in more than one step. */
const AUDIT_ROWS = 18;
/** A migration with a row of this length needs several records. */
const PADDING_LENGTH = 34_000;

export const GUESTS = 13;
export const SEATS = 17;
const ALARMS = 3;
const TIMESTAMP_MS = Date.UTC(2027, 0, 1);

export interface Guest {
  id: number;
  seat: number;
}

const tables = {
  notes: table((note: { id: string; amount: number; padding?: string | object[] }) => note.id),
  guests: table((guest: Guest) => guest.id, { seat: (guest) => guest.seat }),
};
/** Only the edited code makes the seats unique, so it meets the duplicates that the other code has written. */
const newTables = {
  audits: table((row: { slot: number; request: number }) => row.slot),
  guests: table((guest: Guest) => guest.id, { seat: unique((guest) => guest.seat) }),
};

export type ErraticDb = Tables<typeof tables & typeof newTables> & CarelessDb;
type Handler = (db: ErraticDb, input: never, meta: AnyHandlerMeta) => unknown;

export function erraticOptions(plain: LedgerOptions, isEdited: boolean, source: DrawSource): LedgerOptions {
  const wrapAll = (handlers: object): object =>
    Object.fromEntries(Object.entries(handlers).map(([name, one]) => [name, erratic(one, source)]));
  const versions = Object.entries(plain.versions).map(([version, step]) => {
    const migrate = async (db: ErraticDb, { timers }: MigrationMeta): Promise<void> => {
      const bonus = source.bonusOf(Number(version));
      noteBonus(db, version, bonus);
      // No handler sets this id, so the trial cannot find it pending with a delay.
      if (bonus % 3 > 0) timers.set('alarm', `version ${version}`, new Date(bonus));
      await step.migrate(db as never);
    };
    return [version, { ...step, migrate }];
  });
  return {
    ...plain,
    replicate: 'writes',
    inputs: Object.fromEntries(CONVERTING_COMMANDS.map((name) => [name, transferSchema])),
    tables: {
      ...plain.tables,
      ...tables,
      ...carelessTables(isEdited, source.isModel === true),
      ...(isEdited && newTables),
    },
    events: { ...plain.events, ...(isEdited && { audited: stream({ historyEvents: 2 }) }) },
    commands: wrapAll({ ...plain.commands, ...(isEdited && { [NEW_COMMAND]: audit }) }),
    timers: wrapAll({ ...plain.timers, alarm }),
    versions: Object.fromEntries(versions),
  } as LedgerOptions;
}

/** Returns the number that the migration to a version has drawn, if the tables have its writes. */
export function bonusIn(db: ErraticDb, version: number): number | undefined {
  return db.notes.get(String(version))?.amount;
}

function erratic(handler: Handler, source: DrawSource): Handler {
  return (db, input, meta) => {
    const { draw, isModel = false } = source;
    if (draw === null) return handler(db, input, meta);
    const amount = (db.notes.get('tips')?.amount ?? 0) + draw.tip * (draw.isEdited ? 2 : 1);
    db.notes.put({ id: 'tips', amount });
    const seating = moveGuest(db, { id: draw.tip % GUESTS, seat: amount % SEATS });
    const page = turnPage(db);
    if (draw.tip % 2 === 0) changeAlarm(amount, meta);
    const result = handler(db, input, meta);
    const tag = useTags(db, amount, draw.isEdited, isModel);
    if (draw.ending === 'throws') fail(meta, draw, isModel);
    if (draw.ending === 'writes-too-much')
      db.notes.put({ id: 'padding', amount, padding: 'x'.repeat(draw.entryBytesMax) });
    if (draw.ending === 'weighs-too-much') return exceedWeight(db, draw, isModel);
    const padding = draw.hasLargeResult && { padding: paddingOf(amount) };
    return {
      result: result ?? null,
      amount,
      seating,
      tag,
      page,
      index: meta.index,
      time: meta.time,
      ...padding,
    };
  };
}

/** Exceeds the weight limit with one row, with many writes, with a list, or with the result. The model has no such limit. */
function exceedWeight(db: ErraticDb, { tip, weightMax }: Draw, isModel: boolean): unknown {
  if (isModel) throw new PlannedFailure('too-large');
  const parts = Array.from({ length: Math.ceil(weightMax / Weight.object) }, () => ({}));
  if (tip % 3 === 0) db.notes.put({ id: 'padding', amount: 0, padding: parts });
  if (tip % 6 === 1) listTooMuch(db, parts.slice(0, 0.45 * parts.length));
  if (tip % 6 === 4) for (const amount of parts.keys()) db.notes.put({ id: 'padding', amount });
  return tip % 3 === 2 ? parts : null;
}

/** Each row is within the lower of the members' limits. The handler must fail although it catches the error. */
function listTooMuch({ notes }: ErraticDb, padding: object[]): void {
  for (let amount = 0; amount < 6; amount += 1) notes.put({ id: `padding ${amount}`, amount, padding });
  try {
    notes.list();
  } catch {
    for (let amount = 0; amount < 6; amount += 1) notes.delete(`padding ${amount}`);
  }
}

/** The model accepts any delay, so it always throws instead. */
function fail({ timers }: AnyHandlerMeta, { tip }: Draw, isModel: boolean): void {
  if (tip <= 80 || isModel) throw new PlannedFailure('handler-failed');
  timers.set('alarm', '0', TIMESTAMP_MS);
}

/** Returns the reason of a refusal, or else the number of guests on that seat, and the second page of all guests. */
function moveGuest({ guests }: ErraticDb, guest: Guest): unknown {
  try {
    if (guest.seat < 3) guests.delete(guest.id);
    // The second put keeps the row's seat, which a unique index must allow.
    else for (const row of [guest, guest]) guests.put(row);
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    return Object(error.details).reason;
  }
  const range = { index: 'seat', reverse: guest.id % 2 === 0, limit: 2 } as const;
  const second = guests.page({ ...range, cursor: guests.page(range).cursor });
  return [guests.count({ index: 'seat', prefix: [guest.seat] }), ...second.rows.map(({ id }) => id)];
}

/** Continues from a cursor that an earlier handler has stored, often on another leader. */
function turnPage({ guests, bookmark }: ErraticDb): number[] {
  const { rows, cursor } = guests.page({ index: 'seat', limit: 1, cursor: bookmark.get() });
  bookmark.set(cursor);
  return rows.map(({ id }) => id);
}

/** The alarms are few, so dates and delays often replace each other. Some dates are in the past. */
function changeAlarm(choice: number, { timers, stamp }: AnyHandlerMeta): void {
  const id = String(choice % ALARMS);
  const afterMs = 100 * (choice % 11) - 100;
  if (choice % 7 === 0) timers.cancel('alarm', id);
  else timers.set('alarm', id, choice % 7 < 3 ? afterMs : new Date(stamp.time + afterMs));
}

/** The handler reads its stamp, so that the model can compare it with the date. */
function alarm(db: ErraticDb, _id: string, { stamp }: AnyHandlerMeta): void {
  db.notes.put({ id: 'alarm', amount: stamp.time });
}

function audit(db: ErraticDb, { request, amount }: Transfer, { emit }: AnyHandlerMeta): number {
  db.audits.clear();
  for (let slot = 0; slot < (amount > 5 ? AUDIT_ROWS : 1); slot += 1) db.audits.put({ slot, request });
  return emit('audited', request);
}

/** The second write replaces the padding, so that snapshots stay small. */
function noteBonus(db: ErraticDb, id: string, amount: number): void {
  if (amount % 4 === 0) db.notes.put({ id, amount, padding: 'x'.repeat(PADDING_LENGTH) });
  db.notes.put({ id, amount });
}
