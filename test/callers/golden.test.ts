import { cell, defineStateMachine } from 'kontiki';
import { expect, it } from 'vitest';
import { callerIn, uriOf } from '../../src/transport/tcp/tls/credential.ts';
import { hex, lead } from '../definition/lone-leader.ts';
import { LoneReplica } from '../definition/lone-replica.ts';
import { goldenFile } from '../golden-file.ts';

const golden = async (name, value) =>
  JSON.parse(String(await goldenFile(name, () => `${JSON.stringify(value, null, 2)}\n`)));

it("a user's idempotency record and its pointer are written as in the golden file, and answer another caller", async () => {
  const till = defineStateMachine({
    tables: { paid: cell(0) },
    commands: { pay: (db) => db.paid.set(db.paid.get() + 1) },
  });
  const payThrough = ({ call }, caller) =>
    call('pay', null, { format: 3, caller, user: 'ada' }, 'order 17', 7, 60_000);
  const first = await LoneReplica.start(till, 1);
  const leader = lead(first);
  payThrough(leader, 'web');
  const written = { entries: leader.entries, snapshot: hex(Buffer.concat([...first.machine.snapshot()])) };
  expect(written).toEqual(await golden('definition/named-user.json', written));
  // This file's entry does not name the user, which makes no difference to the state.
  const recorded = await golden('definition/user-records.json', written);
  expect(written.snapshot).toEqual(recorded.snapshot);

  const restored = await LoneReplica.start(till, 1);
  await restored.machine.restore([Buffer.from(recorded.snapshot, 'hex')], { version: 1 });
  expect([payThrough(lead(restored, { index: 100 }), 'api'), restored.db.paid.get()]).toEqual([1, 1]);
});

it('a credential carries its caller as in the golden file, in both schemes', async () => {
  const callers = [['call:pay'], ['admin:read']].map((grants) => ({
    name: 'web',
    grants,
    issuedAt: 1,
    expiresAt: 2,
  }));
  const recorded = await golden('tls/callers.json', callers.map(uriOf));
  expect(callers.map(uriOf)).toEqual(recorded);
  expect(recorded.map((uri) => callerIn({ subjectaltname: `URI:${uri}` }))).toEqual(callers);
});
