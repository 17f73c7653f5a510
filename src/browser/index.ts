/**
 * The page's side of the event streams of `kontiki/web`. The built file imports nothing, so a server can send it as it is.
 *
 * @module kontiki/browser
 */
import type {
  AnyRoute,
  ClientOptions,
  ConnectionOptions,
  LiveClient,
  LiveState,
  LiveValue,
  StoreOptions,
} from './types.ts';

export type { QueryJson } from './query-json.ts';
export type { LiveClient, LiveState, LiveValue } from './types.ts';

type Url = string | { readonly href: string };
type State = LiveState<unknown>;
type Failure = NonNullable<State['failure']>;
type Timer = ReturnType<typeof setTimeout> | undefined;

// The next three types are tuples, because a minifier keeps the names of fields.

/** A value that has listeners. All stores with its name and input share it. The timer runs while it is live. */
type Entry = [state: State, listeners: Set<() => void>, timer?: Timer];

/** The type of an event, as src/web/live-endpoint.ts describes it. */
type Head = [position: number, status: number, group?: number, version?: number];

type Progress = [
  /** What the last event of each value in the text changes, by its position. */
  events: Partial<State>[],
  /** Whether the last event is a value that began to arrive too late. The first event of a value never is. */
  isQueued: boolean,
  /** How much longer the last complete event is fresh. */
  freshMs: number,
  /** How much longer the bytes of a value justify the connection. A late keep-alive does not. */
  patienceMs: number,
];

interface Scope {
  readonly document?: EventTarget & { readonly hidden: boolean };
  /** A Web Worker has this function, and no document. */
  readonly importScripts?: unknown;
}

/** An event shows for this long after it was sent that the page is current. The server sends one at least every 5 s. */
const FRESH_MS = 12_000;
/** A value that begins to arrive this late has waited behind others, which a new connection skips. */
const QUEUED_MS_MAX = 7000;
const RETRY_FROM_MS = 1000;
const RETRY_TO_MS = 15_000;
/** These are the limits of src/web/wanted-values.ts. */
const VALUES_MAX = 100;
const QUERY_LENGTH_MAX = 6000;
const EMPTY: State = { value: undefined, isLive: false, failure: null };
// A minifier cannot shorten the names of globals.
const cancel = (timer: Timer): void => clearTimeout(timer);
const soon = (task: () => void): void => queueMicrotask(task);
const OUTAGE: Failure = { isRefusal: false, status: null };

/**
 * Returns an object with a method for each value of a `liveEndpoint`. The methods return stores, which all share one connection.
 * See docs/reference/web.md#liveclient.
 *
 * ```ts
 * const live = liveClient<typeof GET>('/values', { onOutdated: () => location.reload() });
 * const todo = live.cards('todo', { initial: data.todo });
 * ```
 */
export function liveClient<Route = AnyRoute>(url: Url, options: ClientOptions = {}): LiveClient<Route> {
  const storeOf = storesOn(url, options, true);
  const methodOf = (name: string) => (input: unknown, given?: StoreOptions<unknown>) =>
    // `encodeURIComponent` would leave apostrophes for the browser to encode, after the limit has been checked.
    storeOf(`&${new URLSearchParams({ v: `${name}:${JSON.stringify(input) ?? ''}` })}`, given);
  // With a method `then`, an async function that returns the client would never resolve.
  return new Proxy({}, { get: (_, name: string) => name !== 'then' && methodOf(name) }) as LiveClient<Route>;
}

/** Returns a store with the latest value of an `eventStream`, on a connection of its own. See docs/reference/web.md#one-value. */
export function liveValue<Value = unknown>(
  url: Url,
  options: ConnectionOptions & StoreOptions<Value> = {},
): LiveValue<Value> {
  return storesOn(url, options)('', options) as LiveValue<Value>;
}

/**
 * Returns the function that makes the stores of one connection. That is open while a store has a listener and the page is visible,
 * and is replaced after any failure. A store's key is its part of the query string.
 *
 * @param needsVersion - Whether a page that opens in a hidden tab connects for the first event of each value, to learn the active version.
 */
