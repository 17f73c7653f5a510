import { GroupHealth, memberProblemOf, replicaProblemOf } from '../../../../src/common/group-health.ts';
import type { ConsistencyStatus, NodeStatus } from '../../../../src/index.ts';
import { membersWithId } from '../../../../src/raft/membership/configuration.ts';
import { isLoopback, parseAddress } from '../../../../src/transport/address.ts';
import { validityProblem } from '../../../../src/transport/tcp/tls/tls-expiry.ts';
import { type ClusterView, type MemberView, startingMembers } from '../cluster-view.ts';
import { describeProgress, formatBytes } from '../formats.ts';
import { shellWord } from '../output.ts';
import { differingLists, unreadLists } from './caller-findings.ts';
import { describeLostCluster, describeLostDirectories, describeQuarantined } from './copy-findings.ts';
import { definitionNotesOf } from './definition-findings.ts';
import { describeLostQuorum, describeRollback } from './lost-quorum.ts';
import { shortagesOf } from './memory-findings.ts';
import { describeDifferences, migrationWarnings, pendingMigrations } from './migration-findings.ts';
import { timingNotesOf } from './timing-findings.ts';

/** Something that an operator should know about a cluster, and what to do about it. */
export interface Finding {
  /** A stable identifier, whereas the texts may change between releases. */
  readonly kind: string;
  /** The member that it concerns, or null if it concerns the whole cluster. */
  readonly member: string | null;
  readonly message: string;
  readonly advice: string;
  /** In a service, the groups that have this finding. */
  readonly groups?: readonly string[];
}

export interface Diagnosis {
  readonly health: 'healthy' | 'degraded' | 'unavailable';
  /** Any problem makes the cluster at least `degraded`. */
  readonly problems: readonly Finding[];
  /** Findings that do not affect the health. */
  readonly notes: readonly Finding[];
}

/** A server that waits to be added repeats its request every few seconds. After this time it is taken to be gone. */
const NEWCOMER_MS_MAX = 10_000;

/** The number of failed snapshots in a row that is a problem. The first retries follow within a few entries, and end a passing fault. */
const FAILED_SNAPSHOTS_MIN = 3;

/** The commands in an advice that act on one group. */
const GROUP_COMMAND =
  /(?<=`kontiki (?:(?:member|repair|upgrade|rows|tasks|recover(?! --help)) [^`]*|migrations|status|check))`/g;

/** @param nowMs - The wall-clock time, against which certificates are checked. */
export function diagnose(view: ClusterView, nowMs: number, group?: string): Diagnosis {
  const members = view.members.filter(({ membership }) => membership !== 'none');
  const outage = outageOf(view, members);
  const consistency = members
    .map(({ status }) => status?.consistency)
    .find((one) => one?.verdict === 'diverged');
  const problems = [
    ...(outage === null ? [] : [outage]),
    ...(consistency === undefined ? [] : [divergenceOf(consistency)]),
    ...members.flatMap((member) => problemsOf(member, view, nowMs)),
    ...unreadLists(members),
    ...shortagesOf(members).map((shortage) => ({ kind: 'short-of-memory', ...shortage })),
  ];
  const health = outage !== null ? 'unavailable' : problems.length > 0 ? 'degraded' : 'healthy';
  const notes =
    view.reference === null
      ? []
      : [
          ...notesOf(view, view.reference, members),
          ...tlsNotesOf(members),
          ...roundNotesOf(members),
          ...differingLists(members),
        ];
  return {
    health,
    problems: problems.map((one) => inGroup(one, group)),
    notes: notes.map((one) => inGroup(one, group)),
  };
}

/** Adds `--group` to the commands of the advice, which would otherwise act on the default group when they are copied. */
export function inGroup(found: Finding, group: string | undefined): Finding {
  return { ...found, message: withGroup(found.message, group), advice: withGroup(found.advice, group) };
}

export function withGroup(text: string, group: string | undefined): string {
  if (group === undefined) return text;
  return text.replace(GROUP_COMMAND, () => ` --group ${shellWord(group)}\``);
}

/** Describes a `diverged` verdict. */
export function divergenceOf({ reason, minority, divergence }: ConsistencyStatus): Finding {
  const [wrong = 'MEMBER'] = minority;
  const majority = divergence?.sides.find((side) => !side.members.some((id) => minority.includes(id)));
  const right = (minority.length > 0 && majority?.members[0]) || 'OTHER';
  const command = `\`kontiki repair ${wrong} --from ${right} --save ${wrong}-before-repair.backup\``;
  const advice =
    minority.length > 0
      ? `If the majority is right, run ${command}.`
      : `No majority agrees. Decide which state is right, and run ${command} for each member that has another.`;
  return finding('diverged', null, `The members' states have diverged: ${reason}.`, advice);
}

