// An operator corrects and imports the ledger's guests through the admin API, as `kontiki rows` does, while handlers write the same rows.

import { isDeepStrictEqual } from 'node:util';
import { type AdminOptions, adminSettings } from '../../../../../src/client/admin/admin-options.ts';
import { AdminServers, resultOf } from '../../../../../src/client/admin/admin-servers.ts';
import { GroupCaller } from '../../../../../src/client/admin/group-caller.ts';
import { CommandRefused } from '../../../../../src/common/errors.ts';
import {
  type Correction,
  EXAMPLES_MAX,
  type Import,
  type Preview,
} from '../../../../../src/definition/protocol/admin.ts';
import { decodeRow } from '../../../../../src/definition/tables/row-reader.ts';
import { type Encoded, encodeRow, itemOf } from '../../../../../src/definition/tables/row-writer.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { Scenario } from '../../../../model/scenario/scenario.ts';
import { describeUnexcused, isExcused } from '../../../../worlds/workload/excused-errors.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { LedgerChecker } from '../checked-ledger.ts';
import { type Outcome, outcomeOf, type PlainModel } from '../plain-model.ts';
import { GUESTS, type Guest, SEATS } from './erratic-ledger.ts';

/** Kontiki ignores the further fields, from which the model repeats the correction. Null stands for no row. */
export interface GuestCorrection extends Correction {
  /** The number is negative, because the ledger's calls have the others. */
  readonly request: number;
  readonly before: unknown;
  readonly after: unknown;
}

export interface GuestImport extends Import {
  readonly request: number;
  readonly rows: readonly Guest[];
}

const PAUSE_MS_MAX = 400;
const DELETIONS_PER_MILLE = 250;
const IMPORTS = { perMille: 400, rowsMax: 8, repeatsPerMille: 200 };

/** Returns the outcome that the entry of a correction must have. */
export function correctModel(model: PlainModel, { key, before, after }: GuestCorrection): Outcome {
  const { guests } = model.db;
  const tables = { ...model.state.tables };
  const found = guests?.get?.(key?.[0]) ?? null;
  return outcomeOf(() => {
    if (after === null) guests?.delete?.(key?.[0]);
    else guests?.put?.(after);
    if (isDeepStrictEqual(found, before) || isDeepStrictEqual(found, after)) return;
    model.state.tables = tables;
    throw new CommandRefused('changed', { reason: 'row-changed' });
  });
}

/** Returns the outcome that the entry of an import must have. */
export function importIntoModel(model: PlainModel, { rows }: GuestImport): Outcome {
  const { guests } = model.db;
  const counts = { added: 0, equal: 0, differing: 0, examples: [] as unknown[] };
  for (const [position, row] of rows.entries()) {
    const found = guests?.get?.(row.id);
    const outcome = outcomeOf(() => found ?? guests?.put?.(row));
    if ('refusal' in outcome) return position === 0 ? outcome : { result: counts };
    if (found === undefined) counts.added += 1;
    else if (isDeepStrictEqual(found, row)) counts.equal += 1;
    else if (++counts.differing <= EXAMPLES_MAX) counts.examples.push([position, [row.id]]);
  }
  return { result: counts };
}

const OWN_ERRORS = ['KONTIKI_COMMAND_REFUSED'];

export class RowOperator {
  readonly #scenario: Scenario;
  readonly #caller: GroupCaller;
  readonly #checker: LedgerChecker;
  readonly #random: SimulatedRandom;

  constructor(scenario: Scenario, options: AdminOptions, checker: LedgerChecker, random: SimulatedRandom) {
    this.#scenario = scenario;
    const settings = adminSettings(options);
    this.#caller = new GroupCaller(new AdminServers(settings), settings.group, null);
    this.#checker = checker;
    this.#random = random;
  }

  /** The operator rests while the clients do, because a slow learner may not catch up with its writes either. */
  async correctUntil(signal: AbortSignal, clients: { readonly isPaused: boolean }): Promise<void> {
    for (let request = -1; !signal.aborted; request -= 1) {
      const work = this.#random.chance(IMPORTS.perMille)
        ? this.#import(request)
        : this.#correct(request, signal);
      await work.catch((error: unknown) => {
        if (!isExcused(this.#scenario, error, OWN_ERRORS))
          this.#checker.report(`a correction or an import threw ${describeUnexcused(error)}`);
      });
      do await this.#pause(signal);
      while (clients.isPaused && !signal.aborted);
    }
    this.#caller.close();
  }

  async #correct(request: number, signal: AbortSignal): Promise<void> {
    const id = this.#random.integer(0, GUESTS);
    const after = this.#random.chance(DELETIONS_PER_MILLE)
      ? null
      : { id, seat: this.#random.integer(0, SEATS) };
    const data = after === null ? undefined : itemsOf([after]);
    const asked: Correction = { action: after === null ? 'delete' : 'put', table: 'guests', key: [id] };
    const previews: unknown[] = [];
    await resultOf(this.#call('readState', asked, data), (preview) => previews.push(preview));
    const { before: item, fingerprint } = previews.at(-1) as Preview;
    const before = item && decodeRow(Buffer.from(item).toString('latin1'));
    const confirmed: GuestCorrection = { ...asked, fingerprint, request, before, after };
    await this.#pause(signal);
    await this.#change(confirmed, data);
  }

  #import(request: number): Promise<void> {
    const random = this.#random;
    const rows: Guest[] = [];
    for (let left = random.integer(0, IMPORTS.rowsMax); left >= 0; left -= 1) {
      const repeated = random.chance(IMPORTS.repeatsPerMille) ? rows.at(-1) : undefined;
      rows.push(repeated ?? { id: random.integer(0, GUESTS), seat: random.integer(0, SEATS) });
    }
    return this.#change({ action: 'import', table: 'guests', offset: 0, request, rows }, itemsOf(rows));
  }

  async #change(change: GuestCorrection | GuestImport, data: Uint8Array | undefined): Promise<void> {
    try {
      const result = await resultOf(this.#call('correctState', change, data));
      this.#checker.onAnswered(change.request, { result });
    } catch (error) {
      const { reason } = Object(Object(error).details);
      // Before a changeover, the leader refuses an import without an entry.
      if (!(error instanceof CommandRefused) || reason === 'not-active') throw error;
      this.#checker.onAnswered(change.request, { refusal: reason });
    }
  }

  #call(
    operation: string,
    request: Correction | Import,
    data: Uint8Array | undefined,
  ): AsyncGenerator<unknown> {
    const changes = operation === 'correctState';
    return this.#caller.call({ operation, changes, arguments: () => ({ request, data }) }, {});
  }

  #pause(signal: AbortSignal): Promise<void> {
    return sleep(this.#caller.servers.settings.clock, this.#random.integer(1, PAUSE_MS_MAX), signal);
  }
}

function itemsOf(rows: readonly Guest[]): Uint8Array {
  return Buffer.from(rows.map((row) => itemOf(encodeRow(row) as Encoded)).join(''), 'latin1');
}
