// These calls have the form of the protocol. A `Coordinator` would hide what a member has sent beyond the range of a watch.
import { successor } from '../../../../src/coordination/key-order.ts';
import {
  AS_CALLER,
  type CoordinationCommand,
  JOB_KEY_PREFIX,
  JOB_REQUEST_PREFIX,
  KEY_STREAM,
  type KeyEvent,
  type Queries,
  type Step,
} from '../../../../src/coordination/protocol.ts';
import { pick } from '../../generators/families.ts';
import type { CallJudge, JudgedCall } from './call-judge.ts';
import { AREAS } from './caller-model.ts';
import type { AnyClient, Episode, GroupCalls } from './episode.ts';
import { drawRange, isInRange } from './key-ranges.ts';
import { LockCalls, type OwnedLease } from './lock-calls.ts';

/** No lease expires during a run. */
const TTL_MS = 3_600_000;
const PAGE = 1000;
const JOB_AREAS = [`${JOB_KEY_PREFIX}mail`, `${JOB_REQUEST_PREFIX}mail`];

type Effects = Pick<JudgedCall, 'isAllowed' | 'adds' | 'removes'>;

const keyItem = (key: string): string => `the key ${key}`;
const leaseItem = (id: number): string => `the lease ${id}`;

/** Calls a coordination store. Each put has a new key, so the final state shows which calls took effect. */
export class KeyCalls implements GroupCalls {
  readonly #judge: CallJudge;
  readonly #keys: string[] = [];
  /** Other callers try to use these leases. No caller that may revoke one does, so each must last. */
  readonly #leases: OwnedLease[] = [];
  /** Each of these leases gets one attempt to revoke it. */
  readonly #spareLeases: OwnedLease[] = [];
  readonly #locks: LockCalls;
  #lastKey = 0;

  constructor(judge: CallJudge) {
    this.#judge = judge;
    this.#locks = new LockCalls(judge, this.#leases);
  }

  make(episode: Episode): Promise<unknown> {
    if (episode.random.chance(350)) return this.#locks.make(episode);
    return pick<() => Promise<unknown>>(episode.random, [
      () => this.#transactOnRange(episode),
      () => this.#transactOnRange(episode),
      () => this.#read(episode),
      () => this.#revokeSpare(episode),
      () => this.#put(episode),
      () => this.#putSeveral(episode),
      () => this.#transact(episode),
      () => this.#transact(episode),
      () => this.#delete(episode),
      () => this.#read(episode),
      () => this.#compare(episode),
      () => this.#watch(episode),
      () => this.#grant(episode),
      () => this.#useLease(episode),
      () => this.#useLease(episode),
    ])();
  }

  async readState(client: Pick<AnyClient, 'read'>): Promise<string[]> {
    const items: string[] = [];
    for (let from: string | null = ''; from !== null;) {
      const [, , page] = (await client.read(['range', from, null, PAGE, 0])) as ReturnType<Queries['range']>;
      const keys: string[] = (page?.[1] ?? []).map(([key]) => key);
      items.push(...keys.map(keyItem));
      from = keys.length < PAGE ? null : successor(keys.at(-1) as string);
    }
    for (const { id } of this.#leases)
      if ((await client.read(['lease', id])) !== null) items.push(leaseItem(id));
    return items;
  }

  #newKey({ random }: Episode): string {
    this.#lastKey += 1;
    return `${pick(random, random.chance(150) ? JOB_AREAS : AREAS)}${this.#lastKey}`;
  }

