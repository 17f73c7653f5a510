import type { Configuration, Member } from '../../../src/raft/membership/configuration.ts';
import type { MembershipChange, MembershipRefusal } from '../../../src/raft/membership/membership-change.ts';
import { identityKey } from './naive-quorum.ts';

/**
 * The result of a membership change, computed naively as unordered sets of voters, learners and retired
 * members. A refusal lists every reason that applies, whereas `planMembership` returns only the first one it
 * finds.
 */
export type NaivePlan =
  | { readonly refused: ReadonlySet<MembershipRefusal> }
  | {
      readonly voters: ReadonlySet<string>;
      readonly learners: ReadonlySet<string>;
      readonly retired: ReadonlySet<string>;
      readonly catchUp: ReadonlySet<string>;
      readonly needsJoint: boolean;
    };

interface Listed {
  member: Member;
  role: 'voter' | 'learner';
}

export function naivePlan(configuration: Configuration, change: MembershipChange): NaivePlan {
  const refused = refusals(configuration, change);
  if (refused.size > 0) return { refused };
  const { add = [], promote = [], demote = [], remove = [], replace = [], update = [] } = change;
  const before = listed(configuration);
  const after = new Map(before);
  const retired = new Set(configuration.retired.map(identityKey));

  for (const [key, { member }] of before) if (remove.includes(member.id)) after.delete(key);
  for (const id of promote) changeRole(after, id, 'voter');
  for (const id of demote) changeRole(after, id, 'learner');
  for (const { role = 'voter', ...member } of add) {
    const known = after.get(identityKey(member));
    if (known?.role !== 'voter') after.set(identityKey(member), { member, role });
  }
  for (const { id, by } of replace) {
    const leaving = [...before].filter(([key, { member }]) => member.id === id && key !== identityKey(by));
    const role = leaving.some(([, one]) => one.role === 'voter') ? 'voter' : 'learner';
    for (const [key] of leaving) {
      after.delete(key);
      if (by.id === id) retired.add(key);
    }
    after.set(identityKey(by), { member: by, role });
  }
  for (const { id, address, metadata } of update) {
    const namesakes = [...after].filter(([, { member }]) => member.id === id);
    const targeted = namesakes.find(([, { role }]) => role === 'voter') ?? namesakes[0];
    for (const [key, one] of targeted === undefined ? [] : [targeted]) {
      const member = {
        ...one.member,
        address: address ?? one.member.address,
        ...(metadata === undefined ? {} : { metadata }),
      };
      after.set(key, { ...one, member });
    }
  }

  const voters = withRole(after, 'voter');
  const wereVoters = withRole(before, 'voter');
  const consequences = new Set<MembershipRefusal>();
  if (voters.size === 0) consequences.add('no-voters-left');
  if (format(before) === format(after)) consequences.add('nothing-to-change');
  if (consequences.size > 0) return { refused: consequences };
  return {
    voters,
    learners: withRole(after, 'learner'),
    retired,
    catchUp: new Set([...voters].filter((key) => !wereVoters.has(key))),
    needsJoint: [...voters].sort().join() !== [...wereVoters].sort().join(),
  };
}

/**
 * Promotes or demotes the member `id`. A promotion does nothing if an incarnation of that id is already a
 * voter, and only a voter can be demoted.
 */
function changeRole(after: Map<string, Listed>, id: string, role: Listed['role']): void {
  const namesakes = [...after].filter(([, { member }]) => member.id === id);
  const voter = namesakes.find(([, listed]) => listed.role === 'voter');
  const changed = role === 'learner' ? voter : voter === undefined ? namesakes[0] : undefined;
  if (changed !== undefined) after.set(changed[0], { ...changed[1], role });
}

function refusals(configuration: Configuration, change: MembershipChange): Set<MembershipRefusal> {
  const { add = [], promote = [], demote = [], remove = [], replace = [], update = [] } = change;
  const found = new Set<MembershipRefusal>();
  const names = new Set([...listed(configuration).values()].map(({ member }) => member.id));
  const voters = new Set(configuration.voters.map(({ id }) => id));
  const pairs = new Set(listed(configuration).keys());
  const isRetired = (member: Member): boolean =>
    configuration.retired.some((one) => identityKey(one) === identityKey(member));

  const mentions = new Map<string, number>();
  const mention = (id: string) => mentions.set(id, (mentions.get(id) ?? 0) + 1);
  for (const { id } of [...add, ...update, ...replace]) mention(id);
  for (const id of [...promote, ...demote, ...remove]) mention(id);
  for (const { id, by } of replace) if (by.id !== id) mention(by.id);
  for (const count of mentions.values()) if (count > 1) found.add('contradiction');

  const targeted = [...promote, ...demote, ...remove, ...[...replace, ...update].map(({ id }) => id)];
  for (const id of targeted) if (!names.has(id)) found.add('unknown-member');
  for (const member of add) {
    if (names.has(member.id) && !pairs.has(identityKey(member))) found.add('already-member');
    // Also refuse the member if another incarnation with the same id is listed.
    const namesakes = [...pairs].filter((key) => key.startsWith(`${member.id}/`));
    if (namesakes.some((key) => key !== identityKey(member))) found.add('already-member');
    if (isRetired(member)) found.add('retired');
  }
  for (const { id, by } of replace) {
    if (by.id !== id && voters.has(by.id)) found.add('already-member');
    const namesakes = [...pairs].filter((key) => key.startsWith(`${id}/`));
    const others = [...pairs].filter((key) => key.startsWith(`${by.id}/`) && key !== identityKey(by));
    if (by.id !== id && others.length > 0) found.add('already-member');
    if (configuration.voters.some((one) => identityKey(one) === identityKey(by))) found.add('already-member');
    if (by.id === id && namesakes.length === 1 && namesakes[0] === identityKey(by))
      found.add('already-member');
    if (isRetired(by)) found.add('retired');
  }
  return found;
}

function listed({ voters, learners }: Configuration): Map<string, Listed> {
  const found = new Map<string, Listed>();
  for (const member of voters) found.set(identityKey(member), { member, role: 'voter' });
  for (const member of learners) found.set(identityKey(member), { member, role: 'learner' });
  return found;
}

function withRole(after: ReadonlyMap<string, Listed>, role: Listed['role']): Set<string> {
  return new Set([...after].filter(([, one]) => one.role === role).map(([key]) => key));
}

/** Formats each member's role, address and metadata for comparison. Empty and absent metadata are equal. */
function format(after: ReadonlyMap<string, Listed>): string {
  const lines = [...after].map(([key, { member, role }]) => {
    const { address, metadata = {} } = member;
    return `${key} ${role} ${address} ${JSON.stringify(metadata)}`;
  });
  return lines.sort().join('\n');
}
