/**
 * The page's side of an event stream of `kontiki/web`. The built file imports nothing, so a server can send it as it is.
 *
 * @module kontiki/browser
 */

export type { QueryJson } from './query-json.ts';

/** What a page knows of a value. Each change is a new object. */
export interface LiveState<Value> {
  /** The latest value, which stays during a failure. It is undefined until the first has arrived. */
  readonly value: Value | undefined;
  /** Whether the stream is open and has delivered its value, so that changes arrive. */
  readonly isLive: boolean;
  /** Why the last connection failed. It is null at first, and again once a value arrives. */
  readonly failure: {
    /** True if the server has refused the request, as with 401 or 404, and false for an outage. */
    readonly isRefusal: boolean;
    /** The HTTP status, or null if there was no answer, or the stream broke off. */
    readonly status: number | null;
  } | null;
}

/** A store for React's `useSyncExternalStore` and Svelte's `$store`. Its functions need no `this`. */
export interface LiveValue<Value> {
  /** Calls `listener` now and after each change, until the returned function is called. All listeners share one connection. */
  readonly subscribe: (listener: (state: LiveState<Value>) => void) => () => void;
  readonly get: () => LiveState<Value>;
  /** Returns the state that a server renders. It is React's `getServerSnapshot`. */
  readonly getInitial: () => LiveState<Value>;
}

type Failure = NonNullable<LiveState<unknown>['failure']>;

declare const document: EventTarget & { readonly hidden: boolean };

/** The server sends a keep-alive after 5 s of silence. */
const SILENCE_MS_MAX = 12_000;
const RETRY_FROM_MS = 1000;
const RETRY_TO_MS = 15_000;
const INITIAL: LiveState<never> = { value: undefined, isLive: false, failure: null };
const OUTAGE: Failure = { isRefusal: false, status: null };

/**
 * Returns a store with the latest value of an event stream. It is connected while it has a listener and the page is visible, and
 * reconnects after any failure. On a server, it never connects. See docs/reference/web.md#livevalue.
 */
export function liveValue<Value = unknown>(url: string | { readonly href: string }): LiveValue<Value> {
  const subscriptions = new Set<() => void>();
  let state: LiveState<Value> = INITIAL;
  let connection: AbortController | undefined;
  /** Measures the silence of a connection, or the delay before the next. */
  let timer: ReturnType<typeof setTimeout> | undefined;
  let failures = 0;

  /** A listener can unsubscribe or subscribe, so each caller changes the state last. */
  function change(fields: Partial<LiveState<Value>>): void {
    state = { ...state, ...fields };
    for (const notify of subscriptions) notify();
  }

  function after(delayMs: number, action: () => void): void {
    clearTimeout(timer);
    timer = setTimeout(action, delayMs);
  }

  function fail(failure: Failure): void {
    connection?.abort();
    // The delay is random, so that the pages of a failed server do not all return at once.
    after((Math.min(RETRY_FROM_MS * 2 ** failures++, RETRY_TO_MS) * (1 + Math.random())) / 2, reconnect);
    change({ isLive: false, failure });
  }

  /** A browser has only six HTTP/1.1 connections to a host, so a hidden tab gives its own back. */
  function reconnect(): void {
    connection?.abort();
    clearTimeout(timer);
    if (subscriptions.size > 0 && !document.hidden) {
      connection = new AbortController();
      const { signal } = connection;
      void receive(signal)
        .catch(() => OUTAGE)
        .then((failure) => signal.aborted || fail(failure));
    }
    if (state.isLive) change({ isLive: false });
  }

  /** Resolves when the connection ends. It uses `fetch`, because `EventSource` hides the status. */
  async function receive(signal: AbortSignal): Promise<Failure> {
    const expectBytes = (): void => after(SILENCE_MS_MAX, () => fail(OUTAGE));
    expectBytes();
    // Without `no-store`, the browser's cache makes a request wait for an equal one.
    const request = { signal, cache: 'no-store', headers: { accept: 'text/event-stream' } } as const;
    const response = await fetch(url as string, request);
    if (!isEventStream(response)) return failureOf(response);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let partial = '';
    for (;;) {
      const { done, value: text } = await reader.read();
      if (done || signal.aborted) return OUTAGE;
      expectBytes();
      // The delay starts over only if more follows the first value, or a stream that always breaks there would never back off.
      if (state.isLive) failures = 0;
      const lines = text.split('\n');
      lines[0] = partial + lines[0];
      partial = lines.pop() as string;
      // A value is one line of JSON, and the data of a keep-alive is empty.
      const latest = lines.filter((line) => line.startsWith('data: ')).pop();
      if (latest) change({ value: JSON.parse(latest.slice(6)), isLive: true, failure: null });
    }
  }

  /** Svelte subscribes while a server renders, where there is no document. */
  function onUse(method: 'addEventListener' | 'removeEventListener'): void {
    if (typeof document === 'undefined') return;
    document[method]('visibilitychange', reconnect);
    failures = 0;
    reconnect();
  }

  return {
    subscribe(listener) {
      const notify = (): void => {
        try {
          listener(state);
        } catch (error) {
          // The error of one listener must not end the stream of the others.
          queueMicrotask(() => {
            throw error;
          });
        }
      };
      if (subscriptions.add(notify).size === 1) onUse('addEventListener');
      notify();
      return () => {
        if (subscriptions.delete(notify) && subscriptions.size === 0) onUse('removeEventListener');
      };
    },
    get: () => state,
    getInitial: () => INITIAL,
  };
}

function isEventStream(response: Response): response is Response & { readonly body: object } {
  return response.status === 200 && /^text\/event-stream/.test(response.headers.get('content-type') ?? '');
}

/** A redirect to a page is how many servers ask for a login. The statuses 408 and 429 ask for a retry. */
function failureOf({ ok, status, redirected }: Response): Failure {
  return { isRefusal: ok ? redirected : status < 500 && status !== 408 && status !== 429, status };
}
