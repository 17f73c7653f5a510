// The stream of an endpoint has one event for each result or failure of a value. Its type is a JSON array:
//
//     [position in the request, 200, group, version]      a result, which is the event's data
//     [position in the request, status, group, version]   a refusal of the query, or a result that has no JSON form
//     [position in the request, status]                   another failure
//
// `group` is a hash of the cluster's id. Both it and `version` are null if the watch cannot report the active version.
import { CommandRefused, KontikiError } from '../common/errors.ts';
import type { VersionedResult } from '../definition/caller/watches/shared-value.ts';
import { hashData } from '../definition/tables/row-writer.ts';
import { type EventStreamOptions, EventWriter, type StreamEvent } from './event-writer.ts';
import { resultErrorOf } from './json-event.ts';
import { isShutdown, logEnd, loggedResultError, QueryResults, type WatchableQuery } from './query-results.ts';
import { assertNodeResponse, type NodeResponse, responseOf, send } from './responses.ts';
import { StreamShare } from './stream-share.ts';
import { type WantedValue, wantedValuesOf } from './wanted-values.ts';

type Choice = readonly [query: WatchableQuery, input?: unknown] | null;

/** For each name, the function that turns the page's input into a query and its input, or refuses it with null. */
// The parameter of a method may be narrowed, and is `unknown` without an annotation.
type LiveValues = Record<string, { choose(input: unknown): Choice | Promise<Choice> }['choose']>;

/** Requires that each input suits its query. If a parameter has no declared type, the compiler infers no names to check. */
type Checked<Values extends LiveValues> = {
  readonly [Name in keyof Values]: string extends Name
    ? Values[Name]
    : (input: never) => Suited<ReturnType<Values[Name]>>;
};

type Suited<Chosen> =
  Chosen extends Promise<infer Later>
    ? Promise<Suited<Later>>
    : Chosen extends readonly [infer Query extends WatchableQuery, ...unknown[]]
      ? undefined extends Parameters<Query['watch']>[0]
        ? readonly [Query, Parameters<Query['watch']>[0]?]
        : readonly [Query, Parameters<Query['watch']>[0]]
      : Chosen;

/** The field exists only in this type, from which `liveClient` takes the names, inputs and results. */
type Carrying<Values> = { readonly '~values'?: Values };

/** The compiler would reduce a subtype of `Response` to that, in a route that also returns other responses. */
interface LiveResponse<Values> extends Response, Carrying<Values> {
  // biome-ignore lint/suspicious/noExplicitAny: only `any` is assignable to a type without being its subtype.
  readonly type: any;
}

interface Stream {
  readonly writer: EventWriter;
  readonly values: LiveValues;
  readonly share: StreamShare;
}

const NO_DATA = new TextEncoder().encode('data: null\n\n');
const TEXT = { 'content-type': 'text/plain; charset=utf-8' };

/**
 * Returns a response with one event stream for all values that a page's `liveClient` asks for. The page can reach only what the
 * functions in `values` return. Their input comes from the browser, whatever its type says, so a query takes the user from
 * `meta.user`. See docs/reference/web.md#liveendpoint.
 *
 * ```ts
 * export function GET({ request, locals }) {
 *   const own = board.bind(cluster.machine(), { user: locals.user });
 *   return liveEndpoint(request, { cards: (column: string) => [own.cards, column] });
 * }
 * ```
 *
 * @param request - A standard request, or that of Fastify.
 */
export function liveEndpoint<Values extends LiveValues>(
  request: { readonly url: string; readonly method: string },
  values: Values & NoInfer<Checked<Values>>,
  options?: EventStreamOptions,
): LiveResponse<Values> {
  if (typeof request?.url !== 'string' || typeof request.method !== 'string')
    throw new TypeError('expected the request first, with its `url` and `method`');
  assertValues(values);
  if (request.method === 'HEAD') return responseOf(null);
  const wanted = wantedValuesOf(request.url, Object.keys(values));
  if (typeof wanted === 'string') return new Response(wanted, { status: 400, headers: TEXT });
  const writer = new EventWriter(options);
  open(writer, values, wanted);
  return responseOf(writer);
}

