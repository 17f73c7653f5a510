import { deepStrictEqual as expectEqual } from 'node:assert';
import { messageOf } from '../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { Service } from '../../../../../src/service/service.ts';
import { pick } from '../../../generators/families.ts';
import { isExplained } from '../bank.ts';
import type { ServicePart } from './contract.ts';
import { type Exercise, SQL_EXERCISES } from './sql-exercises.ts';

const SERVICE_EXERCISES: Readonly<Record<string, Exercise>> = {
  async 'a transaction and a delete of keys'({ kv }, key) {
    await kv.transaction({ success: [{ put: key, value: 1 }, { delete: `${key}/absent` }] });
    expectEqual((await kv.get(key))?.value, 1);
    await kv.delete(key);
    expectEqual((await kv.get(key))?.value, undefined);
  },
  async 'a scrape'(service, key) {
    const { nodes, services, coordinators } = service.metrics;
    const countCalls = (): number =>
      services.flatMap((one) => one.metrics().service_calls_total).reduce((sum, { value }) => sum + value, 0);
    const before = countCalls();
    await service.kv.get(key);
    expectEqual(countCalls() > before, true, 'a call was not counted');
    const replicas = await nodes();
    expectEqual(replicas.length === 0, service.address === '', 'only members have replicas');
    for (const source of [...replicas, ...coordinators]) source.metrics();
  },
};

/** The less common calls of an application. */
export const clientCallsPart: ServicePart = {
  name: 'client calls',
  simulate({ run, hasSql, instances, step }) {
    const checker = {
      name: 'service-calls',
      property:
        'Scripts, parameters, failed statements, scrapes and the liveness probe give their documented results.',
      hasExamined: false,
    };
    const exercises = Object.entries({ ...SERVICE_EXERCISES, ...(hasSql && SQL_EXERCISES) });
    const random = run.simulation.random.stream('client calls');
    const bursts = run.bursts('client calls');
    let [keys, isStopped] = [0, false];
    const exerciseOne = async (service: Service, isExcused: (error: unknown) => boolean): Promise<void> => {
      const [name, exercise] = pick(random, exercises);
      // A transaction whose caller is cut off keeps the lock until its lease ends, which blocks the measured writes.
      if (run.scenario.expect.rateRecovers && name.endsWith('transaction')) return;
      try {
        await exercise(service, `exercise${++keys}`);
        checker.hasExamined = true;
      } catch (error) {
        if (!isExcused(error)) run.report(checker.name, `${name} on ${service.id}: ${messageOf(error)}`);
      }
    };
    return {
      checkers: [checker],
      async onReady({ service, threads: { app }, signal }) {
        while (!isStopped && !signal.aborted) {
          await bursts.make(() =>
            exerciseOne(service, (error) => signal.aborted || isExplained(run.scenario, error)),
          );
          await sleep(app.clock, random.integer(1000, 6000), signal);
        }
      },
      stopLoad() {
        isStopped = true;
      },
      check: () =>
        step('serve other calls', async () => {
          for (const { service } of instances().flatMap(({ running }) => running ?? [])) {
            expectEqual(await service.liveness(), { ok: true, status: 200, reason: 'ok' });
            await exerciseOne(service, (error) => isExplained(run.scenario, error));
          }
        }),
    };
  },
};
