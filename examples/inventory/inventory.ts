import { CommandRefused, type StateMachine } from 'kontiki';

/** A command that reserves or releases `n` items of the product `sku`. */
export interface Order {
  readonly kind: 'reserve' | 'release';
  readonly sku: string;
  readonly n: number;
}

export interface Reserved {
  readonly reserved: number;
}

/** A caller can send any value, whatever the types say. */
function isOrder(value: unknown): boolean {
  const { kind, sku, n } = Object(value);
  return (
    ['reserve', 'release'].includes(kind) && typeof sku === 'string' && Number.isSafeInteger(n) && n >= 0
  );
}

/** A state machine that reserves and releases items, and never reserves more than are in stock. */
export class Inventory implements StateMachine<Order, Reserved, void, Record<string, number>> {
  readonly stock = 10;
  reserved = 0;
  bySku = new Map<string, number>();

  apply(order: Order): Reserved {
    // Validate before changing any state, because a refused command is not rolled back.
    if (!isOrder(order)) throw new CommandRefused('expected a kind, a sku and a whole number of items');
    const { kind, sku, n } = order;
    const held = this.bySku.get(sku) ?? 0;
    if (kind === 'release' && held < n) throw new CommandRefused(`only ${held} of ${sku} are reserved`);
    if (kind === 'reserve' && this.reserved + n > this.stock) throw new CommandRefused('sold out');
    const change = kind === 'reserve' ? n : -n;
    this.bySku.set(sku, held + change);
    this.reserved += change;
    return { reserved: this.reserved };
  }

  query(): Record<string, number> {
    return Object.fromEntries(this.bySku);
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(JSON.stringify([...this.bySku]))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.bySku = new Map(JSON.parse(Buffer.concat(parts).toString()));
    this.reserved = [...this.bySku.values()].reduce((sum, held) => sum + held, 0);
  }
}
