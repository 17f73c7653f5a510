import { CommandRefused, type StateMachine } from 'kontiki';

// The programs in this folder were written for the second release, and compile and run with it.

export interface Transfer {
  readonly account: string;
  readonly amount: number;
}

export class Bank implements StateMachine<Transfer, number, string, number> {
  balances = new Map<string, number>();
  readonly #refusal: typeof CommandRefused;

  /** @param refusal - The `CommandRefused` class of the release that runs this state machine. */
  constructor(refusal: typeof CommandRefused = CommandRefused) {
    this.#refusal = refusal;
  }

  apply({ account, amount }: Transfer): number {
    const balance = (this.balances.get(account) ?? 0) + amount;
    if (balance < 0) throw new this.#refusal('insufficient funds', { missing: -balance });
    this.balances.set(account, balance);
    return balance;
  }

  query(account: string): number {
    if (account === '') throw new RangeError('the account has no name');
    return this.balances.get(account) ?? 0;
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(JSON.stringify([...this.balances]))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.balances = new Map(JSON.parse(Buffer.concat(parts).toString()) as [string, number][]);
  }
}
