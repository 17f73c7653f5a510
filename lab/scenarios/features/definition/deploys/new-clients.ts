import { type Envelope, FORMAT, type Outcome } from '../../../../../src/definition/base/envelope.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import { describeUnexcused, isExcused } from '../../../../worlds/workload/excused-errors.ts';
import type { CheckedGroup } from '../../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../../worlds/world/simulated/extension.ts';
import type { CheckedLedger } from '../checked-ledger.ts';
import { NEW_QUERY } from '../ledger.ts';

/** The number of the first new client, which is above those of the other workloads. */
const FIRST_CLIENT = 4_100_000;
const PAUSE_MS_MAX = 400;
const TIMEOUT_MS = 2000;
/** A client that cannot reach the leader passes a follower's refusal on after a second. */
const REFUSED_MS_MIN = 900;
const CALL: Envelope = [FORMAT, NEW_QUERY, null];

/**
 * `workload.definition.new-clients`: half of the replicas' starts have a query that the others lack, as during a rolling deploy.
 * One client after another connects, and reads that query at once.
 */
export class NewClients implements Checker {
  readonly name = 'new-query-is-answered';
  readonly property =
    'A client gets the answer to a query that the leader has, even if a follower lacks it (docs/reference/definitions.md#a-new-query).';
  hasExamined = false;
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #random: SimulatedRandom;
  readonly #updated = new Set<NodeId>();

  constructor(run: SimulatedRun, group: CheckedGroup) {
    this.#run = run;
    this.#group = group;
    this.#random = run.simulation.random.stream("the ledger's new clients");
  }

  onLedger(member: NodeId, ledger: CheckedLedger): void {
    ledger.hasNewQuery = this.#random.chance(500);
    if (ledger.hasNewQuery) this.#updated.add(member);
    else this.#updated.delete(member);
  }

  async connectUntil(signal: AbortSignal): Promise<void> {
    for (let client = FIRST_CLIENT; !signal.aborted; client += 1) {
      if (!this.#group.clients.isPaused) await this.#readOnce(client);
      await sleep(this.#group.clock, this.#random.integer(1, PAUSE_MS_MAX), signal);
    }
  }

  async #readOnce(number: number): Promise<void> {
    const { cluster, report } = this.#run;
    const [beganAtMs, leader] = [cluster.nowMs, this.#updatedLeader()];
    const client = this.#group.connect(number);
    const options = { timeoutMs: TIMEOUT_MS, consistency: 'linearizable' };
    const outcome = (await client.read(CALL as never, options as never).catch((error) => {
      if (!isExcused(this.#run.scenario, error))
        report(this.name, `a read threw ${describeUnexcused(error)}`);
    })) as Outcome | undefined;
    const tookMs = Math.round(cluster.nowMs - beganAtMs);
    if (outcome !== undefined && leader !== null && leader === this.#updatedLeader()) {
      this.hasExamined = true;
      if (outcome[0] === 0 && tookMs < REFUSED_MS_MIN)
        report(
          this.name,
          `a new client was refused after ${tookMs} ms, although ${leader} has the query: ${outcome[1]}`,
        );
    }
    await client.close();
  }

  /** Names the leader and its term. Returns null unless its code has the query, and the clocks can measure a client's wait. */
  #updatedLeader(): string | null {
    const { cluster } = this.#run;
    const leader = cluster.leader();
    if (leader === null || !this.#updated.has(leader)) return null;
    if (!cluster.machineIds.every((id) => cluster.machine(id).keepsTime)) return null;
    return `${leader}, the leader of term ${cluster.machine(leader).node?.status().term},`;
  }
}
