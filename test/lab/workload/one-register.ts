import type { WorkloadSpec } from '../../../lab/model/scenario/scenario.ts';
import type { KvResult } from '../../../lab/worlds/workload/history.ts';
import { type KvCommand, type KvQuery, KvStateMachine } from '../../../lab/worlds/workload/kv.ts';
import { KvClients } from '../../../lab/worlds/workload/kv-clients.ts';
import type { ClientTarget } from '../../../lab/worlds/workload/kv-target.ts';
import { SimulatedClock } from '../../../lab/worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../lab/worlds/world/simulated/engine/process.ts';
import { Simulation } from '../../../lab/worlds/world/simulated/engine/simulation.ts';
import type { NodeId } from '../../../src/raft/identity.ts';

export const spec: WorkloadSpec = {
  kind: 'kv',
  clients: 4,
  operationsPerSecond: 100,
  keys: 3,
  mix: { read: 5, write: 3, cas: 2 },
  reads: 'linearizable',
  timeoutMs: 1000,
  lostAnswersPerMille: 0,
  sessions: false,
  overload: null,
};

/** The scripted outcome of one attempt: a result or an error after `afterMs`, or no response at all. */
export type Answer =
  | { readonly afterMs: number }
  | { readonly afterMs: number; readonly error: Error; readonly applied?: boolean }
  | 'no-response';

export interface Attempt {
  readonly atMs: number;
  readonly replica: NodeId;
  readonly call: KvCommand | KvQuery;
  readonly timeoutMs: number;
  readonly forward?: boolean;
}

/**
 * Runs the clients against a single unreplicated map that poses as three replicas. `answer` decides the
 * outcome of each attempt. An attempt takes effect at the time of its response if it succeeds, or if it fails
 * with `applied` set.
 */
export class OneRegister {
  readonly simulation: Simulation;
  readonly clients: KvClients;
  readonly attempts: Attempt[] = [];
  readonly #machine = new KvStateMachine();
  #index = 0;

  constructor(
    answer: (attempt: Attempt, number: number) => Answer,
    options: { seed?: number; spec?: Partial<WorkloadSpec> } = {},
  ) {
    this.simulation = new Simulation({ seed: options.seed ?? 1 });
    const process = new SimulatedProcess(this.simulation, 'clients');
    const clock = new SimulatedClock({ simulation: this.simulation, name: 'clients', originUs: 0 });
    const serve = (attempt: Attempt): Promise<KvResult> => {
      this.attempts.push(attempt);
      const given = answer(attempt, this.attempts.length);
      if (given === 'no-response') return new Promise(() => {});
      return new Promise((resolve, reject) => {
        this.simulation.schedule(given.afterMs * 1000, 'answer', () => {
          const failed = 'error' in given;
          const result = failed && !given.applied ? null : this.#apply(attempt.call);
          if (failed) reject(given.error);
          else if (result) resolve(result);
        });
      });
    };
    const target: ClientTarget = {
      replicas: () => ['n1', 'n2', 'n3'],
      propose: (replica, call, options) => serve({ atMs: this.nowMs, replica, call, ...options }),
      read: (replica, call, { timeoutMs }) => serve({ atMs: this.nowMs, replica, call, timeoutMs }),
      openSession: () => Promise.reject(new Error('this register has no sessions')),
      proposeIn: () => Promise.reject(new Error('this register has no sessions')),
    };
    this.clients = new KvClients({
      clock: clock.forProcess(process),
      random: this.simulation.random.stream('clients'),
      spec: { ...spec, ...options.spec },
      target,
    });
  }

  get nowMs(): number {
    return this.simulation.nowUs / 1000;
  }

  async run(forMs: number): Promise<void> {
    await this.simulation.run({ atUs: this.simulation.nowUs + forMs * 1000 });
  }

  #apply(call: KvCommand | KvQuery): KvResult {
    if (call.kind === 'read') return this.#machine.query(call);
    this.#index += 1;
    return this.#machine.apply(call, { index: this.#index, term: 1 });
  }
}
