import type * as kontiki from 'kontiki';
import type * as client from 'kontiki/client';
import type * as coordination from 'kontiki/coordination';
import { fc, replicaDirectory, type ScenarioError, type ScenarioProblem, underFaults } from 'kontiki/lab';
import type { SqliteStateMachine, SqlParameters, SqlRow, SqlStatement, SqlValue } from 'kontiki/sqlite';
import type { Quarantine, StoragePlatform } from 'kontiki/storage';
import { type CertificateStatus, type Transport, tcpTransport } from 'kontiki/transport';
import { levelSeats, OwnSeats } from './stores.ts';

// The types and error reasons that the third release added, as a user produces and reads them. This file is only
// compiled.

type Reasons<Failure extends { readonly reason: string }> = readonly Failure['reason'][];

const interrupted = ['timed-out', 'aborted'] as const;
const unusable = ['cluster-changed', 'not-trusted', 'not-served', 'other-version', 'other-receiver'] as const;
const request = [...interrupted, ...unusable, 'unspecified'] as const;

export const reasons = [
  [...request, 'overwritten', 'too-large', 'undecodable'] satisfies Reasons<kontiki.ProposalDropped>,
  [
    ...request,
    'stopped',
    'leader-lost',
    'connection-lost',
    'result-unavailable',
    'retry-failed',
  ] satisfies Reasons<kontiki.OutcomeUnknown>,
  [
    ...request,
    'query-failed',
    'too-large',
    'behind',
    'disk-nearly-full',
    'isolated',
    'connection-lost',
  ] satisfies Reasons<kontiki.ReadFailed>,
  ['subscriptions'] satisfies Reasons<kontiki.Overloaded>,
  ['closed', 'stopped'] satisfies Reasons<kontiki.Closed>,
  [
    'no-snapshot-method',
    'nothing-applied',
    'storage-reopened',
    'snapshot-failed',
    'unreadable',
    'isolated',
    'interrupted',
  ] satisfies Reasons<kontiki.BackupFailed>,
  [
    ...interrupted,
    'no-snapshot-method',
    'in-progress',
    'not-saved',
    'source-refused',
    'interrupted',
  ] satisfies Reasons<kontiki.RepairFailed>,
  ['unsupported-version', 'would-lose-quorum'] satisfies Reasons<kontiki.MembershipRefused>,
  [...interrupted, 'requested', 'member-problem'] satisfies Reasons<kontiki.MembershipAborted>,
  [...interrupted, 'unsupported-version', 'older-version'] satisfies Reasons<kontiki.ActivationRefused>,
  ['replaced', 'rolled-back', 'quarantined'] satisfies Reasons<kontiki.Retired>,
  [
    'apply-failed',
    'restore-failed',
    'no-restore-method',
    'snapshot-lost',
    'migrate-failed',
    'unsupported-version',
    'persistence-failed',
    'state-mismatch',
  ] satisfies Reasons<kontiki.StateMachineFailed>,
  ['damaged', 'other-cluster', 'empty-storage', 'behind'] satisfies Reasons<kontiki.StateRebuilt>,
  [
    'not-admin',
    'not-secure',
    'not-trusted',
    'not-enabled',
    'unknown-operation',
    'unknown-group',
    'unknown-member',
    'cluster-changed',
  ] satisfies client.AdminRefusal[],
  [...interrupted, 'unreachable', 'operation-failed'] satisfies Reasons<client.AdminFailed>,
  [...interrupted, 'stalled'] satisfies Reasons<client.PlacementIncomplete>,
  ['not-renewed', 'not-found', 'revoked', 'closed'] satisfies Reasons<coordination.LeaseLost>,
  [
    'condition-failed',
    'invalid',
    'duplicate-key',
    'lease-not-found',
    'future-revision',
    'key-too-large',
    'value-too-large',
    'transaction-too-large',
    'store-full',
    'lease-full',
    'too-many-leases',
    'too-many-lock-requests',
    'too-many-watchers',
  ] satisfies coordination.CoordinationRefusal[],
];

/** Values that programs build themselves, or store and read back. They must not gain required fields. */
export const values = {
  cursor: { cluster: 'c0c0c0c0c0c0c0c0', sequence: 1 } satisfies kontiki.Cursor,
  position: { cluster: 'c0c0c0c0c0c0c0c0', index: 1, term: 1 } satisfies kontiki.StatePosition,
  emit: { keys: ['a'], sequence: 1 } satisfies kontiki.EmitOptions,
  fence: { name: 'job', token: 1 } satisfies coordination.Fence,
  leases: [1, { id: 1 }] satisfies coordination.LeaseReference[],
  nextPage: { from: 'a', to: 'b', revision: 1, limit: 1 } satisfies coordination.RangeOptions,
  put: { lease: null, ifLock: { name: 'job', token: 1 }, previous: true } satisfies coordination.PutOptions,
  lock: { mode: 'shared', ifAvailable: true, signal: undefined } satisfies coordination.LockOptions,
  watch: { prefix: 'a', initial: true } satisfies coordination.WatchOptions,
  coordinator: {
    ttlMs: 1,
    clockDriftMaxRatio: 0.1,
    watchersMax: 1,
  } satisfies coordination.CoordinatorOptions,
  parameters: [null, 1, 1n, 'a', Uint8Array.of(1), true] satisfies SqlParameters,
};

