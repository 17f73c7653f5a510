import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import { Overloaded } from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { endsProcess, type WorldObservation } from '../../../worlds/checkers/checker.ts';
import { type LedgerCall, QueueLedger } from '../../../worlds/checkers/liveness/queue-ledger.ts';
import { refusalsChecker, whySpaceSufficed } from '../../../worlds/checkers/liveness/refusal-causes.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import type { SteadyMajority } from '../../../worlds/world/availability/steady-majority.ts';
import type { CheckedGroup, GroupDriver, KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { followCalls, type OnCallEnded } from '../../../worlds/world/simulated/follow-calls.ts';

type Session = Awaited<ReturnType<KvNode['session']>>;

const codec = msgpackCodec<unknown>();
const DEFAULT_TIMEOUT_MS = 10_000;
const SESSION_HEADER_BYTES = 32;

/**
 * Follows the calls on the replicas and external clients of one key-value group, and judges each `Overloaded`.
 *
 * Does not check: subscriptions, calls of the admin API, or a refusal that a client has retried by itself.
 */
export class OverloadCauses implements GroupDriver {
  readonly #run: SimulatedRun;
  readonly #group: CheckedGroup;
  readonly #majority: SteadyMajority;
  readonly #ledger: QueueLedger;
  readonly #nodes = new WeakSet<KvNode>();

  constructor(run: SimulatedRun, group: CheckedGroup, majority: SteadyMajority) {
    this.#run = run;
    this.#group = group;
    this.#majority = majority;
    this.#ledger = new QueueLedger(group.scenario, () => run.cluster.nowMs);
  }

  observe(world: WorldObservation): void {
    if (world.kind === 'replica') this.#ledger.observe(world.replica, world.observation);
    else if (endsProcess(world)) this.#ledger.onProcessEnded(world.replica);
  }

  onConnect(client: ExternalClient): void {
    followCalls(client, ['propose', 'read', 'waitForLeader'], (...call) => this.#follow(client, ...call));
  }

  /** Call it before each call on a replica. */
  onCall(replica: NodeId, node: KvNode): void {
    if (this.#nodes.has(node)) return;
    this.#nodes.add(node);
    followCalls(node, ['propose', 'read', 'session'], (method, args) => {
      const onEnded = this.#follow(replica, method, args);
      return (outcome) => {
        if (method === 'session' && 'value' in outcome)
          this.#followSession(replica, outcome.value as Session);
        onEnded(outcome);
      };
    });
  }

  #followSession(replica: NodeId, session: Session): void {
    const { window, unanswered, nextSequence } = session.token;
    /** Whether each command has succeeded, from the oldest that has not. */
    const commands = Array.from({ length: nextSequence - Math.min(nextSequence, ...unanswered) }, () => ({
      isDone: false,
    }));
    followCalls(session, ['propose', 'retry', 'close'], (method, args) => {
      while (commands[0]?.isDone) commands.shift();
      const [earlier, command] = [commands.length, { isDone: false }];
      const onEnded = this.#follow(replica, method, args);
      if (method === 'propose') commands.push(command);
      return (outcome) => {
        command.isDone = 'value' in outcome;
        if (Object(outcome.error).reason === 'session-window' && earlier < window)
          this.#report(
            `${method}() on ${replica}`,
            outcome.error,
            `its window of ${window} held at most ${earlier} commands`,
          );
        onEnded(outcome);
      };
    });
  }

  #follow(caller: LedgerCall['caller'], method: string, args: readonly unknown[]): OnCallEnded {
    const { options } = this.#group.scenario.cluster;
    const hasSubject = ['propose', 'retry', 'read'].includes(method);
    const defaultMs = options?.[typeof caller === 'string' ? 'node' : 'client']?.requestTimeoutMs;
    const call: LedgerCall = {
      caller,
      beganAtMs: this.#run.cluster.nowMs,
      timeoutMs: Object(args[hasSubject ? 1 : 0]).timeoutMs ?? defaultMs ?? DEFAULT_TIMEOUT_MS,
      bytes: ['read', 'waitForLeader'].includes(method) ? null : bytesOf(hasSubject ? args[0] : null),
    };
    this.#ledger.onCallBegan(call);
    return ({ error }) => {
      const isRefused = error instanceof Overloaded;
      if (isRefused)
        this.#report(
          `${method}() on ${typeof caller === 'string' ? caller : 'a client'}`,
          error,
          this.#whyNeedless(call, error),
        );
      this.#ledger.onCallEnded(call, isRefused);
    };
  }

  #whyNeedless(call: LedgerCall, { reason }: Overloaded): string | null {
    const { scenario, replicas } = this.#group;
    this.#run.examined.add(refusalsChecker);
    if (reason !== 'disk-nearly-full') return this.#ledger.whyNotOverloaded(call, reason);
    const { members, sinceMs } = this.#majority;
    // A follower whose own disk is nearly full refuses to forward (docs/reference/disk-space.md).
    if (typeof call.caller === 'string' && !members.includes(call.caller)) return null;
    return whySpaceSufficed(scenario, {
      beganAtMs: call.beganAtMs,
      majority: members,
      sinceMs,
      leadership: replicas.leaderships.at(-1),
      leaderIsFullSinceMs: sinceMs,
    });
  }

  #report(call: string, error: unknown, why: string | null): void {
    if (why === null) return;
    const message = `${call} failed with Overloaded (${Object(error).reason}), although ${why}`;
    this.#group.found({ checker: refusalsChecker, message, atMs: this.#run.cluster.nowMs });
  }
}

function bytesOf(command: unknown): number {
  try {
    return SESSION_HEADER_BYTES + codec.encode({ ...Object(command) }).length;
  } catch {
    // The replica refuses this command too.
    return 0;
  }
}
