import type { HostOperations } from '../../common/placement.ts';
import type { NodeId } from '../../raft/identity.ts';
import { type Configuration, type Member, members, REPLACES } from '../../raft/membership/configuration.ts';
import type { MembershipChange } from '../../raft/membership/membership-change.ts';
import { type GroupLayout, healthOf, isDrained, type Layout, LEAVING, NO_MEMBER } from './layout.ts';
import type { PlacementStep } from './plan.ts';

/** Calls an operation for one group, on one of the hosts that answered the survey. */
export type CallHost = <Name extends keyof HostOperations>(
  host: NodeId,
  name: Name,
  args: HostOperations[Name]['args'],
) => Promise<HostOperations[Name]['result']>;

/** A host's `groups` factory returned null for a group, or the host has been drained since the survey. */
export class GroupDeclined extends Error {
  readonly host: NodeId;
  constructor(host: NodeId) {
    super(`the \`groups\` factory of ${host} declines the group, or the host is drained`);
    this.host = host;
  }
}

/**
 * Carries out the steps of one group, one after the other.
 *
 * Every membership change is a compare-and-set on the configuration that the plan was made from, or that the
 * previous step produced. If another operator has changed the group meanwhile, the step fails and is planned again.
 * A move replaces a voter in one joint change, so no interruption or race of a move changes the number of voters.
 */
export class GroupSteps {
  readonly #layout: Layout;
  readonly #group: GroupLayout;
  readonly #call: CallHost;
  #leader: NodeId;
  /** This configuration is committed whenever a step uses it to change the members or to delete a copy. */
  #configuration: Configuration;

  constructor(layout: Layout, group: GroupLayout, call: CallHost) {
    this.#layout = layout;
    this.#group = group;
    this.#call = call;
    this.#leader = group.leader ?? '';
    this.#configuration = group.configuration;
  }

  async run(step: PlacementStep): Promise<void> {
    switch (step.kind) {
      case 'transfer':
        return this.#transfer(step.to);
      case 'move':
        return this.#move(step.from, step.to);
      case 'add':
        return this.#change({ add: [await this.#addLearner(step.host, NO_MEMBER)] });
      case 'remove':
        return this.#remove(step.host);
      case 'open':
        await this.#place(step.host);
        return;
      case 'readmit':
        return this.#change({ replace: [{ id: step.host, by: await this.#place(step.host) }] });
      case 'cancel':
        if (this.#configuration.voters.some(({ id }) => id === step.host))
          return this.#setLeaving(step.host, false);
        await this.#change({ remove: [step.host] });
        return this.#delete(step.host);
      case 'delete':
        return this.#delete(step.host);
    }
  }

  async #move(from: NodeId, to: NodeId): Promise<void> {
    const member = await this.#addLearner(to, from);
    // A leader that removes itself would leave the group without one for an election timeout.
    if (this.#leader === from && this.#configuration.voters.length > 1) await this.#transfer(null);
    await this.#change({ replace: [{ id: from, by: member }] });
    await this.#delete(from);
  }

  /**
   * A drain marks its host and then reads the configurations. This method changes the configuration and then checks
   * the mark, by placing the group again. So either the drain sees the learner and cancels it, or this step fails.
   */
  async #addLearner(host: NodeId, replaces: string): Promise<Member> {
    const member = await this.#place(host);
    if (this.#configuration.learners.some(({ id }) => id === host)) return member;
    // The safety of deletions depends on adding the learner in a change of its own (see `PlacedGroups.delete`).
    const metadata = { ...member.metadata, [REPLACES]: replaces };
    await this.#change({ add: [{ ...member, metadata, role: 'learner' }] });
    await this.#place(host);
    return member;
  }

  /** Like `#addLearner`, it announces the change before it checks the marks of the voters that the plan relies on. */
  async #remove(host: NodeId): Promise<void> {
    await this.#setLeaving(host, true);
    const health = healthOf(this.#group);
    for (const voter of this.#configuration.voters)
      if (voter.id !== host && health.canVote(voter) && !isDrained(this.#layout.up.get(voter.id)))
        await this.#place(voter.id);
    if (this.#leader === host) await this.#transfer(null);
    await this.#change({ remove: [host] });
    await this.#delete(host);
  }

  #setLeaving(id: NodeId, isLeaving: boolean): Promise<void> {
    const { [LEAVING]: _, ...others } =
      this.#configuration.voters.find((one) => one.id === id)?.metadata ?? {};
    return this.#change({
      update: [{ id, metadata: isLeaving ? { ...others, [LEAVING]: 'true' } : others }],
    });
  }

  async #place(host: NodeId): Promise<Member> {
    const seeds = new Map(members(this.#configuration).map(({ id, address }) => [id, { id, address }]));
    const { addresses, up } = this.#layout;
    const address = seeds.get(host)?.address ?? addresses.get(host) ?? up.get(host)?.address ?? '';
    const member = await this.#call(host, 'hosts.place', { seeds: [...seeds.values()], address });
    if (member === null) throw new GroupDeclined(host);
    return member;
  }

  async #change(change: MembershipChange): Promise<void> {
    const expected = this.#configuration.id;
    this.#configuration = await this.#call(this.#leader, 'hosts.change', { change, expected });
  }

  async #transfer(to: NodeId | null): Promise<void> {
    this.#leader = (await this.#call(this.#leader, 'transferLeadership', { to })).id;
  }

  /** A host that is down keeps its copy, until an operation finds it after the host has returned. */
  async #delete(host: NodeId): Promise<void> {
    const copy = this.#group.copies.get(host);
    if (copy === undefined) return;
    const deletion = { incarnation: copy.incarnation, committed: this.#configuration };
    const obstacle = await this.#call(host, 'hosts.delete', deletion);
    if (obstacle !== null) throw new Error(`${host} keeps its copy, because ${obstacle}`);
  }
}
