import { expect, it } from 'vitest';
import { moduleWith, started } from './support.ts';

const BUG_IN_COMMIT = `
import { hooks } from 'kontiki';
export function machine() {
  let last = 0;
  const persistence = { open: () => null, commit: () => void JSON.stringify(last), sync() {}, discard() {}, close() {} };
  const apply = (command) => void (last = BigInt(command));
  return { stateMachine: { apply, query() {}, snapshot: () => [], restore() {}, [hooks]: { persistence } } };
}`;

it('with isolate, a command whose value the commit hook cannot encode leaves the member ready', async () => {
  const member = await started({ module: moduleWith(BUG_IN_COMMIT), onGroupFailure: 'isolate' });
  member
    .machine()
    .propose(1)
    .catch(() => {});
  await expect.poll(() => member.log.join(), { timeout: 20_000 }).toMatch(/is reopened|calls fail until/);
  expect(await member.readiness()).toMatchObject({ reason: 'ok' });
});
