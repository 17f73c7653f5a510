import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import type { Claim } from './gauges.ts';
import { NodeLedger, type ReportingNode } from './node-ledger.ts';

/** A node is compared after each step in which it emitted an event, and otherwise once in this many steps. */
const STEPS_PER_CHECK = 64;

/**
 * Checks what a node tells its program against what the simulation observed it to do.
 *
 * Does not check: the wording of reasons and logs, the values of latencies, transport metrics, or events that
 * are emitted before `open` resolves.
 */
export class ReportsAgree implements Checker {
  readonly name = 'reports-agree';
  readonly property = "A replica's events, status and metrics agree with each other and with what it did.";
  readonly watches = [
    'opened',
    'received',
    'persisted',
    'write-failed',
    'applied',
    'snapshot-stored',
    'restored',
    'raft-event',
    'step',
    'stopped',
  ] as const;
  readonly #nodeOf: (machine: NodeId) => ReportingNode | null;
  readonly #ledgers = new Map<NodeId, NodeLedger>();
  /** When each replica's core last read the clock. */
  readonly #inputAtMs = new Map<NodeId, number>();
  #steps = 0;

  /** @param nodeOf - Returns the node on a machine, or null unless it is open. */
  constructor(nodeOf: (machine: NodeId) => ReportingNode | null) {
    this.#nodeOf = nodeOf;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    const { kind } = observation;
    const node = this.#nodeOf(replica);
    const ledger = this.#ledgers.get(replica);
    if (node === null) return null;
    if (ledger?.node !== node) {
      if (kind === 'step') this.#ledgers.set(replica, new NodeLedger(node, observation.state));
      return null;
    }
    ledger.observe(observation);
    if (kind === 'opened')
      return findFalseClaim(replica, [
        ['the leader after a reopening, by its events,', ledger.toldLeader, null],
      ]);
    if (kind === 'stopped')
      return findFalseClaim(replica, [
        ['status().state', node.status().state, 'stopped'],
        ['raft_running', node.metrics().raft_running, 0],
      ]);
    const isRaftMessage = kind === 'received' && 'term' in observation.envelope.message;
    if (isRaftMessage || kind === 'persisted') this.#inputAtMs.set(replica, world.atMs);
    // `status()` shows the core the time. Unless the core has just seen it, that could change the run.
    if (kind !== 'step' || this.#inputAtMs.get(replica) !== world.atMs) return null;
    this.#steps += 1;
    const isDue = ledger.hasNews || this.#steps % STEPS_PER_CHECK === 0;
    return isDue ? findFalseClaim(replica, ledger.claims(observation.state)) : null;
  }
}

function findFalseClaim(replica: NodeId, claims: readonly Claim[]): string | null {
  for (const [what, reported, expected, orMore] of claims) {
    if (orMore === undefined ? reported === expected : Number(reported) >= Number(expected)) continue;
    const range = orMore === undefined ? '' : ` ${orMore}`;
    return `on ${replica}, ${what} is ${JSON.stringify(reported)}, but should be ${JSON.stringify(expected)}${range}`;
  }
  return null;
}
