import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import axios from 'axios';
import express from 'express';
import Fastify from 'fastify';
import got from 'got';
import { type ApplicationContext, serviceUnderFaults, simulate } from 'kontiki/lab';
import Stripe from 'stripe';
import { describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { failureOf, type Main, nothing, timed } from './support.ts';

const stripe = (): Stripe => new Stripe('sk_test_none', { host: 'pay.test' });
const moduleNamed = (name: string): URL => new URL(`modules/${name}.mjs`, import.meta.url);

/** The second call reuses the connection, and the third comes after its idle timeout. */
const thrice = (call: () => Promise<unknown>) => async () => {
  const results = [await call(), await call(), await sleep(7000).then(call)];
  assert.deepEqual(results.slice(1), [results[0], results[0]]);
  return results[0];
};
const expressEcho = () =>
  express()
    .use(express.json())
    .post('/echo', (request, response) => response.json(request.body))
    .listen(3000);
const json = { a: 1 };
const charged = { url: 'https://pay.test/charges', body: '{"a":1}' };

const trials: Record<string, [server: Main, client: Main, expected: unknown]> = {
  'axios to a provider': [
    nothing,
    thrice(async () => (await axios.post(charged.url, json, { proxy: false })).data),
    charged,
  ],
  'got to a provider': [nothing, thrice(() => got.post(charged.url, { json }).json()), charged],
  'Stripe to a provider': [
    nothing,
    thrice(async () => Object(await stripe().refunds.create({ charge: 'c' })).url),
    'https://pay.test/v1/refunds',
  ],
  'axios to Express': [
    expressEcho,
    thrice(async () => (await axios.post('http://w1.test:3000/echo', json, { proxy: false })).data),
    json,
  ],
  'got to Fastify': [
    () =>
      Fastify()
        .post('/echo', async ({ body }) => body)
        .listen({ port: 3000 }),
    thrice(() => got.post('http://w1.test:3000/echo', { json }).json()),
    json,
  ],
  'the closing of Fastify': [
    async () => {
      const app = Fastify().get('/', async () => 'a');
      await app.listen({ port: 3000 });
      await sleep(2000).then(() => app.close());
    },
    async () => {
      const get = () =>
        axios('http://w1.test:3000', { proxy: false }).then(
          ({ data }) => data,
          ({ code }) => code,
        );
      return [await get(), await sleep(3000).then(get)];
    },
    ['a', 'ECONNREFUSED'],
  ],
  'a timeout of axios': [
    () => http.createServer(nothing).listen(80),
    () => axios('http://w1.test', { timeout: 4000, proxy: false }).catch(({ code }) => code),
    'ECONNABORTED',
  ],
  'ws with compression': [
    () =>
      new WebSocketServer({ port: 80, perMessageDeflate: true }).on('connection', (socket) =>
        socket.on('message', (data) => socket.send(data)),
      ),
    async () => {
      const socket = new WebSocket('ws://w1.test');
      await once(socket, 'open');
      socket.send('a'.repeat(100_000));
      const [data] = await once(socket, 'message');
      socket.close(1000);
      return [data.length, (await once(socket, 'close'))[0]];
    },
    [100_000, 1000],
  ],
};

it.each(Object.entries(trials))(
  '%s works, and repeats to the microsecond',
  async (_name, [server, client, expected]) => {
    const first = await timed(server, client);
    expect(first.result).toEqual(expected);
    expect(await timed(server, client)).toEqual(first);
  },
);

it.each(['express', 'fastify'])('an unchanged server of %s starts again after a crash', async (name) => {
  const answers: string[] = [];
  await simulate({ runs: 1, faults: [] }, async (lab) => {
    lab.worker(moduleNamed(`${name}-server`));
    lab.worker(async () => {
      const get = () => fetch('http://w1.test:3000').then((response) => response.text());
      for (;;)
        answers.push(
          await sleep(1000)
            .then(get)
            .catch(({ cause }) => cause.code),
        );
    });
    lab.inject({ at: '1500ms', crash: 'w1', for: '1s' });
    await lab.sleep(3500);
  });
  expect(answers).toEqual([`${name} on w1`, 'ECONNREFUSED', `${name} on w1`]);
});

it('the top level of a module can await a timer, the disk and a request, and its error fails the run', async () => {
  const answers: string[] = [];
  const test = simulate({ runs: 1, faults: [] }, async (lab) => {
    lab.worker(() => http.createServer((_request, response) => response.end('hello')).listen(80));
    lab.worker(moduleNamed('patient-server'));
    lab.worker(async () => {
      for (;;) answers.push(await sleep(3000).then(async () => (await fetch('http://w2.test')).text()));
    });
    lab.inject({ at: '3500ms', crash: 'w2', for: '10ms', every: '3s', times: 2 });
    await lab.sleep(10_000);
  });
  expect((await failureOf(test)).message).toMatch(/w2 threw at patient-server.mjs:\d+: started too often/);
  expect([...new Set(answers)]).toEqual(['hello x', 'hello xx']);
});

it('a failure shows the content of WebSocket messages', async () => {
  const test = simulate({ runs: 1, faults: [] }, async (lab) => {
    lab.worker(() => new WebSocketServer({ port: 80 }).on('connection', (socket) => socket.send('welcome')));
    lab.worker(() => {
      const socket = new WebSocket('ws://w1.test').on('message', () => socket.send('{"type":"vote"}'));
    });
    await lab.sleep(1000);
    assert.fail();
  });
  expect((await failureOf(test)).message).toMatch(/w1 → w2 {2}welcome\n.*w2 → w1 {2}\{"type":"vote"\}/);
});

describe("the faults of requests reach a provider's library", () => {
  type World = { orders: number; charges: Map<unknown, string> };
  type Charge = (order: string, key: string) => Promise<unknown>;
  const url = 'https://pay.test/v1/charges';
  const charges: Record<string, Charge> = {
    axios: (order, key) => axios.post(url, order, { headers: { 'idempotency-key': key }, proxy: false }),
    got: (order, key) => got.post(url, { body: order, headers: { 'idempotency-key': key } }),
    Stripe: (description, idempotencyKey) => stripe().charges.create({ description }, { idempotencyKey }),
  };
  const mainOf =
    (charge: Charge, keepsKey: boolean) =>
    async (_cluster: unknown, { world, signal }: ApplicationContext<World>) => {
      for (let order = ++world.orders; !signal.aborted; await sleep(4000)) {
        const isDone = await charge(`${order}`, keepsKey ? `${order}` : crypto.randomUUID()).then(
          Boolean,
          nothing,
        );
        if (isDone) order = ++world.orders;
      }
    };
  const world = (): World => ({ orders: 0, charges: new Map() });
  const options = {
    faults: ['lost-answer', 'outage', 'error-response'],
    async fetch(request: Request, { charges }: World) {
      charges.set(request.headers.get('idempotency-key'), await request.text());
      return Response.json({ id: 'ch' });
    },
  } as const;
  const check = ({ charges }: World) =>
    assert.equal(new Set(charges.values()).size, charges.size, 'charged twice');
  const run = (charge: Charge, keepsKey: boolean) =>
    simulate(options, async (lab) => {
      const one = world();
      lab.worker(mainOf(charge, keepsKey), one);
      await lab.sleep(20_000);
      check(one);
    });

  it.each(['axios', 'got'])('%s charges twice, unless it keeps its idempotency key', async (name) => {
    const { message } = await failureOf(run(charges[name] as Charge, false));
    expect(message).toMatch(/charged twice.*fetch\('POST https:\/\/pay.test\/v1\/charges'/s);
    expect(await run(charges[name] as Charge, true)).toMatchObject({ coverage: 1 });
  });

  it('Stripe passes with its idempotency key', async () => {
    expect(await run(charges.Stripe as Charge, true)).toMatchObject({ coverage: 1 });
  });

  it('in serviceUnderFaults too', async () => {
    const app = mainOf(charges.axios as Charge, false);
    const test = serviceUnderFaults({
      ...options,
      app,
      world,
      html: false,
      check: (_cluster, one) => check(one),
    });
    await expect(test).rejects.toThrow('charged twice');
  });
});

it('the instances of a service reach each other over HTTP, and keep their files through faults', async () => {
  const answers = new Set<string>();
  await serviceUnderFaults({
    runs: 2,
    html: false,
    check: nothing,
    async app({ id, kv }, { directory, signal }) {
      appendFileSync(`${directory}/starts`, id);
      const server = express()
        .get('/', (_request, response) =>
          response.send(readFileSync(`${directory}/starts`, 'utf8').slice(0, 2)),
        )
        .listen(3000);
      for (; !signal.aborted; await sleep(5000)) {
        await kv.put(id, 'up');
        const asked = axios('http://n1.test:3000', { timeout: 1000, proxy: false });
        await asked.then(({ data }) => answers.add(data), nothing);
      }
      server.close();
    },
    faults: ['crash', 'deploy'],
  });
  expect([...answers]).toEqual(['n1']);
});
