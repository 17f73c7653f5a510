import assert from 'node:assert/strict';
import { type ApplicationContext, type ScriptFailed, simulate } from 'kontiki/lab';

export type Main = (self: { readonly id: string }, context: ApplicationContext<undefined>) => unknown;

export const nothing = (): void => {};

/** Answers with the request's own URL and body. */
const echo = async (request: Request): Promise<Response> =>
  Response.json({ url: request.url, body: await request.text() });

/** Runs `server` as w1 and `client` as w2, without faults. Returns the client's result, and the time at which it had that. */
export async function timed(server: Main | URL, client: Main): Promise<{ result: unknown; atMs: number }> {
  let outcome: { result: unknown; atMs: number } | undefined;
  await simulate({ seed: 1, runs: 1, faults: [], fetch: echo }, async (lab) => {
    lab.worker(server);
    await lab.sleep(500);
    lab.worker(async (self, context) => {
      outcome = { result: await client(self, context), atMs: performance.now() };
    });
    await lab.sleep(100_000);
  });
  assert(outcome, 'the client did not finish');
  return outcome;
}

export const between = async (server: Main | URL, client: Main): Promise<unknown> =>
  (await timed(server, client)).result;

export const failureOf = (test: Promise<unknown>): Promise<ScriptFailed> =>
  test.then(
    () => assert.fail('the test has passed'),
    (error) => error,
  );
