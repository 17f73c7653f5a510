import type { HostAnswer } from '../../src/client/hosts/layout.ts';
import type { CopyStatus } from '../../src/common/placement.ts';
import { REPLACES } from '../../src/raft/membership/configuration.ts';

/** A group whose hosts have ids of one character. The first voter is the leader. */
export interface Sketch {
  readonly voters: string;
  readonly learner?: string;
  /** The member that the learner is to replace. */
  readonly replaces?: string;
  /** The hosts that have a copy. Default: the members. */
  readonly copies?: string;
  readonly isCommitted?: boolean;
}

/** Returns what the hosts would answer to a survey. The groups are named `g0`, `g1` and so on. */
export function answersOf(
  hosts: readonly string[],
  groups: readonly (string | Sketch)[],
  down: readonly string[] = [],
): HostAnswer[] {
  const copiesOf = new Map(hosts.map((id): [string, CopyStatus[]] => [id, []]));
  const member = (id: string) => ({ id, incarnation: id, address: id });
  for (const [at, group] of groups.entries()) {
    const sketch: Sketch = typeof group === 'string' ? { voters: group } : group;
    const { voters, learner = '', replaces, copies = voters + learner, isCommitted = true } = sketch;
    const metadata = replaces === undefined ? {} : { [REPLACES]: replaces };
    const learners = [...learner].map((id) => ({ ...member(id), metadata }));
    const configuration = { id: '5.1', voters: [...voters].map(member), outgoing: [], learners, retired: [] };
    for (const id of copies) {
      const replica = { term: 1, isLeader: id === voters[0], configuration, isCommitted, isChanging: false };
      copiesOf.get(id)?.push({ group: `g${at}`, incarnation: id, clusterId: 'cluster', replica });
    }
  }
  return [...copiesOf].map(([id, copies]) =>
    down.includes(id)
      ? {
          id,
          address: id,
          error: { code: 'DOWN', message: 'it is down' },
          acceptsGroups: false,
          marks: { stops: [], isRetiring: false },
          copies: [],
        }
      : {
          id,
          address: id,
          error: null,
          acceptsGroups: true,
          marks: { stops: [], isRetiring: false },
          copies,
        },
  );
}
