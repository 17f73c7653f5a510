import {
  type ApplyMeta,
  CommandRefused,
  hooks,
  type RestoreMeta,
  type StateMachine,
  type StateMachineHooks,
  type VersionRange,
} from '../../../src/index.ts';

/** The command that version 2 adds. */
export const DOUBLE = 0;

/** Sums numbers. From version 2 on `DOUBLE` doubles the sum, and each migration multiplies it by ten. */
export class Counter implements StateMachine<number, number, string, number> {
  total = 0;
  /** Every call that the state machine received. */
  readonly calls: string[] = [];
  readonly [hooks]: StateMachineHooks;

  /** @param versions - Omitted for the code from before versions were declared. */
  constructor(versions?: VersionRange) {
    const migrate: StateMachineHooks['migrate'] = ({ from, to }) => {
      this.calls.push(`migrate ${from} to ${to}`);
      this.total *= 10;
    };
    this[hooks] = versions === undefined ? {} : { versions, migrate };
  }

  apply(amount: number, { version }: ApplyMeta): number {
    this.calls.push(`apply ${amount} in ${version}`);
    if (amount === DOUBLE && (version ?? 1) < 2) throw new CommandRefused('unknown command');
    this.total += amount === DOUBLE ? this.total : amount;
    return this.total;
  }

  query(): number {
    return this.total;
  }

  snapshot(): Uint8Array[] {
    return [Buffer.from(String(this.total))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): Promise<void> {
    this.calls.push(`restore in ${meta?.version}`);
    let text = '';
    for await (const chunk of chunks) text += Buffer.from(chunk).toString();
    this.total = Number(text);
  }
}
