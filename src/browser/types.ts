import type { Json, Watchable } from './query-json.ts';

/** The state of a live value in a page. Each change is a new object. */
export interface LiveState<Value> {
  /** The latest value, which stays during an outage. It is undefined before the first, and after a refusal. */
  readonly value: Value | undefined;
  /**
   * Whether `value` was the server's latest within the last 12 s, and nothing has failed since. The server's replica can itself
   * be behind the cluster while it catches up on a backlog or a snapshot.
   */
  readonly isLive: boolean;
  /** Why the value or its connection has last failed. It is null at first, and again once a value arrives. */
  readonly failure: {
    /** True if the server has refused the request, as with 401 or 404, and false for an outage. */
    readonly isRefusal: boolean;
    /** The HTTP status, or null if there was no answer, the browser hides it, or the stream broke off. */
    readonly status: number | null;
  } | null;
}

/** A store for React's `useSyncExternalStore` and Svelte's `$store`. Its functions need no `this`. */
export interface LiveValue<Value> {
  /** Calls `listener` now and after each change, until the returned function is called. Without a listener, the value is cleared. */
  readonly subscribe: (listener: (state: LiveState<Value>) => void) => () => void;
  readonly get: () => LiveState<Value>;
  /** Returns the state that a server renders. It is React's `getServerSnapshot`. */
  readonly getInitial: () => LiveState<Value>;
}

export interface StoreOptions<Value> {
  /** The value until the first one arrives, such as the one that the server has rendered. */
  readonly initial?: Value | undefined;
}

export interface ConnectionOptions {
  /** Makes each request in place of the global `fetch`, for example to add a token. It must pass `init` on. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
}

export interface ClientOptions extends ConnectionOptions {
  /** Called once, when a definition's version has been activated since the page's first value. Reload the page here. */
  readonly onOutdated?: (() => unknown) | undefined;
}

/**
 * The result of `liveClient`, with a method for each value of an endpoint.
 *
 * @typeParam Route - The type of a function that returns the result of `liveEndpoint` or `sendLiveEndpoint`.
 */
export type LiveClient<Route> = {
  readonly [Name in keyof ValuesOf<Route>]: ValuesOf<Route>[Name] extends (
    ...input: infer Input
  ) => infer Choice
    ? StoreMethod<Input[0], Json<ResultOf<Awaited<Choice>>>>
    : never;
};

/** These types are structural, so that a page's compiler needs no types of Node.js for them. */
type ValuesOf<Route> = Route extends (...parameters: never) => infer Answer
  ? CarriedBy<Answer | Awaited<Answer>>
  : never;

// biome-ignore lint/suspicious/noExplicitAny: this is the type of a client that is given no route.
export type AnyRoute = () => { '~values': Record<string, (input?: any) => [Watchable<unknown>]> };

/** A route may also return other responses. */
type CarriedBy<Answer> = Answer extends unknown
  ? '~values' extends keyof Answer
    ? NonNullable<Answer['~values']>
    : never
  : never;

type ResultOf<Choice> = Choice extends readonly [Watchable<infer Result>, ...unknown[]] ? Result : never;

type StoreMethod<Input, Value> = undefined extends Input
  ? (input?: Input, options?: StoreOptions<Value>) => LiveValue<Value>
  : (input: Input, options?: StoreOptions<Value>) => LiveValue<Value>;