export const finding = (kind: string, member: string | null, message: string, advice: string): Finding => ({
  kind,
  member,
  message,
  advice,
});

/** Returns why the cluster serves no requests, or null if it does. */
function outageOf({ reference, leader }: ClusterView, members: readonly MemberView[]): Finding | null {
  const outage = (kind: string, message: string, advice: string): Finding =>
    finding(kind, null, message, advice);
  const starting = startingMembers(members);
  if (reference === null && starting.length > 0)
    return outage(
      'no-answer',
      'No member serves this group yet.',
      `Wait for the start of ${starting.join(', ')}.`,
    );
  if (members.every(({ status }) => status === null)) {
    return outage(
      'no-answer',
      'No member answered.',
      'Check that the servers are running, and check --endpoints, --group and the secret or the certificates.',
    );
  }
  if (reference === null) {
    const lost = describeLostCluster(members);
    if (lost !== null) return outage('no-quorum', lost.message, lost.advice);
    return outage(
      'not-bootstrapped',
      'No server that answered has joined a cluster yet.',
      'For a new cluster, start every server of the bootstrap list. If the cluster exists, check that it runs, and name one of its members in --endpoints.',
    );
  }
  if (members.some(({ id, status }) => id === leader && status?.consistency.isolated)) {
    return outage(
      'leader-isolated',
      `The leader ${leader} has diverged from the majority, and serves nothing.`,
      'Another voter takes over once it has caught up. If none does, see docs/reference/consistency.md.',
    );
  }
  if (leader !== null) return null;
  const rollback = describeRollback(reference.configuration, members);
  if (rollback !== null) return outage('no-quorum', rollback.message, rollback.advice);
  const health = healthOf(reference, members);
  if (health.canElect) {
    return outage(
      'no-leader',
      'There is no leader, although a majority of the voters answered.',
      'An election takes a few seconds. If this lasts, check the network between the members.',
    );
  }
  const { message, advice } =
    describeLostDirectories(members) ?? describeLostQuorum(reference.configuration, health, members);
  return outage('no-quorum', message, advice);
}

function healthOf({ configuration, clusterId }: NodeStatus, members: readonly MemberView[]): GroupHealth {
  return new GroupHealth(configuration, (member) => {
    const status = members.find(({ id }) => id === member.id)?.status ?? null;
    return memberProblemOf(member, clusterId, status && { ...status, problem: replicaProblemOf(status) });
  });
}

function problemsOf(member: MemberView, view: ClusterView, nowMs: number): Finding[] {
  const { id, status } = member;
  if (status === null) return [silenceOf(member, view)];
  const certificates = (status.certificates ?? []).flatMap((one) => validityProblem(one, nowMs) ?? []);
  const readiness = readinessProblemOf(member, status, view);
  return [
    ...(readiness === null ? [] : [readiness]),
    ...snapshotProblemsOf(status),
    ...certificates.map(({ reason, message }) =>
      finding(`certificate-${reason}`, id, `On ${id}, ${message}.`, 'See docs/guide/tls.md.'),
    ),
  ];
}

function snapshotProblemsOf({ id, failedSnapshots }: NodeStatus): Finding[] {
  if (failedSnapshots === undefined || failedSnapshots.count < FAILED_SNAPSHOTS_MIN) return [];
  const message = `The last ${failedSnapshots.count} snapshots of ${id} have failed, so its log grows, and it can make no backup: ${failedSnapshots.message}.`;
  return [
    finding(
      'snapshots-failing',
      id,
      message,
      'Remove the cause, which may be in your snapshot(). The member keeps serving, and tries again by itself.',
    ),
  ];
}

function silenceOf(
  { id, address, error, startingMs }: MemberView,
  { reference, leader }: ClusterView,
): Finding {
  const name = id === '' ? address : `${id} at ${address}`;
  if (startingMs !== undefined) {
    const message = `${name} is still starting after ${Math.round(startingMs / 1000)} s.`;
    const advice =
      'Wait for it. A large state can take minutes to load, and a restart begins the loading again.';
    return finding('starting', id, message, advice);
  }
  const message = `${name} did not report its status${error === null ? '' : `: ${error.message}`}.`;
  if (error?.reason === 'unknown-group') {
    const advice =
      'It runs without a replica of this group. Its log has the cause. Correct that, or its options, and restart it.';
    return finding('refused', id, message, advice);
  }
  if (error?.code === 'KONTIKI_ADMIN_REFUSED') {
    return finding(
      'refused',
      id,
      message,
      'Use an admin certificate, and open the member with `serveAdmin`.',
    );
  }
  const isMissed = reference?.role !== 'leader' || reference.quorum.missing.some((one) => one.id === id);
  const isListedVoter = reference?.configuration.voters.some((voter) => voter.id === id);
  if (id === leader || (isListedVoter && !isMissed)) {
    // The failure may be recent, the group may be idle, or only this machine may be cut off.
    const advice = `The other members do not report ${id} as missing. Check that it is running, and check the route from here to ${address}.`;
    return finding('unreachable', id, message, advice);
  }
  const replace =
    leader === null ? '' : ` If it is permanently lost, run \`kontiki member replace ${id} NEW\`.`;
  return finding(
    'unreachable',
    id,
    message,
    `Start it, unless it is still starting, or check its address and its log.${replace}`,
  );
}

