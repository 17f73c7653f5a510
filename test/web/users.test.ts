import { once } from 'node:events';
import { createServer } from 'node:http';
import { liveClient, liveValue } from 'kontiki/browser';
import { eventStream, liveEndpoint, sendEventStream, sendLiveEndpoint, sharedService } from 'kontiki/web';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { processState } from '../../src/web/process-state.ts';
import { credential, notes } from '../callers/support.ts';
import { started } from '../service/support.ts';
import { SECRET } from '../transport/secrets.ts';
import { recordingLogger } from './support.ts';

const PATIENTLY = { timeout: 30_000 };
const module = { machine: notes };

// A store connects only in a page.
beforeEach(() => void vi.stubGlobal('document', { addEventListener() {}, removeEventListener() {} }));
afterEach(async () => {
  await processState.service?.close();
  processState.service = null;
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

/** Returns the function with which a route binds the definition. With grants, the shared service is a client with a credential. */
async function sharedBinder(grants) {
  // The service would otherwise listen for the signals of the test's process.
  vi.spyOn(process, 'prependOnceListener').mockReturnValue(process);
  const { logger, lines } = recordingLogger();
  let place = { temporary: true };
  if (grants !== null) {
    const { id, address } = await started({ temporary: true, module, secret: SECRET });
    place = { role: 'client', endpoints: [`${id}=${address}`], secret: await credential('web', grants) };
  }
  const getCluster = sharedService({ ...place, module, logger });
  const bind = async (user) => notes.bind((await getCluster()).machine(), user === null ? {} : { user });
  return Object.assign(bind, { lines });
}

/** Serves the query `who` in all four forms. The header `user` stands for a login. */
async function pageFetcher(bind) {
  const server = createServer(async (request, response) => {
    const { who } = await bind(request.headers.user ?? null);
    if (request.url.startsWith('/values')) await sendLiveEndpoint(response, { who: (input) => [who, input] });
    else await sendEventStream(response, who);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${server.address().port}`;
  return (user, isStandard) => async (url, init) => {
    if (!isStandard) return fetch(origin + url, { ...init, headers: user === null ? {} : { user } });
    const { who } = await bind(user);
    if (!url.startsWith('/values')) return eventStream(who, undefined, { signal: init.signal });
    return liveEndpoint({ url, method: 'GET' }, { who: (input) => [who, input] }, { signal: init.signal });
  };
}

function subscribed(store) {
  onTestFinished(store.subscribe(() => {}));
  return store;
}

it.for([
  { role: 'member', grants: null, caller: null },
  { role: 'client with a credential', grants: ['call:*', 'user:*'], caller: 'web' },
])(
  "the streams of a shared service that is a $role give each page its own user's values, whatever its input names",
  async ({ grants, caller }) => {
    const bind = await sharedBinder(grants);
    const fetcherOf = await pageFetcher(bind);
    const users = ['ada', 'bob', null];
    const stores = users.map((user) =>
      [true, false]
        .map((isStandard) => ({ fetch: fetcherOf(user, isStandard) }))
        .flatMap((options) => [
          liveClient('/values', options).who({ user: 'eve' }),
          liveValue('/who', options),
        ])
        .map(subscribed),
    );
    const shown = () => stores.map((own) => own.map((store) => store.get().value));
    const expected = (size) => users.map((user) => Array(4).fill([caller, user, size]));
    await expect.poll(shown, PATIENTLY).toEqual(expected(0));
    expect(await (await bind('ada')).save('1')).toEqual([caller, 'ada', 1]);
    await expect.poll(shown, PATIENTLY).toEqual(expected(1));
  },
);

it("without the grant for users, only a user's value fails, and the log names the grant", async () => {
  const bind = await sharedBinder(['call:*']);
  const [open, own] = [await bind(null), await bind('ada')];
  const values = { open: () => [open.who], own: () => [own.who] };
  const fetch = async (url, { signal }) => liveEndpoint({ url, method: 'GET' }, values, { signal });
  const live = liveClient('/values', { fetch });
  const stores = [live.open(), live.own()].map(subscribed);
  await expect
    .poll(() => stores.map((store) => store.get()), PATIENTLY)
    .toMatchObject([{ value: ['web', null, 0] }, { value: undefined, failure: { status: 503 } }]);
  expect(bind.lines.join('\n')).toContain('lacks the grant "user:*"');
});
