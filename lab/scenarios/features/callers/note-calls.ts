import { ORIGINAL_FORMAT } from '../../../../src/definition/base/envelope.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { Tables } from '../../../../src/definition/declaration/db.ts';
import { queue } from '../../../../src/definition/declaration/queue.ts';
import { stream, table } from '../../../../src/definition/declaration/tables.ts';
import { defineStateMachine } from '../../../../src/definition/define.ts';
import { hashData } from '../../../../src/definition/tables/row-writer.ts';
import { pick } from '../../generators/families.ts';
import type { CallJudge, JudgedCall } from './call-judge.ts';
import { USERS } from './caller-model.ts';
import type { Episode, GroupCalls } from './episode.ts';
import { HolderCalls, NOTES_QUEUE } from './holder-calls.ts';

interface Seen {
  readonly caller: string | null;
  readonly user: string | null;
}

interface Note extends Seen {
  readonly id: number;
  readonly text: string;
}

/** All callers use the same idempotency keys with the same inputs, so only their owner tells the records apart: the user, or else the caller. */
const SHARED_KEYS = ['k1', 'k2', 'k3'];

const tables = { notes: table((note: Note) => note.id) };

function add({ notes }: Tables<typeof tables>, text: string, { caller, user }: Seen): Note {
  const note = { id: notes.size, text, caller, user };
  notes.put(note);
  return note;
}

/** Every answer has the origin that its handler saw. */
export const notes = defineStateMachine({
  replicate: 'writes',
  tables: { ...tables, [NOTES_QUEUE]: queue() },
  events: { saved: stream<string>() },
  commands: {
    save(db, text: string, meta) {
      meta.emit('saved', text);
      return add(db, text, meta);
    },
    saveQuietly: (db, text: string, meta) => add(db, text, meta),
    touch: () => null,
    claim: (db, key: string, meta) => add(db, key, meta),
  },
  queries: {
    who: (db, _input: null, { caller, user }) => ({ caller, user, notes: db.notes.size }),
    wholeTable: (db) => db.notes.list(),
  },
});

/** A user's key adds one note, through whichever caller it arrives first. */
const itemOf = ({ text, caller, user }: Omit<Note, 'id'>): string =>
  user !== null && SHARED_KEYS.includes(text)
    ? `the note ${text} of the user ${user}`
    : `the note ${text} of the caller ${caller} and the user ${user}`;

/** Calls the definition `notes`, with and without users. */
export class NoteCalls implements GroupCalls {
  readonly #judge: CallJudge;
  readonly #holders: HolderCalls;
  #texts = 0;

  constructor(judge: CallJudge) {
    this.#judge = judge;
    this.#holders = new HolderCalls(judge);
  }

  async make(episode: Episode): Promise<unknown> {
    const { caller, client, random, endLater } = episode;
    if (random.chance(300)) return this.#holders.make(episode);
    const judge = this.#judge;
    const user = random.chance(500) ? pick(random, USERS) : null;
    const bound = notes.bind(client as CallTarget, user === null ? {} : { user });
    const callOf = (name: string, input = ''): JudgedCall => ({
      caller,
      text: `${name}(${input})${user === null ? '' : ` for the user ${user}`}`,
      isAllowed: caller.mayCall(name, user),
      adds: input === '' ? [] : [itemOf({ text: input, caller: caller.name, user })],
    });
    const check = (call: JudgedCall, seen: Seen, isOfAnyCaller = false): void =>
      judge.checkAnswer(call, seen, (isOfAnyCaller || seen.caller === caller.name) && seen.user === user);
    const ask = async (call: JudgedCall, send: () => Promise<Seen>, isOfAnyCaller = false): Promise<void> => {
      const made = await judge.make(call, send);
      if (made !== null) check(call, made.answer, isOfAnyCaller);
    };
    this.#texts += 1;
    const [text, key] = [`t${this.#texts}`, pick(random, SHARED_KEYS)];
    const claim = () =>
      ask(callOf('claim', key), () => bound.claim(key, { idempotencyKey: key }), user !== null);
    const watch = () => {
      const [call, values] = [callOf('who'), bound.who.watch(null)];
      endLater(() => values.return());
      return judge.follow({ ...call, text: `a watch of ${call.text}` }, values, (seen) => check(call, seen));
    };
    return pick<() => Promise<unknown>>(random, [
      () => ask(callOf('save', text), () => bound.save(text)),
      () => ask(callOf('saveQuietly', text), () => bound.saveQuietly(text)),
      claim,
      claim,
      () => ask(callOf('who'), () => bound.who(null)),
      () => judge.make(callOf('wholeTable'), () => bound.wholeTable()),
      watch,
      watch,
      () => this.#subscribe(episode),
      () => this.#poseAsAnother(episode, text),
      () => this.#forgeRetry(episode, user, key),
    ])();
  }

  async readState(client: object): Promise<string[]> {
    return (await notes.bind(client as CallTarget).wholeTable()).map(itemOf);
  }

  /** A stream has no user. */
  #subscribe({ caller, client, endLater }: Episode): Promise<void> {
    const call = { caller, text: 'a subscription to saved', isAllowed: caller.mayCall('saved', null) };
    const events = client.subscribe('saved');
    endLater(() => events.close());
    return this.#judge.follow(call, events, () => {});
  }

  /** Sends the key and the hash of a `claim` under the name `save`, once that claim has its record. */
  async #forgeRetry({ caller, client }: Episode, user: string | null, key: string): Promise<void> {
    if (user === null || !this.#judge.hasAdded(itemOf({ text: key, caller: null, user }))) return;
    const text = `save(${key}) for the user ${user}, with the hash of a claim`;
    const call = { caller, text, isAllowed: caller.mayCall('save', user) };
    const forged = [{ format: ORIGINAL_FORMAT, user }, 'save', key, key, hashData(['claim', key]), 1000];
    const made = await this.#judge.make(call, () =>
      client.propose(forged).catch((error: unknown) => {
        if (Object(error).details?.reason !== 'key-reused') throw error;
        return null;
      }),
    );
    if (made !== null) this.#judge.checkAnswer(call, made.answer, made.answer === null);
  }

  async #poseAsAnother({ caller, client }: Episode, text: string): Promise<void> {
    if (caller.name === null) return;
    const call = { caller, text: `save(${text}) in the name of another caller`, isAllowed: false };
    await this.#judge.make(call, () =>
      client.propose([{ format: ORIGINAL_FORMAT, caller: 'root' }, 'save', text]),
    );
  }
}
