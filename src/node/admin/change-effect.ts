import type { NamedMember, RequestedChange } from '../../common/requests/membership.ts';
import { type NodeId, sameMember } from '../../raft/identity.ts';
import {
  type Configuration,
  isMember,
  type Member,
  members,
  membersWithId,
} from '../../raft/membership/configuration.ts';

const idOf = (named: NamedMember): NodeId => (typeof named === 'string' ? named : named.id);
const lists = (set: readonly Member[], id: NodeId): boolean => set.some((member) => member.id === id);

/** Returns the voters after a change. A server that is not a member yet has no incarnation and no address. */
export function votersAfter(
  { add = [], promote = [], demote = [], remove = [], replace = [] }: RequestedChange,
  { voters, learners }: Configuration,
): Member[] {
  const leaving = [...demote, ...remove, ...replace].map(idOf);
  const joining = [
    ...add.filter(({ role }) => role !== 'learner'),
    ...replace.filter(({ id }) => lists(voters, id)).map(({ id, by }) => by ?? { id }),
    ...promote,
  ].map(idOf);
  const staying = voters.filter(({ id }) => !leaving.includes(id));
  const added = joining
    .filter((id) => !lists(staying, id))
    .map((id) => learners.find((member) => member.id === id) ?? { id, incarnation: '', address: '' });
  return [...staying, ...added];
}

/** Whether `now` shows the effect of a change that was requested under the configuration `before`. */
export function hasTakenEffect(change: RequestedChange, before: Configuration, now: Configuration): boolean {
  return isReflected(change, before, now) && !isReflected(change, before, before);
}

/** Returns an id that `change` takes out of the cluster, and that `now` lists nevertheless. */
export function remainingId(change: RequestedChange, now: Configuration): NodeId | undefined {
  const { remove = [], replace = [] } = change;
  const joining = joiningIds(change);
  return [...remove, ...replace].map(idOf).find((id) => !joining.includes(id) && lists(members(now), id));
}

const joiningIds = ({ add = [], replace = [] }: RequestedChange): NodeId[] =>
  [...add, ...replace.map(({ id, by }) => by ?? { id })].map(idOf);

function isReflected(change: RequestedChange, before: Configuration, now: Configuration): boolean {
  const { add = [], promote = [], demote = [], remove = [], replace = [], update = [] } = change;
  // Incarnations are compared, so that a retry never removes a server that has taken over the id since.
  const hasLeft = (id: NodeId): boolean => {
    const [member] = membersWithId(before, id);
    return member !== undefined && !isMember(now, member);
  };
  return (
    add.every(({ id, role }) => lists(role === 'learner' ? now.learners : now.voters, id)) &&
    promote.every((named) => lists(now.voters, idOf(named))) &&
    demote.every((named) => !lists(now.voters, idOf(named)) && lists(now.learners, idOf(named))) &&
    remove.every((named) => hasLeft(idOf(named))) &&
    replace.every(({ id, by }) => hasLeft(id) && lists(members(now), by?.id ?? id)) &&
    update.every(({ id, incarnation, address, metadata }) =>
      membersWithId(now, id).some(
        (member) =>
          (incarnation ?? member.incarnation) === member.incarnation &&
          (address ?? member.address) === member.address &&
          (metadata === undefined || textOf(metadata) === textOf(member.metadata)),
      ),
    )
  );
}

const textOf = (metadata: Member['metadata'] = {}): string => JSON.stringify(Object.entries(metadata).sort());

/** Whether `now` differs from `before` at most by the learners that an unfinished attempt at `change` added. */
export function differsOnlyByAttempt(
  change: RequestedChange,
  before: Configuration,
  now: Configuration,
): boolean {
  const added = joiningIds(change);
  const isLeftover = (learner: Member): boolean =>
    added.includes(learner.id) && !before.learners.some((one) => sameMember(one, learner));
  const learners = now.learners.filter((learner) => !isLeftover(learner));
  return listText(now.voters) === listText(before.voters) && listText(learners) === listText(before.learners);
}

/** Returns a text that is equal for two lists only if they have the same members with the same details. */
const listText = (set: readonly Member[]): string =>
  JSON.stringify(
    set.map(({ id, incarnation, address, metadata }) => [id, incarnation, address, textOf(metadata)]),
  );
