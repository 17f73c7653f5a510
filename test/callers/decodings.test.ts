import { expect, it, onTestFinished, vi } from 'vitest';
import { Coordinator } from '../../src/coordination/index.ts';
import { started } from '../service/support.ts';
import { SECRET } from '../transport/secrets.ts';
import { clientOf, credential, defineNotes } from './support.ts';

const LARGE = 'large'.repeat(20_000);

// Neither handler stores or returns its input, so every decoding of that text is one of the call.
const machine = defineNotes({
  commands: { measure: (_db, text) => text.length },
  queries: { lengthOf: (_db, text) => text.length },
});

/** Returns how often this process, which has the member and its client, decodes the large text during a call. */
async function decodingsIn(call) {
  const { mock } = vi.spyOn(Buffer.prototype, 'toString');
  await call();
  const count = mock.results.filter(({ value }) => value === LARGE).length;
  vi.restoreAllMocks();
  return count;
}

it('a large call is decoded once on arrival, also if the gate checks it', async () => {
  const { address } = await started({ temporary: true, module: { machine }, secret: SECRET });
  const decodingsWith = async (secret) => {
    const bound = machine.bind(clientOf([address], secret, { group: 'machine' }));
    const coordinator = new Coordinator(clientOf([address], secret));
    onTestFinished(() => coordinator.close());
    return {
      command: await decodingsIn(() => bound.measure(LARGE)),
      query: await decodingsIn(() => bound.lengthOf(LARGE)),
      put: await decodingsIn(() => coordinator.kv.put('key', LARGE)),
    };
  };
  // A member decodes each call once when it arrives. The state machine then gets a command from its logged bytes.
  const expected = { command: 2, query: 1, put: 2 };
  expect(await decodingsWith(SECRET)).toEqual(expected);
  expect(await decodingsWith(await credential('worker', ['call:*', 'write:key']))).toEqual(expected);
});