  #oldKey(episode: Episode): string {
    return this.#keys.length === 0 ? this.#newKey(episode) : pick(episode.random, this.#keys);
  }

  #propose({ caller, client }: Episode, command: CoordinationCommand | readonly unknown[], effects: Effects) {
    return this.#judge.make({ caller, text: JSON.stringify(command), ...effects }, () =>
      client.propose(command),
    );
  }

  async #write(
    episode: Episode,
    command: CoordinationCommand,
    keys: string[],
    isRestAllowed = true,
  ): Promise<void> {
    const isAllowed = isRestAllowed && keys.every((key) => episode.caller.mayWrite(key));
    const made = await this.#propose(episode, command, { isAllowed, adds: keys.map(keyItem) });
    if (made !== null) this.#keys.push(...keys);
  }

  #put(episode: Episode): Promise<void> {
    const key = this.#newKey(episode);
    return this.#write(episode, ['put', key, 1, 0], [key]);
  }

  #putSeveral(episode: Episode): Promise<void> {
    const keys = [this.#newKey(episode), this.#newKey(episode)];
    return this.#write(episode, ['puts', keys.flatMap((key) => [key, 1, 0])], keys);
  }

  /** The comparison always holds. It and the unused branch must be allowed too. */
  #transact(episode: Episode): Promise<void> {
    const { caller, random } = episode;
    const someKeys = (perMille: number): string[] => (random.chance(perMille) ? [this.#newKey(episode)] : []);
    const [keys, compared, unused] = [
      [this.#newKey(episode), ...someKeys(800)],
      someKeys(300),
      someKeys(300),
    ];
    const put = (key: string): Step => ['put', key, 1, 0, false];
    const conditions = compared.map((key) => ['version', key, '=', 0] as const);
    const isRestAllowed =
      compared.every((key) => caller.mayRead(key)) && unused.every((key) => caller.mayWrite(key));
    return this.#write(
      episode,
      ['transaction', conditions, keys.map(put), unused.map(put)],
      keys,
      isRestAllowed,
    );
  }

  /** A deletion is in the branch that does not run, where it must be allowed too. */
  #transactOnRange(episode: Episode): Promise<unknown> {
    const { caller, random } = episode;
    const range = drawRange(random);
    const [success, failure, isAllowed] = pick<readonly [Step[], Step[], boolean]>(random, [
      [[['get', ...range, 5]], [], caller.mayReadRange(range)],
      [[], [['get', ...range, 5]], caller.mayReadRange(range)],
      [[], [['delete', ...range, false]], caller.mayWriteRange(range)],
      [[], [['delete', ...range, true]], caller.mayWriteRange(range)],
      [[], [], caller.mayUseStore],
    ]);
    return this.#propose(episode, ['transaction', [], success, failure], {
      isAllowed: isAllowed && caller.mayUseSessions,
    });
  }

  #compare(episode: Episode): Promise<unknown> {
    const { caller } = episode;
    const key = this.#oldKey(episode);
    return this.#propose(episode, ['transaction', [['version', key, '>', 0]], [], []], {
      isAllowed: caller.mayRead(key) && caller.mayUseSessions,
    });
  }

  #delete(episode: Episode): Promise<unknown> {
    const key = this.#oldKey(episode);
    return this.#propose(episode, ['transaction', [], [['delete', key, successor(key), false]], []], {
      isAllowed: episode.caller.mayWrite(key),
      removes: [keyItem(key)],
    });
  }

  #read(episode: Episode): Promise<unknown> {
    const { caller, client, random } = episode;
    const [key, range] = [this.#oldKey(episode), drawRange(random)];
    const [query, isAllowed] = random.chance(300)
      ? [['get', key], caller.mayRead(key)]
      : [['range', ...range, 5, 0], caller.mayReadRange(range)];
    return this.#judge.make({ caller, text: JSON.stringify(query), isAllowed }, () => client.read(query));
  }

  /** All values are numbers, so the strings of an event are its keys. The event of a jump has none. */
  #watch({ caller, client, random, endLater }: Episode): Promise<void> {
    const isOfAll = random.chance(100);
    const range = isOfAll ? (['', null] as const) : drawRange(random);
    const [from, to] = range;
    const call = {
      caller,
      text: `a watch of ${JSON.stringify(range)}`,
      isAllowed: caller.mayReadRange(range),
    };
    const events = client.subscribe<KeyEvent>(
      KEY_STREAM,
      isOfAll ? {} : { keys: { from, ...(to !== null && { to }) } },
    );
    endLater(() => events.close());
    return this.#judge.follow(call, events, ({ event }) => {
      const keys = event.filter((field) => typeof field === 'string');
      const isOwn =
        keys.every((key) => caller.mayRead(key)) &&
        (keys.length === 0 || keys.some((key) => isInRange(key, range)));
      this.#judge.checkAnswer(call, event, isOwn);
    });
  }

  async #grant(episode: Episode): Promise<void> {
    const { caller, random } = episode;
    const made = await this.#propose(episode, ['grant', TTL_MS], { isAllowed: caller.mayHaveLeases });
    if (made === null) return;
    const id = made.answer as number;
    if (random.chance(400)) return void this.#spareLeases.push({ id, owner: caller });
    this.#leases.push({ id, owner: caller });
    this.#judge.onAdded(leaseItem(id));
  }

  async #revokeSpare(episode: Episode): Promise<void> {
    const { caller } = episode;
    const spare = this.#spareLeases.pop();
    if (spare === undefined) return;
    const isAllowed = caller.mayHaveLeases && (caller.mayUseLeaseOf(spare.owner) || caller.hasAdmin('*'));
    await this.#propose(episode, ['revoke', [spare.id]], { isAllowed });
  }

  async #useLease(episode: Episode): Promise<unknown> {
    const { caller, random } = episode;
    if (this.#leases.length === 0) return;
    const { id, owner } = pick(random, this.#leases);
    const isAllowed = caller.mayHaveLeases && caller.mayUseLeaseOf(owner);
    const mayRevoke = isAllowed || caller.hasAdmin('*');
    const put: Step = ['put', this.#newKey(episode), 1, id, false];
    const key = this.#newKey(episode);
    const ofAnother = [
      () => this.#propose(episode, ['revoke', [id]], { isAllowed }),
      () => this.#propose(episode, [AS_CALLER, owner.name, 'revoke', [id]], { isAllowed }),
    ];
    return pick<() => Promise<unknown>>(random, [
      () => this.#write(episode, ['put', key, 1, id], [key], isAllowed),
      () => this.#write(episode, ['puts', [key, 1, id]], [key], isAllowed),
      () => this.#write(episode, ['puts', [put[1], 1, 0, key, 1, id]], [put[1], key], isAllowed),
      () => this.#write(episode, ['transaction', [], [put], []], [put[1]], isAllowed),
      () =>
        this.#propose(episode, ['transaction', [], [], [put]], {
          isAllowed: isAllowed && caller.mayWrite(put[1]),
        }),
      () => this.#propose(episode, ['renew', [id]], { isAllowed }),
      () => this.#readLease(episode, id, mayRevoke),
      ...(mayRevoke ? [] : ofAnother),
    ])();
  }

  /** The lease of another caller looks like one that does not exist. */
  async #readLease({ caller, client }: Episode, id: number, isVisible: boolean): Promise<void> {
    const call = { caller, text: `a read of ${leaseItem(id)}`, isAllowed: caller.mayHaveLeases };
    const made = await this.#judge.make(call, () => client.read(['lease', id]));
    if (made !== null) this.#judge.checkAnswer(call, made.answer, (made.answer !== null) === isVisible);
  }
}
