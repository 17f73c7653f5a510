import { hooks, type StateMachine } from '../../../../src/node/base/state-machine.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import {
  type Checker,
  endsProcess,
  type Finding,
  type WorldObservation,
} from '../../../worlds/checkers/checker.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import type { KvCommand, KvQuery } from '../../../worlds/workload/kv.ts';

type KvMachine = StateMachine<KvCommand, KvResult, KvQuery, KvResult>;
type Numbered = KvQuery & { readonly call?: number };

/**
 * Implements `workload.long-queries`. It numbers the reads of external clients, and checks that no long one runs again
 * while the replica that ran it first is still running, however long that replica is paused or cut off.
 *
 * Does not check: scenarios in which connections break or members leave, because a client may then resend the query.
 */
export class LongQueriesStay implements Checker {
  readonly name = 'long-queries-stay';
  readonly property = 'A long query is resent only once its replica is gone (docs/guide/clients.md).';
  readonly watches = ['stopped'] as const;
  hasExamined = false;
  readonly #isLong: (query: Numbered) => boolean;
  readonly #declaration: true | ((query: Numbered) => boolean);
  readonly #isChecked: boolean;
  readonly #isRunning: (replica: NodeId) => boolean;
  /** For each long query, the replica that last ran it, for as long as that replica has not ended. */
  readonly #ranOn = new Map<number, NodeId>();
  #calls = 0;
  #finding: Finding = null;

  constructor({ workload, network, timeline }: Scenario, isRunning: (replica: NodeId) => boolean) {
    const isAll = workload.longQueries === 'all';
    this.#isLong = ({ call }) => call !== undefined && (isAll || call % 2 === 0);
    this.#declaration = isAll || this.#isLong;
    const mayResend = timeline.some(({ fault }) =>
      ['membership', 'group', 'consistency'].includes(fault.kind),
    );
    this.#isChecked = !mayResend && network.tcp === undefined && workload.lostAnswersPerMille === 0;
    this.#isRunning = isRunning;
  }

  /** Makes the client number its reads of the key-value map. */
  numberReadsOf(client: ExternalClient): void {
    const read = client.read.bind(client);
    client.read = (query, options) => {
      this.#calls += 1;
      const numbered: Numbered = Array.isArray(query) ? query : { ...query, call: this.#calls };
      return read(numbered, options);
    };
  }

  /** Gives a replica's state machine the hook, and records its queries. */
  declareOn(stateMachine: KvMachine, replica: NodeId): void {
    const query = stateMachine.query.bind(stateMachine);
    stateMachine.query = (given: Numbered, context) => {
      if (this.#isChecked && this.#isLong(given)) this.#onRun(given.call as number, replica);
      return query(given, context);
    };
    Object.assign(stateMachine, { [hooks]: { ...stateMachine[hooks], longQueries: this.#declaration } });
  }

  observe(world: WorldObservation): Finding {
    if (world.kind === 'replica' || endsProcess(world))
      for (const [call, replica] of this.#ranOn) if (replica === world.replica) this.#ranOn.delete(call);
    return this.#finding;
  }

  finish(): Finding {
    return this.#finding;
  }

  #onRun(call: number, replica: NodeId): void {
    const first = this.#ranOn.get(call);
    this.#ranOn.set(call, replica);
    this.hasExamined = true;
    if (first !== undefined && this.#isRunning(first))
      this.#finding ??= `the long query of read ${call} ran on ${replica}, although ${first} had run it and was still running`;
  }
}
