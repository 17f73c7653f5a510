import { CommandRefused, type StateMachine } from 'kontiki';

// The state machine whose nodes and hosts are recorded in test/fixtures/0.1.0-2.

export interface Transfer {
  readonly account: string;
  readonly amount: number;
}

export class Bank implements StateMachine<Transfer, number, string, number> {
  balances = new Map<string, number>();

  apply({ account, amount }: Transfer): number {
    const balance = (this.balances.get(account) ?? 0) + amount;
    if (balance < 0) throw new CommandRefused('insufficient funds', { missing: -balance });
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
