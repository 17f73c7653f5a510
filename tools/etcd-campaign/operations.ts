import type { Change, Entry, KeySelector, Transaction } from '../../src/coordination/index.ts';

/** The number of revisions that both stores keep. It is small, so that reads and watches often reach its end. */
export const HISTORY_REVISIONS = 100;

/** A call that both stores receive. `watch` numbers and lease ids are chosen by the generator. */
export type Operation =
  | { readonly kind: 'get'; readonly key: string; readonly revision?: number }
  | {
      readonly kind: 'range';
      readonly keys: KeySelector;
      readonly limit?: number;
      readonly revision?: number;
    }
  /** Continues the latest `range`, at its revision. */
  | { readonly kind: 'next-page' }
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: string;
      readonly lease?: number;
      readonly ifRevision?: number;
      readonly previous?: boolean;
    }
  | { readonly kind: 'delete'; readonly keys: KeySelector; readonly previous?: boolean }
  | ({ readonly kind: 'transaction' } & Transaction<string>)
  | { readonly kind: 'grant' | 'revoke' | 'lease-keys'; readonly lease: number }
  | {
      readonly kind: 'watch';
      readonly watch: number;
      readonly keys: KeySelector;
      readonly fromRevision?: number;
    }
  /** Reads a watch up to `revision`, which must have changed one of its keys, and closes it. */
  | { readonly kind: 'read-watch'; readonly watch: number; readonly revision: number };

export type Calls = {
  [Kind in Operation['kind']]: (operation: Operation & { kind: Kind }) => Promise<object>;
};

/** The result of an operation, in the shape of Kontiki's API. The two stores must return equal outcomes. */
export interface Outcome {
  readonly refused?: string;
  readonly revision?: number;
  readonly succeeded?: boolean;
  readonly entries?: readonly Entry<string>[];
  readonly hasMore?: boolean;
  readonly revisions?: readonly { readonly revision: number; readonly changes: readonly Change<string>[] }[];
}

export interface Store {
  readonly name: string;
  /** Resolves with `{ refused: reason }` if the store refuses the operation, and rejects on any other failure. */
  run(operation: Operation): Promise<Outcome>;
  close(): Promise<void>;
}

export function call(calls: Calls, operation: Operation): Promise<Outcome> {
  return (calls[operation.kind] as (operation: Operation) => Promise<object>)(operation);
}
