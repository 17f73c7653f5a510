import { isDeepStrictEqual } from 'node:util';
import { hooks, type StateMachine, type StateMachineHooks, type TimedMeta } from 'kontiki';
import { fromJson, isCount, isName, refuse, toJson } from './common.ts';

export interface Item {
  readonly sku: string;
  readonly quantity: number;
}

export interface Order {
  /** Counts from 1 in each group. */
  readonly id: number;
  readonly customer: string;
  readonly key: string;
  readonly items: readonly Item[];
  /** The order is cancelled unless it is paid within this time. */
  readonly payWithinMs: number;
  readonly state: 'reserving' | 'reserved' | 'confirming' | 'confirmed' | 'cancelling' | 'cancelled';
  readonly reason: 'sold-out' | 'expired' | null;
}

export type NewOrder = Pick<Order, 'customer' | 'key' | 'items' | 'payWithinMs'>;

export type OrderCommand =
  /** Creates an order, or returns the one that this customer has placed with this idempotency key. */
  | ({ type: 'place' } & NewOrder)
  | { type: 'pay'; customer: string; id: number }
  /** A coordinator has carried out the step for `state`. `ok` is false if an item was sold out. */
  | { type: 'report'; id: number; state: Order['state']; ok: boolean };

export type OrderQuery = { type: 'order'; customer: string; id: number } | { type: 'work' };

/** The orders that wait for a coordinator. Every order with an id below `floor` is finished. */
export interface Work {
  readonly floor: number;
  readonly orders: readonly Order[];
}

/** The step that the stock groups must carry out before an order can leave a state. */
export const STEPS = { reserving: 'try', confirming: 'confirm', cancelling: 'cancel' } as const;
const NEXT = { reserving: 'reserved', confirming: 'confirmed', cancelling: 'cancelled' } as const;
const ITEMS_MAX = 16;
const DAY_MS = 86_400_000;

/** All replicas of a group must have the same settings, or they diverge. */
const DEFAULTS = { keepMs: DAY_MS, ordersMax: 10_000 };

/**
 * The orders of some customers. Only this state machine decides between confirm and cancel, and it never revises
 * the decision. The order of its log therefore settles a race between a payment and the timer.
 */
export class Orders implements StateMachine<OrderCommand, Order | null, OrderQuery, Order | Work | null> {
  readonly settings: typeof DEFAULTS;
  nextId = 1;
  /** The lowest id of an unfinished order, or `nextId` if there is none. */
  floor = 1;
  orders = new Map<number, Order>();
  idsByKey = new Map<string, number>();

  readonly [hooks]: StateMachineHooks = {
    timers: { fire: ({ name }, meta) => this.onTimer(this.orders.get(Number(name)) as Order, meta) },
  };

  constructor(settings: Partial<typeof DEFAULTS> = {}) {
    this.settings = { ...DEFAULTS, ...settings };
  }

