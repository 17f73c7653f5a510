import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import { cell, defineStateMachine } from 'kontiki';
import { type LiveState, liveClient, liveValue, type QueryJson } from 'kontiki/browser';
import { eventStream, liveEndpoint, sendEventStream, sendLiveEndpoint, sharedService } from 'kontiki/web';
import { expectTypeOf, it } from 'vitest';

interface Row {
  readonly at: Date;
  readonly closedAt?: Date;
  readonly pair: [Date | null, 'a' | 'b'];
}

type Nested = string | null | Nested[] | { [name: string]: Nested };

const machine = defineStateMachine({
  replicate: 'writes',
  tables: { rows: cell<Row[]>([]) },
  commands: { clear: (db) => void db.rows.set([]) },
  queries: {
    rows: (db) => db.rows.get(),
    date: (db, at: number) => db.rows.get()[at]?.at ?? null,
    nested: (): { meta: Nested } => ({ meta: null }),
    collections: () => ({ map: new Map<string, number>(), set: new Set<string>(), size: { size: 1 } }),
    large: () => ({ id: 1n, bytes: new Uint8Array() }),
  },
});

it('`QueryJson` is the type of what arrives', () => {
  type Arrived = QueryJson<typeof machine, 'rows'>[number];
  expectTypeOf<Arrived['at']>().toEqualTypeOf<string>();
  expectTypeOf<Arrived['closedAt']>().toEqualTypeOf<string | undefined>();
  expectTypeOf<Arrived['pair']>().toEqualTypeOf<[string | null, 'a' | 'b']>();
  expectTypeOf<QueryJson<typeof machine, 'large'>>().toEqualTypeOf<{ id: never; bytes: never }>();
  expectTypeOf(liveValue<QueryJson<typeof machine, 'date'>>('/').get()).toEqualTypeOf<
    LiveState<string | null>
  >();
  expectTypeOf<QueryJson<typeof machine, 'collections'>>().toEqualTypeOf<{
    map: never;
    set: never;
    size: { size: number };
  }>();
  expectTypeOf((arrived: QueryJson<typeof machine, 'nested'>): Nested => arrived.meta).toBeFunction();
  // @ts-expect-error A command has no stream.
  expectTypeOf<QueryJson<typeof machine, 'clear'>>();
});

it('a stream takes the input of its query', () => {
  expectTypeOf(async (response: ServerResponse) => {
    const getCluster = sharedService<number>({
      module: { machine },
      onStarted: ({ kv }) => kv.put('key', 1),
    });
    const desk = machine.bind((await getCluster()).machine());
    await eventStream(desk.rows);
    await sendEventStream(response, desk.date, 1, { timeoutMs: 1 });
    // @ts-expect-error
    await eventStream(desk.date);
    // @ts-expect-error
    await eventStream(desk.date, '1');
    // @ts-expect-error
    await eventStream(desk.clear);
  }).toBeFunction();
});

it('a client has the names, inputs and results of its route', () => {
  expectTypeOf((desk: ReturnType<typeof machine.bind>, request: Request, response: Http2ServerResponse) => {
    async function route(user: string | null) {
      if (user === null) return new Response(null, { status: 401 });
      return liveEndpoint(request, {
        rows: () => [desk.rows],
        date: async (at: number) => (at < 0 ? null : [desk.date, at]),
      });
    }
    const live = liveClient<typeof route>('/');
    expectTypeOf(live.date(1, { initial: null }).get()).toEqualTypeOf<LiveState<string | null>>();
    expectTypeOf(live.rows().get().value?.[0]?.at).toEqualTypeOf<string | undefined>();
    // @ts-expect-error
    live.date('1');
    // @ts-expect-error
    live.date();
    // @ts-expect-error
    live.date(1, { initial: 1 });
    // @ts-expect-error
    live.nested();

    const send = () => sendLiveEndpoint(response, { first: () => [desk.date, 0] });
    expectTypeOf(liveClient<typeof send>('/').first().get()).toEqualTypeOf<LiveState<string | null>>();
    void sendEventStream(response, desk.rows);
    // @ts-expect-error The input does not suit the query.
    liveEndpoint(request, { date: (at: string) => [desk.date, at] });
    // @ts-expect-error The query needs an input.
    liveEndpoint(request, { date: () => [desk.date] });
    // @ts-expect-error A command cannot be watched.
    liveEndpoint(request, { clear: () => [desk.clear] });
  }).toBeFunction();
});
