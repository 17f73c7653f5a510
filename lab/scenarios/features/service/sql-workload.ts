import { connect } from '../../../../src/client/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { SqlClient, SqlClientOptions } from '../../../../src/sqlite/index.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { Running } from '../../../worlds/world/simulated/service/instance.ts';
import { serviceAddress } from '../../../worlds/world/simulated/service/service-process.ts';
import { pick } from '../../generators/families.ts';
import { Bank } from './bank.ts';
import type { ServiceRun } from './parts/contract.ts';
import { Tally } from './tally.ts';

const EXTERNAL_CLIENTS = 2;

/** Runs the bank's callers: on the instances' own clients, directly on their replicas, and in other processes. */
export class SqlWorkload {
  readonly bank: Bank;
  readonly tally = new Tally();
  readonly #run: SimulatedRun;
  readonly #random: SimulatedRandom;
  readonly #bursts: Bursts;
  readonly #newClient: ServiceRun['newSqlClient'];
  /** For each caller that has not returned, a function that says whether its process is alive. */
  readonly #callers = new Set<() => boolean>();
  #isStopped = false;

  constructor({ run, wall, newSqlClient }: ServiceRun) {
    this.#run = run;
    this.#newClient = newSqlClient;
    this.#bursts = run.bursts('the bank');
    this.#random = run.simulation.random.stream('bank');
    this.bank = new Bank(run.scenario, this.#random, wall);
  }

  get isIdle(): boolean {
    return ![...this.#callers].some((isAlive) => isAlive());
  }

  /** With the short timeout, many commands are applied after their caller has given up. The final checks are patient. */
  drawClientOptions(): SqlClientOptions {
    if (this.#isStopped) return { timeoutMs: 10_000, busyTimeoutMs: 20_000 };
    return { timeoutMs: pick(this.#random, [300, 3000]), busyTimeoutMs: 2500, idleTimeoutMs: 3000 };
  }

  startOn({ service, threads: { app, worker, host }, signal }: Running): void {
    const node = host?.nodes.get('sql');
    const isAlive = (): boolean => app.alive;
    // The other callers spend most of their time waiting for the write lock.
    if (this.#random.chance(500)) void this.#call(service.sql, app.clock, isAlive, signal, true);
    if (node === undefined || this.#random.chance(600))
      void this.#call(service.sql, app.clock, isAlive, signal);
    else {
      const db = this.#newClient(node as never, { ...this.drawClientOptions(), platform: worker });
      void worker.run(() => this.#call(db, worker.clock, isAlive, signal).then(() => db.close()));
    }
  }

  startExternalClients(): void {
    const { cluster, scenario } = this.#run;
    const members = cluster.bootstrapIds.map((id) => ({ id, address: serviceAddress(id) }));
    const breaksPerMille = scenario.workload.lostAnswersPerMille;
    for (const [number, machine] of cluster.bootstrapIds.slice(0, EXTERNAL_CLIENTS).entries()) {
      const platform = cluster.wiring.clientPlatform({
        number,
        name: `SQL client ${number}`,
        machine,
        breaksPerMille,
      });
      const client = connect({ members, group: 'sql', platform, requestTimeoutMs: 3000 });
      const db = this.#newClient(client, { ...this.drawClientOptions(), platform });
      void this.#call(db, platform.clock, () => true).then(() => {
        db.close();
        return client.close();
      });
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #call(
    db: SqlClient,
    clock: Clock,
    isAlive: () => boolean,
    signal?: AbortSignal,
    onlyPolls = false,
  ): Promise<void> {
    const random = this.#random;
    // A transaction that is left open blocks all writers, which would count as an outage.
    const { unavailableAtMostMs, settlesWithinMs } = this.#run.scenario.expect;
    const idlePerMille = (unavailableAtMostMs ?? settlesWithinMs) === null ? 5 : 0;
    const think = (): Promise<void> =>
      sleep(clock, random.integer(0, random.chance(idlePerMille) ? 4000 : 20), signal);
    this.#callers.add(isAlive);
    while (!this.#isStopped && !signal?.aborted) {
      const count = this.#bursts.take();
      if (count !== null) await this.bank.burst(db, this.#bursts, count, think);
      else if (onlyPolls) await this.bank.poll(db, random.chance(600) ? 'local query' : 'query', think);
      else if (random.chance(250)) await this.tally.add(db, random.integer(2, 7));
      else await this.bank.callAtRandom(db, think);
      await sleep(clock, random.integer(1, 800), signal);
    }
    this.#callers.delete(isAlive);
  }
}