  apply(command: OrderCommand, meta: TimedMeta): Order | null {
    switch (command?.type) {
      case 'place':
        return structuredClone(this.#place(command, meta));
      case 'pay':
        return structuredClone(this.#pay(command, meta));
      case 'report':
        this.#report(command, meta);
        return null;
      default:
        return refuse('invalid', 'expected a command of type place, pay or report');
    }
  }

  query(query: OrderQuery): Order | Work | null {
    if (query.type === 'order') return structuredClone(this.#find(query));
    const orders: Order[] = [];
    for (let id = this.floor; id < this.nextId; id += 1) {
      const order = this.orders.get(id);
      if (order !== undefined && order.state in STEPS) orders.push(structuredClone(order));
    }
    return { floor: this.floor, orders };
  }

  /** Each order has one timer. It first limits the time to pay, and then the time for which the order is kept. */
  onTimer(order: Order, meta: TimedMeta): void {
    if (order.state === 'reserving' || order.state === 'reserved') {
      this.#save({ ...order, state: 'cancelling', reason: 'expired' }, meta);
    } else if (isFinished(order)) {
      this.orders.delete(order.id);
      this.idsByKey.delete(keyOf(order));
    }
  }

  snapshot(): Uint8Array[] {
    return toJson([this.nextId, this.floor, [...this.orders.values()]]);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const [nextId, floor, orders] = await fromJson<[number, number, Order[]]>(chunks);
    this.nextId = nextId;
    this.floor = floor;
    this.orders = new Map(orders.map((order) => [order.id, order]));
    this.idsByKey = new Map(orders.map((order) => [keyOf(order), order.id]));
  }

  #place({ customer, key, items: given, payWithinMs }: NewOrder, meta: TimedMeta): Order {
    if (!isName(customer) || !isName(key) || !areItems(given))
      refuse('invalid', `expected a customer, a key and 1 to ${ITEMS_MAX} items with a sku and a quantity`);
    if (!isCount(payWithinMs) || payWithinMs > DAY_MS)
      refuse('invalid', 'payWithinMs: expected at most a day');
    const items = given.map(({ sku, quantity }) => ({ sku, quantity }));
    const earlier = this.orders.get(this.idsByKey.get(keyOf({ customer, key })) ?? 0);
    if (earlier !== undefined) {
      if (isDeepStrictEqual([earlier.items, earlier.payWithinMs], [items, payWithinMs])) return earlier;
      refuse('key-reused', `the key ${key} belongs to a different order`);
    }
    // The distance from the floor bounds the reservations that the stock groups remember.
    if (Math.max(this.orders.size, this.nextId - this.floor) >= this.settings.ordersMax)
      refuse('full', 'the group has too many orders; try again later');
    const id = this.nextId++;
    this.idsByKey.set(keyOf({ customer, key }), id);
    meta.timers.set(`${id}`, payWithinMs);
    return this.#save({ id, customer, key, items, payWithinMs, state: 'reserving', reason: null }, meta);
  }

  #pay(command: Pick<Order, 'customer' | 'id'>, meta: TimedMeta): Order {
    const order = this.#find(command) ?? refuse('unknown', 'the customer has no such order');
    if (order.state === 'reserving') refuse('not-reserved', 'the items are not reserved yet');
    if (order.reason !== null) refuse(order.reason, `the order is cancelled (${order.reason})`);
    return order.state === 'reserved' ? this.#save({ ...order, state: 'confirming' }, meta) : order;
  }

  #report({ id, state, ok }: OrderCommand & { type: 'report' }, meta: TimedMeta): void {
    const order = this.orders.get(id);
    // A repeated or late report changes nothing, because an order never returns to an earlier state.
    if (order === undefined || order.state !== state || !(order.state in NEXT)) return;
    if (state === 'reserving' && !ok) this.#save({ ...order, state: 'cancelling', reason: 'sold-out' }, meta);
    else this.#save({ ...order, state: NEXT[state as keyof typeof NEXT] }, meta);
  }

  #find({ customer, id }: Pick<Order, 'customer' | 'id'>): Order | null {
    const order = this.orders.get(id);
    return order !== undefined && order.customer === customer ? order : null;
  }

  #save(order: Order, meta: TimedMeta): Order {
    this.orders.set(order.id, order);
    if (isFinished(order)) meta.timers.set(`${order.id}`, this.settings.keepMs);
    while (this.floor < this.nextId && isFinished(this.orders.get(this.floor))) this.floor += 1;
    return order;
  }
}

/** An order that is no longer stored has finished too. */
export const isFinished = (order: Order | undefined): boolean =>
  order === undefined || order.state === 'confirmed' || order.state === 'cancelled';

const keyOf = ({ customer, key }: Pick<Order, 'customer' | 'key'>): string => JSON.stringify([customer, key]);

const areItems = (items: readonly Item[]): boolean =>
  Array.isArray(items) &&
  items.length > 0 &&
  items.length <= ITEMS_MAX &&
  items.every((item) => isName(item?.sku) && isCount(item.quantity));