/** Like `liveEndpoint`, for a response of `node:http`, `node:http2` or Express. It resolves when the stream has ended. */
export function sendLiveEndpoint<Values extends LiveValues>(
  response: NodeResponse,
  values: Values & NoInfer<Checked<Values>>,
  options?: EventStreamOptions,
): Promise<void> & Carrying<Values>;
export async function sendLiveEndpoint(
  response: NodeResponse,
  values: LiveValues,
  options?: EventStreamOptions,
): Promise<void> {
  assertNodeResponse(response);
  assertValues(values);
  const { method, url = '' } = response.req;
  const wanted = method === 'HEAD' ? [] : wantedValuesOf(url, Object.keys(values));
  if (typeof wanted === 'string') {
    response.statusCode = 400;
    response.setHeader('content-type', TEXT['content-type']);
    response.end(wanted);
    return;
  }
  const writer = new EventWriter(options);
  await send(response, writer, () => open(writer, values, wanted));
}

function assertValues(values: LiveValues): void {
  const isValid = (choose: unknown): boolean => typeof choose === 'function' && !('watch' in choose);
  if (Object(values) !== values || !Object.values(values).every(isValid))
    throw new TypeError('expected a function for each value, as in `{ total: () => [counter.total] }`');
}

function open(writer: EventWriter, values: LiveValues, wanted: readonly (WantedValue | null)[]): void {
  if (writer.ended.aborted) return;
  writer.open();
  const stream = { writer, values, share: new StreamShare() };
  for (const [at, one] of wanted.entries()) void follow(stream, one, at);
}

/** It never rejects, and a failure concerns only this value. */
async function follow(
  { writer, values, share }: Stream,
  wanted: WantedValue | null,
  at: number,
): Promise<void> {
  const fail = (status: number): void => writer.put(at, () => failureEvent(at, status));
  if (wanted === null) return fail(404);
  const { name, input } = wanted;
  try {
    const choice = await values[name]?.(input);
    if (choice === null) return fail(403);
    if (!Array.isArray(choice)) throw new TypeError('expected its function to return [query, input] or null');
    const results = new QueryResults(writer, choice[0], choice[1]);
    for (;;) {
      const next = await results.nextVersioned();
      if (next === null || writer.ended.aborted) return fail(503);
      if (next.refusal !== undefined) {
        loggedResultError(writer, next.refusal);
        return writer.put(at, () => ({ type: typeOf(at, statusOf(next.refusal), next), data: NO_DATA }));
      }
      if (!share.takes(at, next)) {
        results.end();
        throw share.refusal();
      }
      writer.put(at, () => resultEvent(at, results, next));
    }
  } catch (error) {
    // The page then reconnects, to another server or to the reloaded code.
    if (isShutdown(error)) return writer.end();
    logEnd(writer, `the live value ${name}`, error);
    fail(statusOf(error));
  } finally {
    share.release(at);
  }
}

function resultEvent(at: number, results: QueryResults, result: VersionedResult): StreamEvent {
  const data = results.serialize(result);
  if (data instanceof Error) return { type: typeOf(at, 500, result), data: NO_DATA };
  return { type: typeOf(at, 200, result), data };
}

function typeOf(at: number, status: number, { version, clusterId }: VersionedResult): string {
  const group = version === undefined ? null : hashData(clusterId ?? null);
  return JSON.stringify([at, status, group, version]);
}

function failureEvent(at: number, status: number): StreamEvent {
  return { type: JSON.stringify([at, status]), data: NO_DATA };
}

function statusOf(error: unknown): number {
  if (error instanceof CommandRefused) return resultErrorOf(error) === null ? 400 : 500;
  return error instanceof KontikiError ? 503 : 500;
}