function storesOn(
  url: Url,
  { fetch: ownFetch, onOutdated }: ClientOptions,
  needsVersion?: boolean,
): (key: string, options?: StoreOptions<unknown>) => LiveValue<unknown> {
  const { document, importScripts } = globalThis as Scope;
  const href = (url as Exclude<Url, string>).href ?? url;
  const entries = new Map<string, Entry>();
  /** The version of each group's first answer. The page's code may not know the shapes of another. */
  const versions: Record<string, number | undefined> = {};
  let isListChanged = false;
  let connection: AbortController | undefined;
  let deadline: Timer;
  let retry: Timer;
  let failures = 0;

  function retryLater(): void {
    // The delay is random, so that the pages of a failed server do not all return at once.
    retry ??= setTimeout(
      reconnect,
      (Math.min(RETRY_FROM_MS * 2 ** failures++, RETRY_TO_MS) * (1 + Math.random())) / 2,
    );
  }

  /** Stores stay live meanwhile, until their last event is too old. */
  function reconnect(): void {
    connection?.abort();
    cancel(deadline);
    cancel(retry);
    retry = undefined;
    const listed: Entry[] = [];
    let query = '';
    for (const [key, entry] of entries) {
      // A browser has only six HTTP/1.1 connections to a host, so a hidden tab gives its own back.
      if (document?.hidden && !needsVersion) change(entry);
      else if (listed.length < VALUES_MAX && (query + key).length <= QUERY_LENGTH_MAX) {
        listed.push(entry);
        query += key;
      } else change(entry, failed(failureOf({ status: 414 })));
    }
    if (listed.length) connect(href + (href.includes('?') ? query : query.replace('&', '?')), listed);
  }

  function connect(target: string, listed: Entry[]): void {
    const own = new AbortController();
    const { signal } = own;
    // Without `no-store`, the browser's cache makes a request wait for an equal one.
    const init = { signal, cache: 'no-store', headers: { accept: 'text/event-stream' } } as const;
    // Unlike `EventSource`, `fetch` shows the status.
    const request = ownFetch ?? fetch;
    /** By position, whether this connection has had an event of that value. */
    const answered: boolean[] = [];
    const parse = eventParser(answered, fieldsOf, reconnect);
    let hasAll = false;

    function fail(failure = OUTAGE): void {
      if (signal.aborted) return;
      own.abort();
      cancel(deadline);
      retryLater();
      for (const entry of listed) change(entry, failed(failure));
    }

    async function receive(): Promise<Failure | undefined> {
      // CORS makes a redirect to a login on another origin look like a network error. The second request tells them apart.
      const response = await request(target, init).catch(() =>
        request(target, { ...init, redirect: 'manual' }),
      );
      if (
        response.status !== 200 ||
        !/^text\/event-stream/.test(response.headers.get('content-type') as string)
      )
        return failureOf(response);
      const reader = (response.body as ReadableStream).pipeThrough(new TextDecoderStream()).getReader();
      for (;;) {
        const { done, value: text } = await reader.read();
        if (done || signal.aborted || apply(parse(text))) return;
      }
    }

    /** Returns true if the connection has fallen behind. */
    function apply([events, isQueued, freshMs, patienceMs]: Progress): boolean {
      // A large value on a slow link outlasts the freshness of the previous one. The page is not live then, but keeps reading.
      cancel(deadline);
      deadline = setTimeout(fail, Math.max(freshMs, patienceMs));
      // The delay starts over only if more follows the first values, or a stream that always breaks there would never back off.
      if (hasAll && !retry) failures = 0;
      for (const [at, entry] of listed.entries()) if (answered[at]) change(entry, events[at], freshMs);
      hasAll = listed.every((_, at) => answered[at]);
      if (hasAll) afterFirstEvents(listed);
      return isQueued;
    }

    connection = own;
    deadline = setTimeout(fail, FRESH_MS);
    receive().then(fail, () => fail());
  }

  /** Runs only once each listed value has had an event, because a slow link might never finish them otherwise. */
  function afterFirstEvents(listed: Entry[]): void {
    // A new connection asks for a failed value again.
    if (listed.some(([state]) => state.failure)) retryLater();
    needsVersion = false;
    if (document?.hidden) reconnect();
  }

  /** Returns what an event changes in the state of its value. */
  function fieldsOf([, status, group, version]: Head, json: string): Partial<State> {
    versions[group as number] ??= version;
    if (versions[group as number] !== version) {
      if (onOutdated) soon(onOutdated);
      onOutdated = undefined;
      // A refusal still clears the value, because it may be a logout.
      if (status === 200) return failed({ ...OUTAGE, status: 409 });
    }
    return status === 200 ? { value: JSON.parse(json), failure: null } : failed(failureOf({ status }));
  }

  /** It runs in a microtask, so that the stores of one render share a request, and an immediate remount changes nothing. */
  function updateList(): void {
    for (const [key, entry] of entries)
      if (!entry[1].size) {
        change(entry);
        isListChanged = entries.delete(key);
      }
    if (!isListChanged) return;
    isListChanged = false;
    failures = 0;
    document?.[`${entries.size ? 'add' : 'remove'}EventListener`]('visibilitychange', reconnect);
    reconnect();
  }

  return (key, options) => {
    const initial: State = { ...EMPTY, value: options?.initial };
    let unsubscribed = initial;
    return {
      subscribe(listener) {
        const entry: Entry = entries.get(key) ?? [unsubscribed, new Set()];
        const notify = (): void => {
          try {
            listener(entry[0]);
          } catch (error) {
            // The error of one listener must not end the stream of the others.
            soon(() => {
              throw error;
            });
          }
        };
        // Svelte subscribes while a server renders. All users of that server share this client, so it must keep nothing there.
        if (document ?? importScripts) {
          isListChanged ||= !entries.has(key);
          entries.set(key, entry);
          // The initial value belongs to the first user of the page, too.
          unsubscribed = EMPTY;
          soon(updateList);
        }
        entry[1].add(notify);
        notify();
        return () => {
          entry[1].delete(notify);
          soon(updateList);
        };
      },
      get: () => entries.get(key)?.[0] ?? unsubscribed,
      getInitial: () => initial,
    };
  };
}