export function listen(
  node: kontiki.HostedNode & kontiki.RaftNode<never, never, never, never>,
  log: (...values: unknown[]) => void,
): void {
  node.on(
    'consistency-changed',
    ({ verdict, reason, agreedIndex, agreedMsAgo, divergence, minority, isolated }) =>
      log(
        verdict === 'diverged',
        reason,
        agreedIndex,
        agreedMsAgo,
        divergence?.sides[0]?.members,
        minority,
        isolated,
      ),
  );
  node.on('divergence-suspected', ({ index, peer, reason }) => log(index, peer, reason));
  node.on('digest-failed', ({ index, error }) => log(index, error));
  node.on('state-repaired', ({ from, index }) => log(from, index));
  node.on('state-rebuilt', ({ position, why }) => log(position?.index, why));
  node.on('storage-quarantined', ({ directory, why }: Quarantine) => log(directory, why));
  node.on('admin-call', ({ call, group, caller, error }) =>
    log(call, group, caller.subject, caller.address, error),
  );
  node.on('admin-refused', ({ operation, reason, message }) => log(operation, reason, message));
}

export const readers = {
  check: (node: kontiki.RaftNode<never, never, never, never>): Promise<kontiki.ConsistencyCheck> =>
    node.checkConsistency({ timeoutMs: 1 }),
  repair: (node: kontiki.RaftNode<never, never, never, never>): Promise<kontiki.StateRepaired> =>
    node.repairState({ from: 'n2', save: async (_backup: AsyncIterable<Uint8Array>) => {} }),
  certificates: (status: kontiki.NodeStatus): readonly CertificateStatus[] => status.certificates ?? [],
  timers: ({ time, pending, nextDueAt }: kontiki.TimerStatus) => [time, pending, nextDueAt],
  members: ({ members }: kontiki.ActivationRefused): readonly string[] => members,
  compacted: ({ compactedSequence }: kontiki.Compacted): number => compactedSequence,
  problems: ({ problems }: ScenarioError): readonly ScenarioProblem[] => problems,
  placement: ({ problems }: client.PlacementIncomplete) =>
    problems.map(({ group, message }) => [group, message]),
  platform: ({ clock, disk }: StoragePlatform) => [clock, disk],
  sqliteVersion: (machine: SqliteStateMachine<never, never, never, never>): string | null =>
    machine.sqliteVersion,
  cell: (statement: SqlStatement): SqlValue | undefined => statement.all<SqlRow>()[0]?.name,
  remaining: ({ remainingMs }: coordination.Lease): number => remainingMs,
};

export async function operate(admin: client.Admin, log: (...values: unknown[]) => void): Promise<void> {
  const onProgress = (progress: client.AdminProgress): void =>
    log(progress.phase === 'catching-up' && progress.members[0]?.snapshot?.receivedBytes);
  await admin.group('orders').changeMembership({ add: [{ id: 'n4' }] }, { force: true, onProgress });
  await admin.abortMembershipChange({ signal: AbortSignal.abort() });
  for await (const chunk of admin.backup({ member: 'n2', consistency: 'local' })) log(chunk.length);
  const options: client.PlacementOptions = {
    concurrency: 2,
    onProgress: ({ step, error, done, remaining }) => log(step.kind, step.group, error, done, remaining),
  };
  await admin.hosts.drain('n1', { ...options, replicas: true });
  await admin.hosts.replace('n1', 'n4', options);
  log((await admin.hosts.rebalance(options)).steps.move);
}

export function encrypted(ca: Buffer, cert: Buffer, key: Buffer): Transport {
  const isAdmin = (certificate: { subject: { OU?: unknown } }): boolean =>
    certificate.subject.OU === 'operators';
  return tcpTransport({ listen: '127.0.0.1:0', clientConnectionsMax: 10, tls: { ca, cert, key, isAdmin } });
}

export async function testUpgrade(): Promise<readonly string[] | undefined> {
  const commands = fc.record({ seat: fc.string(), owner: fc.string(), forMs: fc.nat() });
  const stateMachine = () => levelSeats(replicaDirectory());
  return (await underFaults({ stateMachine, previous: () => new OwnSeats({}), commands })).warnings;
}