/** Returns the most specific reason why a member that answered cannot be relied on, or null if there is none. */
function readinessProblemOf(
  { id, address }: MemberView,
  status: NodeStatus,
  { reference, leader }: ClusterView,
): Finding | null {
  const { clusterId, disk, damage, notReady } = status;
  const problem = (kind: string, message: string, advice: string): Finding =>
    finding(kind, id, message, advice);
  if (clusterId !== null && clusterId !== reference?.clusterId) {
    return problem(
      'other-cluster',
      `${id} at ${address} belongs to another cluster (${clusterId}).`,
      'Check --endpoints. After a restore, stop the servers of the former cluster.',
    );
  }
  if (status.directoryLost) {
    const advice =
      'Keep it running. It stops for a restart once the other members have confirmed that they have its data.';
    return leader === null
      ? null
      : problem('directory-lost', `The data directory of ${id} was deleted.`, advice);
  }
  const kind = replicaProblemOf(status);
  switch (kind) {
    case null:
      return null;
    case 'stopped':
    case 'reopening':
      return problem(
        kind,
        kind === 'stopped' ? `${id} has stopped.` : `${id} is reopening its storage after a failed write.`,
        'Its log has the cause. Check its disk, and restart it if this lasts.',
      );
    case 'disk-nearly-full':
      return (
        disk &&
        problem(
          kind,
          `The disk of ${id} is nearly full, so it accepts no entries.`,
          `Free at least ${formatBytes(Math.max(0, disk.enoughBytes - disk.freeBytes))} in ${disk.directory}. It then resumes by itself.`,
        )
      );
    case 'log-damaged':
      return problem(
        kind,
        `The log of ${id} is damaged${damage?.report ? `: ${damage.report}` : ''}.`,
        'The other members repair it, so keep them running. Check its disk.',
      );
    case 'isolated':
      return problem(
        kind,
        `${id} has diverged, and serves nothing.`,
        '`kontiki check` prints the command that repairs it.',
      );
    case 'not-ready':
      // Without a leader no member is ready, and the outage already says so. Before a bootstrap, each adds why it waits.
      if (leader === null && (reference !== null || status.awaitsReadmission)) return null;
      return problem(kind, `${id} is not ready: ${notReady}.`, 'Do not stop another member until it is.');
  }
}