/** Changes a value's state. Unless it has failed, it is live for `freshMs`. */
function change(entry: Entry, fields?: Partial<State>, freshMs = 0): void {
  const state = { ...entry[0], ...fields };
  const isLive = freshMs > 0 && !state.failure;
  cancel(entry[2]);
  if (isLive) entry[2] = setTimeout(change, freshMs, entry);
  if (!fields && isLive === state.isLive) return;
  entry[0] = { ...state, isLive };
  for (const notify of entry[1]) notify();
}

/** After a refusal, the page may have another user. */
function failed(failure: Failure): Partial<State> {
  return failure.isRefusal ? { ...EMPTY, failure } : { failure };
}

/**
 * Returns the function that takes each part of a stream's text. An event has the server's elapsed time in a comment before its
 * data. The fastest event so far relates that time to the page's clock, so the two clocks need not agree. If they drift apart, or
 * only one of them stops during a suspension, events seem either early, which corrects the relation, or late, which ends the stream.
 *
 * @param answered - The parser marks the position of each value that has had an event.
 * @param reconnect - Called when the server ends the stream only so that its route runs again.
 */
function eventParser(
  answered: boolean[],
  fieldsOf: (head: Head, json: string) => Partial<State>,
  reconnect: () => void,
): (text: string) => Progress {
  let partial = '';
  /** The events of `eventStream` have no type. */
  let head: Head = [0, 200];
  let isKeepAlive = false;
  let isQueued = false;
  let origin = Number.POSITIVE_INFINITY;
  let sentAt: number | undefined;
  let freshUntil = 0;
  let patientUntil = 0;
  let now: number;
  let events: Progress[0];

  function take(line: string): void {
    if (/^:\d+$/.test(line)) {
      const elapsedMs = +line.slice(1);
      origin = Math.min(origin, now - elapsedMs);
      sentAt = origin + elapsedMs;
      isQueued = !isKeepAlive && now - sentAt > QUEUED_MS_MAX && !!answered[head[0]];
    } else if (/^data:/.test(line)) {
      freshUntil = (sentAt ?? now) + FRESH_MS;
      // A value is one line of JSON, and the data of a keep-alive is empty.
      if (line[5]) {
        events[head[0]] = fieldsOf(head, line.slice(5));
        answered[head[0]] = true;
      }
    } else if (/^event: \[/.test(line)) head = JSON.parse(line.slice(7));
    else if (line === 'event: renew') soon(reconnect);
    else isKeepAlive = line === 'event: alive';
  }

  return (text) => {
    now = performance.now();
    events = [];
    const lines = text.split('\n');
    lines[0] = partial + lines[0];
    partial = lines.pop() as string;
    lines.forEach(take);
    if (events.length || !(isKeepAlive || lines.includes('data:'))) patientUntil = now + FRESH_MS;
    return [events, isQueued, freshUntil - now, patientUntil - now];
  };
}

/**
 * A redirect to a page is how many servers ask for a login. A redirect that was not followed has the status 0. The statuses 408
 * and 429 ask for a retry.
 */
function failureOf({ ok, status, redirected }: Partial<Response> & { readonly status: number }): Failure {
  return {
    isRefusal: ok ? (redirected as boolean) : status < 500 && status !== 408 && status !== 429,
    status: status || null,
  };
}
