/**
 * The type in which a query's result reaches a page. A `Date` arrives as text. The server refuses to send a bigint, bytes, a
 * `Map`, a `Set`, or `undefined` other than as a missing field, so those are `never`.
 *
 * ```ts
 * import type { machine } from './counter.ts';
 * const total = liveValue<QueryJson<typeof machine, 'total'>>('/total');
 * ```
 *
 * @typeParam Machine - The type of a result of `defineStateMachine`.
 * @typeParam Name - The name of one of its queries.
 */
export type QueryJson<Machine, Name extends keyof ResultsOf<Machine>> = Json<ResultsOf<Machine>[Name]>;

/** This is structural, so that a page's compiler needs no types of Node.js for it. */
type ResultsOf<Machine> = Machine extends { bind(target: never): unknown }
  ? WatchedIn<ReturnType<Machine['bind']>>
  : never;

type WatchedIn<Bound> = {
  [Name in keyof Bound as Bound[Name] extends Watchable<unknown>
    ? Name
    : never]: Bound[Name] extends Watchable<infer Result> ? Result : never;
};

export interface Watchable<Result> {
  readonly watch: (input: never) => AsyncIterable<Result>;
}

export type Json<Value> = unknown extends Value
  ? Value
  : Value extends Date
    ? string
    : Value extends bigint | Uint8Array | undefined
      ? never
      : Value extends string | number | boolean | null
        ? Value
        : Value extends readonly unknown[]
          ? JsonArray<Value>
          : Value extends { readonly [Symbol.iterator]: unknown }
            ? never
            : { -readonly [Name in keyof Value]: Json<Value[Name]> | Extract<Value[Name], undefined> };

/** Only a tuple is mapped. The compiler maps an array eagerly, which would never end for a recursive type. */
type JsonArray<Items extends readonly unknown[]> = Items[number][] extends Items
  ? Json<Items[number]>[]
  : { -readonly [At in keyof Items]: Json<Items[At]> };
