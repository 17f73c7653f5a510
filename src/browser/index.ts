/**
 * The page's side of an event stream of `kontiki/web`. The built file imports nothing, so a server can send it as it is.
 *
 * @module kontiki/browser
 */

export type { QueryJson } from './query-json.ts';

/** The state of a live value in a page. Each change is a new object. */
export interface LiveState<Value> {
  /** The latest value, which stays during a failure. It is undefined until the first has arrived. */
  readonly value: Value | undefined;
  /**
   * Whether `value` was the server's latest within the last 12 s, on a stream that is still open. The server's replica can itself
   * be behind the cluster while it catches up on a backlog or a snapshot.
   */
  readonly isLive: boolean;
  /** Why the last connection failed. It is null at first, and again once a value arrives. */
  readonly failure: {
    /** True if the server has refused the request, as with 401 or 404, and false for an outage. */
    readonly isRefusal: boolean;
    /** The HTTP status, or null if there was no answer, the browser hides it, or the stream broke off. */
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

/** An event shows for this long after it was sent that the page is current. The server sends one at least every 5 s. */
const FRESH_MS = 12_000;
/** A value that begins to arrive this late has waited behind others, which a new connection skips. */
const QUEUED_MS_MAX = 7000;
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
  /** Runs until the next deadline of a connection, or until the next connection. */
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

  const giveUp = (): void => fail(OUTAGE);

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
    after(FRESH_MS, giveUp);
    // Without `no-store`, the browser's cache makes a request wait for an equal one.
    const request = { signal, cache: 'no-store', headers: { accept: 'text/event-stream' } } as const;
    // CORS makes a redirect to a login on another origin look like a network error. The second request tells them apart.
    const response = await fetch(url as string, request).catch(() =>
      fetch(url as string, { ...request, redirect: 'manual' }),
    );
    if (!isEventStream(response)) return failureOf(response);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    const parse = eventParser();
    for (;;) {
      const { done, value: text } = await reader.read();
      if (done || signal.aborted) return OUTAGE;
      const [isQueued, ...progress] = parse(text);
      apply(...progress);
      if (isQueued) return OUTAGE;
    }
  }

  function apply(json: string | undefined, freshMs: number, patienceMs: number): void {
    // The delay starts over only if more follows the first value, or a stream that always breaks there would never back off.
    if (state.isLive) failures = 0;
    const isLive = freshMs > 0;
    // A large value on a slow link outlasts the freshness of the previous one. The page is not live then, but keeps reading.
    if (isLive && patienceMs > freshMs)
      after(freshMs, () => {
        after(patienceMs - freshMs, giveUp);
        change({ isLive: false });
      });
    else after(Math.max(freshMs, patienceMs), giveUp);
    if (json) change({ value: JSON.parse(json), isLive, failure: null });
    else if (isLive !== state.isLive) change({ isLive });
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

/** This is a tuple, because a minifier keeps the names of fields. */
type Progress = [
  /** Whether the last event is a value that began to arrive too late. The first value of a stream never is. */
  isQueued: boolean,
  /** The last value that the text has completed. */
  json: string | undefined,
  /** How much longer the last complete event is fresh. */
  freshMs: number,
  /** How much longer the bytes of a value justify the connection. A late keep-alive does not. */
  patienceMs: number,
];

/**
 * Returns the function that takes each part of a stream's text. An event has the server's elapsed time in a comment before its
 * data. The fastest event so far relates that time to the page's clock, so the two clocks need not agree. If they drift apart, or
 * only one of them stops during a suspension, events seem either early, which corrects the relation, or late, which ends the stream.
 */
function eventParser(): (text: string) => Progress {
  let partial = '';
  let isKeepAlive = false;
  let isQueued = false;
  let origin = Number.POSITIVE_INFINITY;
  let sentAt: number | undefined;
  let freshUntil = 0;
  let patientUntil = 0;
  return (text) => {
    const now = performance.now();
    const lines = text.split('\n');
    lines[0] = partial + lines[0];
    partial = lines.pop() as string;
    let json: string | undefined;
    for (const line of lines) {
      if (/^:\d+$/.test(line)) {
        const elapsedMs = +line.slice(1);
        origin = Math.min(origin, now - elapsedMs);
        sentAt = origin + elapsedMs;
        isQueued = !isKeepAlive && now - sentAt > QUEUED_MS_MAX;
      } else if (line.startsWith('data:')) {
        freshUntil = (sentAt ?? now) + FRESH_MS;
        // A value is one line of JSON, and the data of a keep-alive is empty.
        json = line.slice(5) || json;
      } else isKeepAlive = line === 'event: alive';
    }
    if (json || !(isKeepAlive || lines.includes('data:'))) patientUntil = now + FRESH_MS;
    return [isQueued, json, freshUntil - now, patientUntil - now];
  };
}

function isEventStream(response: Response): response is Response & { readonly body: object } {
  return response.status === 200 && /^text\/event-stream/.test(response.headers.get('content-type') ?? '');
}

/**
 * A redirect to a page is how many servers ask for a login. A redirect that was not followed has the status 0. The statuses 408
 * and 429 ask for a retry.
 */
function failureOf({ ok, status, redirected }: Response): Failure {
  return {
    isRefusal: ok ? redirected : status < 500 && status !== 408 && status !== 429,
    status: status || null,
  };
}
