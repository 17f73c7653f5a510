import { setTimeout } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { REFRESH_MS } from '../../../../cli/operate/console/protocol.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { endpointsOf, started } from '../../../service/support.ts';
import { SECRET } from '../../../transport/secrets.ts';
import { Operator } from '../cluster/operator.ts';
import { asPage } from './desk.ts';

/** Returns an environment in which the answers of each address in `delays` take that long. */
function delaying({ cluster }, endpoints = 'a=a,b=b,c=c') {
  const delays = new Map<string, number>();
  const dial = (replica, hello, handler) => {
    const delayed = Object.entries(handler).map(([name, take]) => [
      name,
      (...given) => {
        const delayMs = delays.get(replica.address) ?? 0;
        if (delayMs === 0) take(...given);
        else if (delayMs < Infinity) void cluster.sleep(delayMs).then(() => take(...given));
      },
    ]);
    return cluster.clientPlatform.dial(replica, hello, Object.fromEntries(delayed));
  };
  const clientPlatform = { ...cluster.clientPlatform, dial };
  return { delays, env: testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints }, clientPlatform }) };
}

/** Returns the snapshots that a page gets in a row. */
function snapshots(call, { cluster }, length) {
  return Array.fromAsync({ length }, async () => {
    await cluster.sleep(1020);
    const { result, ageMs } = await call('snapshot');
    return { ...result, ageMs };
  });
}

it('the page stays current while a member is silent, and has the verdict of `kontiki status`', () =>
  Operator.play(async (operator) => {
    const { delays, env } = delaying(operator);
    const [first, second] = operator.followers;
    await asPage(env, {}, async (call) => {
      for (const { ageMs } of await snapshots(call, operator, 2)) expect(ageMs).toBeLessThan(1000);
      delays.set(first, Infinity);
      const [{ problems }, ...later] = await snapshots(call, operator, 6);
      expect(problems).toMatchObject([{ member: first, message: expect.stringContaining('3000 ms') }]);
      for (const snapshot of later) {
        expect(snapshot).toMatchObject({ verdict: 'degraded', problems });
        expect(snapshot.ageMs).toBeLessThan(1000);
      }

      // A member that answers within `--timeout` is only slow.
      delays.set(second, 1200);
      for (const snapshot of await snapshots(call, operator, 3)) expect(snapshot.problems).toEqual(problems);
      delays.set(first, 1200);
      expect((await snapshots(call, operator, 4)).at(-1).verdict).toBe('healthy');
      delays.clear();
    });
  }));

it('a silent endpoint that is no member does not delay the page', () =>
  Operator.play(async (operator) => {
    const { delays, env } = delaying(operator, 'a=a,b=b,c=c,gone=gone');
    delays.set('gone', Infinity);
    await asPage(env, {}, async (call) => {
      const late = (await snapshots(call, operator, 3)).filter(({ ageMs }) => ageMs >= 1000);
      expect(late.map(({ ageMs }) => ageMs)).toEqual([]);
    });
  }));

it('a console finds a service that starts later, and follows the cluster that replaces it', async () => {
  const endpoints = await endpointsOf('n1');
  const env = testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: SECRET } });
  await asPage(env, {}, async (call) => {
    for (const key of ['old', 'new']) {
      await using service = await started({ id: 'n1', endpoints, secret: SECRET, thread: 'main' });
      await service.kv.put(key, 1);
      await setTimeout(REFRESH_MS);
      expect.soft((await call('snapshot')).result).toMatchObject({ subject: 'service', problems: [] });
      expect(await call('keys')).toMatchObject({ result: { lines: [{ key }] } });
    }
  });
});