function notesOf(view: ClusterView, reference: NodeStatus, members: readonly MemberView[]): Finding[] {
  const notes = members.flatMap((member) =>
    describeQuarantined(member).map(({ message, advice }) =>
      finding('quarantined', member.id, message, advice),
    ),
  );
  const { change, configuration, newcomers, versions } = reference;
  if (change !== null) {
    const message = `A membership change is in progress: ${describeProgress(change.progress)}.`;
    notes.push(finding('changing', null, message, 'Wait for it, or run `kontiki member abort`.'));
  }
  const waiting = newcomers.filter(
    ({ answer, askedMsAgo }) => answer === 'waiting-for-operator' && askedMsAgo <= NEWCOMER_MS_MAX,
  );
  for (const { id, address } of waiting) {
    const verb = members.some((member) => member.id === id) ? 'replace' : 'add';
    const advice = `To admit it, run \`kontiki member ${verb} ${id}\`.`;
    notes.push(finding('newcomer', id, `${id} at ${address} asks to join.`, advice));
  }
  for (const { id, address, membership } of view.members) {
    if (membership !== 'none' || waiting.some((one) => one.id === id)) continue;
    const message = `${id === '' ? address : id} is not a member.`;
    notes.push(finding('not-a-member', id, message, 'If it was removed, drop it from the endpoints.'));
  }
  const voters = configuration.voters.length;
  if (voters % 2 === 0 && change === null) {
    const message = `A cluster of ${voters} voters tolerates no more failures than a cluster of ${voters - 1}.`;
    notes.push(finding('even-voters', null, message, 'Add or remove a voter.'));
  }
  const health = healthOf(reference, members);
  if (health.toleratesNoFailure) {
    const exception = startingMembers(members).length > 0 ? ', except those that are starting' : '';
    const advice =
      voters >= 3
        ? `Bring back or replace the members that are not healthy${exception}.`
        : 'A cluster needs three healthy voters to survive one. On hosts, run `kontiki hosts replicas 3`.';
    notes.push(finding('no-fault-tolerance', null, 'The cluster tolerates no failure.', advice));
  }
  for (const zone of health.criticalZones((id) => members.find((one) => one.id === id)?.status?.zone)) {
    const message = `Zone ${zone} holds so many voters that there is no quorum without it.`;
    notes.push(
      finding('zone-majority', null, message, 'Use hosts in three zones, and run `kontiki hosts rebalance`.'),
    );
  }
  notes.push(...timingNotesOf(members).map((note) => ({ ...note, member: null })));
  const common = Math.min(...members.map(({ status }) => status?.versions.supported.stateMachine.max ?? 0));
  const trier = members.find(({ status }) => {
    const failed = status?.versions.failedTrial?.version;
    return failed === common || (failed !== undefined && versions.migrations !== undefined);
  });
  const migrationNotes = migrationNotesOf(members);
  const isHeldUp =
    migrationNotes.some(({ kind }) => kind === 'migration-differs') ||
    members.some(({ status }) => status?.versions.migrations?.obstacle);
  notes.push(...migrationNotes, ...definitionNotesOf(members).map((note) => ({ ...note, member: null })));
  if (trier !== undefined) {
    const message = `On ${trier.id}, ${trier.status?.versions.failedTrial?.message}.`;
    const advice = `Deploy a corrected migration, or correct the data and run \`kontiki upgrade ${common}\`.`;
    notes.push(finding('migration-failed', trier.id, message, advice));
  } else if (common > versions.active.stateMachine && !isHeldUp) {
    const message = `Every member supports version ${common}, but version ${versions.active.stateMachine} is active.`;
    const advice =
      'An activation cannot be undone, and rules out a return to the code or the release of Kontiki that lacks the version. ' +
      `Once you need it, run \`kontiki upgrade ${common}\`.`;
    notes.push(finding('upgradable', null, message, advice));
  }
  if (!versions.active.stamped && members.every(({ status }) => status?.versions.supported.stamps)) {
    const advice = `To activate them, run \`kontiki upgrade ${versions.active.stateMachine} --stamps\`.`;
    notes.push(
      finding('stamps-inactive', null, 'Every member supports stamps, but they are not active.', advice),
    );
  }
  const described = members.filter(({ status }) => status?.environment !== undefined);
  if (new Set(described.map(({ status }) => status?.environment)).size > 1) {
    const list = described.map(({ id, status }) => `${id} has ${status?.environment}`).join('; ');
    const advice = 'Run the same build on every member, or the same command can have different effects.';
    notes.push(finding('environments-differ', null, `The members' environments differ: ${list}.`, advice));
  }
  return notes;
}

function tlsNotesOf(members: readonly MemberView[]): Finding[] {
  const exposed = members.filter(({ id, status }) => {
    if (status === null || status.certificates !== undefined) return false;
    // The endpoint may be a tunnel, so the address is the one that the peers use.
    const address = parseAddress(membersWithId(status.configuration, id)[0]?.address ?? '');
    return status.listensEverywhere === true || (typeof address !== 'string' && !isLoopback(address));
  });
  if (exposed.length === 0) return [];
  const subject = `${exposed.map(({ id }) => id).join(', ')} ${exposed.length === 1 ? 'accepts' : 'accept'}`;
  const message = `${subject} peers beyond the loopback without TLS, so any host that reaches the port can act as a member.`;
  return [finding('no-tls', null, message, 'Give the cluster a secret: see docs/guide/secret.md.')];
}

function roundNotesOf(members: readonly MemberView[]): Finding[] {
  return members.flatMap(({ id, status }) => {
    if (status?.plain === undefined) return [];
    const message = `${id} is in the round '${status.plain}', so it still accepts connections without credentials.`;
    return finding('plain-round', id, message, 'Finish the rounds: see docs/guide/secret.md.');
  });
}

function migrationNotesOf(members: readonly MemberView[]): Finding[] {
  const notes = migrationWarnings(members).map((message) =>
    finding('migration-warning', null, message, 'To list the migrations, run `kontiki migrations`.'),
  );
  const differing = pendingMigrations(members).find(
    ({ texts, lacking }) => texts.length > 1 || lacking.length > 0,
  );
  if (differing !== undefined) {
    const message = `Migration ${differing.name} is pending: ${describeDifferences(differing)}.`;
    notes.push(finding('migration-differs', null, message, 'Deploy the same migrations on every member.'));
  }
  if (
    members.every(
      ({ status }) => status?.versions.migrations?.journal === 'inactive' && status.versions.active.stamped,
    )
  ) {
    const message = 'The database has no journal, and knows its migrations only by their positions.';
    const advice = 'Run `kontiki upgrade --journal`.';
    notes.push(finding('journal-inactive', null, message, advice));
  }
  return notes;
}
