import { CommandRefused } from '../../../common/errors.ts';
import type { Stamp } from '../../../storage/library-format.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import type { Database } from '../../tables/database.ts';
import { CELL, type Store } from '../../tables/store.ts';

export const TOKENS_TABLE = '#tokens';

/** The cluster that has made the latest token, the floor of its tokens, and the first of them. */
type FloorRow = readonly [clusterId: string, floor: number, first: number];

const TOKENS_PER_MS = 1000;
/** The date reaches this in the year 2112. A clock that is further ahead must not make the tokens inexact. */
const DATED_TOKEN_MAX = 2 ** 52;
/** More entries than a cluster appends between a backup and its loss. */
const UNDATED_JUMP = 1e12;

/**
 * Makes fencing tokens. A token is the index of its entry above a floor, so it rises with the log.
 *
 * **Why tokens rise through a restore.** A backup does not know the tokens that were made after it. The first token of each
 * cluster is therefore the number of microseconds since 1970. A cluster appends fewer than one entry per microsecond, so its tokens
 * stay behind the date, and thus behind the first token of any later cluster. As in service/backup/token-floor.ts, this assumes
 * that the later cluster's clock is not behind the earlier one's. If the data shows that it is, the tokens jump instead.
 */
export class Tokens {
  readonly #database: Database;
  readonly #floor: Store;

  constructor(database: Database) {
    this.#database = database;
    this.#floor = database.add(TOKENS_TABLE, CELL);
  }

  /** @throws CommandRefused if every replica runs the handler, because replicas cannot read a date of their own. */
  of(meta: CallMeta): number {
    const { clusterId, index } = meta;
    if (clusterId === undefined) throw needsWrites('meta.token');
    const [owner, floor = 0] = this.#row;
    if (owner === clusterId) return floor + index;
    const byDate = Math.min((meta.stamp as Stamp).time * TOKENS_PER_MS, DATED_TOKEN_MAX);
    const first = byDate > floor + index ? byDate : floor + index + UNDATED_JUMP;
    this.#floor.put([clusterId, first - index, first] satisfies FloorRow, this.#database.undo);
    return first;
  }

  /** Returns false for a token from the data of a former cluster. */
  isOfCluster(token: number, { clusterId }: CallMeta): boolean {
    const [owner, , first = 0] = this.#row;
    return owner === clusterId && token >= first;
  }

  get #row(): Partial<FloorRow> {
    return (this.#floor.get(0) ?? []) as Partial<FloorRow>;
  }
}

/** Replicas that replay commands store this refusal, so its message is part of the format. */
export function needsWrites(subject: string): CommandRefused {
  return new CommandRefused(`${subject} needs \`replicate: 'writes'\` to be active`, {
    reason: 'needs-writes',
  });
}
