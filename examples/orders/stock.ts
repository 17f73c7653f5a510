import type { StateMachine } from 'kontiki';
import { fromJson, isCount, isName, refuse, toJson } from './common.ts';
import type { Item } from './orders.ts';

/** A step for one item of an order. It may arrive any number of times, arbitrarily late and out of order. */
export interface Step extends Item {
  readonly type: 'try' | 'confirm' | 'cancel';
  /** The group of the order, the order's id in that group, and the item's position in the order. */
  readonly source: string;
  readonly id: number;
  readonly line: number;
  /** Every order of `source` with a lower id is finished. */
  readonly floor: number;
}

export type StockCommand = Step | ({ readonly type: 'add' } & Item);

export interface Level {
  readonly available: number;
  readonly held: number;
  readonly sold: number;
}

type Reservation = 'held' | 'sold' | 'cancelled';

/** The reservations for one group of orders, by order id and then by line. None has an id below `floor`. */
interface Ledger {
  floor: number;
  readonly orders: Record<number, Record<number, Reservation>>;
}

/**
 * The stock of some products. A reservation has no timer here: if it could expire by itself, one item of an order
 * could be released while another is being sold.
 */
export class Stock implements StateMachine<StockCommand, boolean, string, Level> {
  levels = new Map<string, Level>();
  ledgers = new Map<string, Ledger>();

  /** Returns false if the command is a `try` that holds nothing, or a step of an order that has finished. */
  apply(command: StockCommand): boolean {
    if (!isName(command?.sku) || !isCount(command.quantity))
      refuse('invalid', 'expected a sku and a quantity');
    if (command.type === 'add') return this.#move(command, null, 'available');
    const { type, source, id, line, floor } = command;
    const isStep = ['try', 'confirm', 'cancel'].includes(type) && isName(source) && Number.isInteger(line);
    if (!isStep || !isCount(id) || !isCount(floor) || floor > id) refuse('invalid', 'expected a step');

    const ledger = this.ledgers.get(source) ?? { floor: 0, orders: {} };
    // The reservation has been forgotten, so without this check a late `try` would hold the stock for ever.
    if (id < ledger.floor) return false;
    const reservation = this.step(command, ledger.orders[id]?.[line]);
    ledger.orders[id] = { ...ledger.orders[id], [line]: reservation };
    if (floor > ledger.floor) {
      ledger.floor = floor;
      for (const old of Object.keys(ledger.orders).map(Number)) if (old < floor) delete ledger.orders[old];
    }
    this.ledgers.set(source, ledger);
    return type !== 'try' || reservation !== 'cancelled';
  }

  /** Moves the stock for a step, and returns the reservation's new state. */
  step(step: Step, before: Reservation | undefined): Reservation {
    if (step.type === 'try') {
      if (before !== undefined) return before;
      if (this.query(step.sku).available < step.quantity) return 'cancelled';
      this.#move(step, 'available', 'held');
      return 'held';
    }
    const after = step.type === 'confirm' ? 'sold' : 'cancelled';
    if (before === 'held') this.#move(step, 'held', after === 'sold' ? 'sold' : 'available');
    // A `cancel` that overtakes its `try` is recorded, so that the `try` holds nothing when it arrives.
    else if ((before ?? 'cancelled') !== after)
      refuse(
        'conflict',
        `cannot ${step.type} order ${step.id} of ${step.source}: it is ${before ?? 'unknown'}`,
      );
    return after;
  }

  query(sku: string): Level {
    return { available: 0, held: 0, sold: 0, ...this.levels.get(sku) };
  }

  snapshot(): Uint8Array[] {
    return toJson([[...this.levels], [...this.ledgers]]);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const [levels, ledgers] = await fromJson<[[string, Level][], [string, Ledger][]]>(chunks);
    this.levels = new Map(levels);
    this.ledgers = new Map(ledgers);
  }

  #move({ sku, quantity }: Item, from: keyof Level | null, to: keyof Level): true {
    const level = { ...this.query(sku) };
    if (from !== null) level[from] -= quantity;
    level[to] += quantity;
    this.levels.set(sku, level);
    return true;
  }
}
