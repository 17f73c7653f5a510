// These calls have the form of the protocol. A `Coordinator` would hide what a member has sent beyond the range of a watch.
import { prefixEnd, successor } from '../../../../src/coordination/key-order.ts';
import {
  AS_CALLER,
  type CoordinationCommand,
  KEY_STREAM,
  type KeyEvent,
  type Queries,
  type Step,
} from '../../../../src/coordination/protocol.ts';
import { pick } from '../../generators/families.ts';
import type { CallJudge, JudgedCall } from './call-judge.ts';
import { AREAS, type CallerModel } from './caller-model.ts';
import type { AnyClient, Episode, GroupCalls } from './episode.ts';

/** No lease expires during a run. */
const TTL_MS = 3_600_000;
const PAGE = 1000;

type Effects = Pick<JudgedCall, 'isAllowed' | 'adds' | 'removes'>;

const keyItem = (key: string): string => `the key ${key}`;
const leaseItem = (id: number): string => `the lease ${id}`;

/** Calls a coordination store. Each put has a new key, so the final state shows which calls took effect. */
export class KeyCalls implements GroupCalls {
  readonly #judge: CallJudge;
  readonly #keys: string[] = [];
  /** Other callers try to use these leases. No caller that may revoke one does, so each must last. */
  readonly #leases: { readonly id: number; readonly owner: CallerModel }[] = [];
  #lastKey = 0;

  constructor(judge: CallJudge) {
    this.#judge = judge;
  }

  make(episode: Episode): Promise<unknown> {
    return pick<() => Promise<unknown>>(episode.random, [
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
    return `${pick(random, AREAS)}${this.#lastKey}`;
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
    const [key, area] = [this.#oldKey(episode), pick(random, AREAS)];
    const [query, isAllowed] = random.chance(500)
      ? [['get', key], caller.mayRead(key)]
      : [['range', area, prefixEnd(area), 5, 0], caller.mayRead(`${area}*`)];
    return this.#judge.make({ caller, text: JSON.stringify(query), isAllowed }, () => client.read(query));
  }

  /** All values are numbers, so the strings of an event are its keys. */
  #watch({ caller, client, random, endLater }: Episode): Promise<void> {
    const area = pick(random, AREAS);
    const call = { caller, text: `a watch of ${area}`, isAllowed: caller.mayRead(`${area}*`) };
    const events = client.subscribe<KeyEvent>(KEY_STREAM, {
      keys: { from: area, to: prefixEnd(area) as string },
    });
    endLater(() => events.close());
    return this.#judge.follow(call, events, ({ event }) => {
      const keys = event.filter((field) => typeof field === 'string');
      const isOwn = keys.every((key) => caller.mayRead(key)) && keys.some((key) => key.startsWith(area));
      this.#judge.checkAnswer(call, event, isOwn);
    });
  }

  async #grant(episode: Episode): Promise<void> {
    const { caller, random } = episode;
    const made = await this.#propose(episode, ['grant', TTL_MS], { isAllowed: caller.mayHaveLeases });
    if (made === null) return;
    const id = made.answer as number;
    if (random.chance(300)) return void (await this.#propose(episode, ['revoke', [id]], { isAllowed: true }));
    this.#leases.push({ id, owner: caller });
    this.#judge.onAdded(leaseItem(id));
  }

  async #useLease(episode: Episode): Promise<unknown> {
    const { caller, random } = episode;
    if (this.#leases.length === 0) return;
    const { id, owner } = pick(random, this.#leases);
    const isAllowed = caller.mayUseLeaseOf(owner);
    const key = this.#newKey(episode);
    const ofAnother = [
      () => this.#propose(episode, ['revoke', [id]], { isAllowed }),
      () => this.#propose(episode, [AS_CALLER, owner.name, 'revoke', [id]], { isAllowed }),
    ];
    return pick<() => Promise<unknown>>(random, [
      () => this.#write(episode, ['put', key, 1, id], [key], isAllowed),
      () => this.#write(episode, ['puts', [key, 1, id]], [key], isAllowed),
      () => this.#propose(episode, ['renew', [id]], { isAllowed }),
      () => this.#readLease(episode, id, isAllowed),
      ...(isAllowed ? [] : ofAnother),
    ])();
  }

  /** The lease of another caller looks like one that does not exist. */
  async #readLease({ caller, client }: Episode, id: number, isVisible: boolean): Promise<void> {
    const call = { caller, text: `a read of ${leaseItem(id)}`, isAllowed: caller.mayHaveLeases };
    const made = await this.#judge.make(call, () => client.read(['lease', id]));
    if (made !== null) this.#judge.checkAnswer(call, made.answer, (made.answer !== null) === isVisible);
  }
}
