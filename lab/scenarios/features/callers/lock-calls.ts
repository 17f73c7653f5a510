import { successor } from '../../../../src/coordination/key-order.ts';
import {
  type CoordinationCommand,
  type CoordinationQuery,
  electionTopic,
  JOB_LOCK_PREFIX,
  LOCK_STREAM,
  type LockEvent,
  leaseTopic,
} from '../../../../src/coordination/protocol.ts';
import { pick } from '../../generators/families.ts';
import type { CallJudge } from './call-judge.ts';
import { AREAS, type CallerModel } from './caller-model.ts';
import type { Episode } from './episode.ts';
import { drawRange } from './key-ranges.ts';

export interface OwnedLease {
  readonly id: number;
  readonly owner: CallerModel;
}

const EPOCH = 1;
/** No request has this id, so no release ends a hold. */
const UNUSED_ID = 0;
const RECENT = 3;

/** Calls the locks and elections of a coordination store, and its settings. A leader's value is the name of its election. */
export class LockCalls {
  readonly #judge: CallJudge;
  readonly #leases: readonly OwnedLease[];
  readonly #holds: { readonly name: string; readonly token: number; readonly owner: CallerModel }[] = [];
  #requests = 0;

  /** @param leases - A growing list of leases that never end. */
  constructor(judge: CallJudge, leases: readonly OwnedLease[]) {
    this.#judge = judge;
    this.#leases = leases;
  }

  make(episode: Episode): Promise<unknown> {
    const { caller, random } = episode;
    const [name, range] = [this.#someName(episode), drawRange(random)];
    const isAdmin = caller.hasAdmin('*');
    return pick<() => Promise<unknown>>(random, [
      () => this.#acquire(episode),
      () => this.#acquire(episode),
      () => this.#acquire(episode),
      () => this.#proclaim(episode),
      () => this.#useLease(episode),
      () => this.#watch(episode),
      () => this.#propose(episode, ['transaction', [['lock', name, 1]], [], []], caller.mayLock(name)),
      () => this.#propose(episode, random.chance(500) ? ['configure', {}] : ['jump', 1], isAdmin),
      () => this.#read(episode, [pick(random, ['lock', 'leader'] as const), name], caller.mayObserve(name)),
      () => this.#read(episode, ['owned', 'caller1'], isAdmin),
      () => this.#read(episode, ['locks', ...range], caller.mayObserveRange(range)),
      () =>
        random.chance(700)
          ? this.#read(episode, ['status'], caller.hasAdmin('status'))
          : this.#read(episode, ['revision'], true),
    ])();
  }

  #newName({ random }: Episode): string {
    this.#requests += 1;
    return `${pick(random, [...AREAS, `${JOB_LOCK_PREFIX}mail`])}${this.#requests}`;
  }

  #someName(episode: Episode): string {
    const held = this.#holds.map(({ name }) => name);
    return pick(episode.random, [
      'a/',
      `${JOB_LOCK_PREFIX}mail`,
      this.#newName(episode),
      ...held.slice(-RECENT),
    ]);
  }

  /** Half of the leases are the caller's own, if it has one. */
  #someLease({ caller, random }: Episode): OwnedLease | undefined {
    const own = this.#leases.findLast(({ owner }) => owner.name === caller.name);
    if (this.#leases.length === 0 || (own !== undefined && random.chance(500))) return own;
    return pick(random, this.#leases);
  }

  #propose({ caller, client }: Episode, command: CoordinationCommand, isAllowed: boolean) {
    return this.#judge.make({ caller, text: JSON.stringify(command), isAllowed }, () =>
      client.propose(command),
    );
  }

  #read({ caller, client }: Episode, query: CoordinationQuery, isAllowed: boolean) {
    return this.#judge.make({ caller, text: JSON.stringify(query), isAllowed }, () => client.read(query));
  }

  async #acquire(episode: Episode): Promise<void> {
    const { caller, random } = episode;
    const lease = this.#someLease(episode);
    if (lease === undefined) return;
    const name = this.#newName(episode);
    const value = random.chance(600) ? name : null;
    const isShared = value === null && random.chance(500);
    const args = [lease.id, EPOCH, this.#requests, name, isShared, random.chance(500), value] as const;
    const made = await this.#propose(
      episode,
      random.chance(500) ? ['acquire', ...args] : ['request', 'a process', 0, ...args],
      caller.mayLock(name) && caller.mayUseLeaseOf(lease.owner),
    );
    if (typeof made?.answer === 'number' && value !== null)
      this.#holds.push({ name, token: made.answer, owner: lease.owner });
  }

  async #proclaim(episode: Episode): Promise<void> {
    if (this.#holds.length === 0) return;
    const { caller, random } = episode;
    const { name, token, owner } = pick(random, this.#holds);
    await this.#propose(
      episode,
      ['proclaim', name, token, name],
      caller.mayLock(name) && caller.mayUseLeaseOf(owner),
    );
  }

  async #useLease(episode: Episode): Promise<void> {
    const { caller, random } = episode;
    const lease = this.#someLease(episode);
    if (lease === undefined) return;
    const isOwn = caller.mayUseLeaseOf(lease.owner);
    if (random.chance(600)) {
      const command: CoordinationCommand = random.chance(500)
        ? ['release', lease.id, EPOCH, UNUSED_ID]
        : ['remaining', lease.id];
      return void (await this.#propose(episode, command, caller.mayHaveLeases && isOwn));
    }
    const made = await this.#read(episode, ['grants', lease.id], caller.mayHaveLeases);
    const call = { caller, text: `the holds of the lease ${lease.id}`, isAllowed: true };
    if (made !== null) this.#judge.checkAnswer(call, made.answer, (made.answer !== null) === isOwn);
  }

  /** Follows one lease, one election, or all locks, which no named caller may. */
  #watch(episode: Episode): Promise<void> {
    const { caller, client, random, endLater } = episode;
    const [name, lease] = [this.#someName(episode), this.#someLease(episode)?.id ?? 1];
    const only = (topic: string) => ({ keys: { from: topic, to: successor(topic) } });
    const [options, isAllowed] = pick<readonly [object, boolean]>(random, [
      [only(leaseTopic(lease)), caller.mayHaveLeases],
      [only(leaseTopic(lease)), caller.mayHaveLeases],
      [only(electionTopic(name)), caller.mayObserve(name)],
      [random.chance(500) ? {} : { keys: { from: 'l', to: 'm' } }, caller.name === null],
    ]);
    const call = { caller, text: `a watch of the locks with ${JSON.stringify(options)}`, isAllowed };
    const events = client.subscribe<LockEvent>(LOCK_STREAM, options);
    endLater(() => events.close());
    return this.#judge.follow(call, events, ({ event }) => {
      const [grants, leader] = event;
      const hasOwnGrants = this.#leases.every(
        ({ id, owner }) => caller.mayUseLeaseOf(owner) || grants.every(([holder]) => holder !== id),
      );
      this.#judge.checkAnswer(
        call,
        event,
        hasOwnGrants && (leader === null || caller.mayObserve(String(leader[0]))),
      );
    });
  }
}
