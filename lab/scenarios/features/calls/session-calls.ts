import { CommandRefused, OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { ClientSession } from '../../../../src/node/sessions/client-session.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { hasExternalClients } from '../../../worlds/workload/external-clients.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import type { KvCommand } from '../../../worlds/workload/kv.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import { type Caller, type Ending, hadNoEffect, Unreachable } from './caller.ts';
import { proposeErrors, readErrors, sessionErrors } from './request-calls.ts';

interface OpenSession {
  readonly replica: NodeId;
  readonly node: KvNode;
  readonly session: ClientSession<KvCommand, KvResult>;
}

/** A client waits for its session to expire only if the session timeout is at most this long. */
const PAUSE_MS_MAX = 2_000;

/**
 * Opens a session on a replica, sends two rounds of pipelined commands with a pause between them, and then
 * closes or abandons the session.
 */
export async function useSession(caller: Caller): Promise<void> {
  const replica = caller.mostlyLeader();
  const { timeoutMs } = caller.options.scenario.workload;
  const options = { timeoutMs, forward: true };
  const contract = { name: 'session()', errors: proposeErrors, endsWithinMs: timeoutMs };
  const opened = await caller.call(replica, contract, async (node) => ({
    replica,
    node,
    session: await node.session(options),
  }));
  if ('error' in opened) return;
  const open = opened.value;
  await twoRounds(caller, () => {
    const call = caller.nextOperation();
    const command = call.kind === 'read' ? caller.options.clients.nextWrite() : call;
    return caller.record(command, () => proposeWithRetry(caller, open, command));
  });
  if (caller.chance(300)) return;
  await caller.call(replica, { ...contract, name: 'session.close()' }, (node) =>
    sessionOn(node, open).close(options),
  );
}

/** Proposes a command in a session, retries it once if it is not answered, and then gives it up. */
async function proposeWithRetry(
  caller: Caller,
  open: OpenSession,
  command: KvCommand,
): Promise<Ending<KvResult>> {
  const { replica, session } = open;
  const { options, endsWithinMs } = caller.limits(replica);
  let sequence = 0;
  const contract = { name: 'session.propose()', errors: sessionErrors, endsWithinMs };
  const first = await caller.call(replica, contract, (node) => {
    const { lastSequence } = sessionOn(node, open);
    const answer = session.propose(command, { ...options, forward: true });
    if (session.lastSequence > lastSequence) sequence = session.lastSequence;
    return answer;
  });
  const isUnanswered = session.unanswered.includes(sequence);
  const isUnknown =
    'error' in first && first.error instanceof OutcomeUnknown && first.error.reason === 'timed-out';
  if (sequence > 0 && ('value' in first ? isUnanswered : isUnknown && !isUnanswered))
    caller.report('outcome-is-true', `session.unanswered on ${replica} is wrong about sequence ${sequence}`);
  if ('value' in first || !isUnanswered) return first;
  const { timeoutMs } = caller.options.scenario.workload;
  const retry = { name: 'session.retry()', errors: sessionErrors, endsWithinMs: timeoutMs };
  const second = await caller.call(replica, retry, (node) =>
    sessionOn(node, open).retry(command, { sequence, timeoutMs, forward: true }),
  );
  session.giveUp(sequence);
  if ('value' in second || second.error instanceof CommandRefused || hadNoEffect(first.error)) return second;
  return { error: new OutcomeUnknown('the first attempt may have been applied') };
}

/** @throws Unreachable if the replica has restarted since the session was opened. */
function sessionOn(node: KvNode, open: OpenSession): OpenSession['session'] {
  if (node !== open.node) throw new Unreachable();
  return open.session;
}

/**
 * Connects a new external client, makes two rounds of pipelined calls with a pause between them, and closes
 * the client, sometimes while its calls are pending. Does nothing unless the replicas serve clients.
 */
export async function visit(caller: Caller): Promise<void> {
  const { scenario, clients, connect, random } = caller.options;
  if (!hasExternalClients(scenario.workload)) return;
  const client = connect(clients.newClientNumber());
  const rounds = twoRounds(caller, () => {
    const call = caller.nextOperation();
    const { options, endsWithinMs } = caller.limits(null);
    return caller.record(call, () =>
      call.kind === 'read'
        ? caller.callClient({ name: 'read()', errors: readErrors, endsWithinMs }, () =>
            client.read(call, options),
          )
        : caller.callClient({ name: 'propose()', errors: sessionErrors, endsWithinMs }, () =>
            client.propose(call, options),
          ),
    );
  });
  await (caller.chance(300) ? caller.sleep(random.integer(0, 100)) : rounds);
  await caller.callClient({ name: 'close()', errors: [] }, () => client.close());
  await rounds;
}

/** Starts several operations at once, twice. The pause in between may outlast the session timeout. */
async function twoRounds(caller: Caller, operate: () => Promise<unknown>): Promise<void> {
  const round = (): Promise<unknown> =>
    Promise.all(Array.from({ length: caller.roundBursts.take() ?? caller.pick([1, 2, 4]) }, operate));
  const { timeoutMs } = caller.options.scenario.cluster.sessions;
  await round();
  await caller.sleep(timeoutMs <= PAUSE_MS_MAX ? caller.pick([0, 0.9, 1.1, 1.5]) * timeoutMs : 0);
  await round();
}
