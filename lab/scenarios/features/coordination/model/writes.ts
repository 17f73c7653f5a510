import type { WriteOptions } from '../../../../../src/coordination/key-value.ts';
import { LENGTH_MAX, PUTS_MAX } from '../../../../../src/coordination/put-batcher.ts';
import type { Comparison, Operation, Transaction } from '../../../../../src/coordination/transactions.ts';
import { type Episode, orRefusal } from './episode.ts';
import { listAll, watch } from './reads.ts';
import { type Prediction, predict, select } from './store-model.ts';

type Answer = { readonly revision: number } | string;

/** The first put of a burst travels alone. */
const BURSTS = [PUTS_MAX, PUTS_MAX + 1, PUTS_MAX + 2, 2 * PUTS_MAX + 2];
/** A put of more than a quarter of a batch travels alone, and a frame of a snapshot ends at 64 KiB. */
const PUT_LENGTHS = [LENGTH_MAX / 4 - 1, LENGTH_MAX / 4, LENGTH_MAX / 4 + 1, 16_384];
/** An event is indexed from 43 puts or 128 deletions on, and a transaction has at most 128 operations. */
const TRANSACTION_SIZES = [42, 43, 43, 127, 128, 129];
const KEY_BYTES = [1024, 1025];

export async function put(episode: Episode): Promise<void> {
  const [key, value, lease] = [episode.anyKey(), episode.anyValue(), episode.anyLease()];
  const { compare, options } = drawConditions(episode, key);
  const answer = await orRefusal(episode.coordinator.kv.put(key, value, { ...options, lease }));
  check(
    episode,
    answer,
    { compare, success: [{ put: key, value, lease, previous: options.previous }] },
    asPut,
  );
}

export async function remove(episode: Episode): Promise<void> {
  // Only the deletion of one key can have `ifRevision`.
  const keys = episode.participant.chance(500) ? { key: episode.anyKey() } : episode.anySelector();
  const { compare, options } = drawConditions(episode, keys.key);
  const answer = await orRefusal(episode.coordinator.kv.delete(keys, options));
  check(
    episode,
    answer,
    { compare, success: [{ delete: keys, previous: options.previous }] },
    ({ results: [result] }) =>
      result ? { deleted: result.count, previous: result.entries } : 'condition-failed',
  );
}

/** An update does not return its revision, so a read supplies it. */
export async function update(episode: Episode): Promise<void> {
  const { kv } = episode.coordinator;
  const [key, value] = [episode.anyKey(), episode.participant.chance(800) ? episode.anyValue() : undefined];
  const [before] = select(episode.entries, key);
  const seen: unknown[] = [];
  const result = await kv.update(key, (current) => {
    seen.push(current);
    return value;
  });
  episode.expect(
    ['update', key, value],
    [seen, result],
    [[before?.value], value === undefined ? before?.value : value],
  );
  if (value === undefined) return;
  const revision = (await kv.get(key, { consistency: 'linearizable' }))?.modRevision ?? 0;
  check(episode, { revision }, { success: [{ put: key, value, lease: before?.lease }] }, () => ({}));
  await listAll(episode);
}

export function transaction(episode: Episode): Promise<void> {
  const some = <Item>(draw: (episode: Episode) => Item, countMax: number): Item[] =>
    Array.from({ length: episode.participant.integer(0, countMax + 1) }, () => draw(episode));
  return transact(episode, {
    compare: some(drawComparison, 2),
    success: some(drawOperation, 4),
    failure: some(drawOperation, 2),
  });
}

/** Makes puts in one go. A client may reorder them, so the model applies them in the order of their revisions. */
export async function burst(episode: Episode, count = 3, length = 0): Promise<void> {
  const calls = Array.from({ length: count }, async (_, at) => {
    const [key, lease] = [episode.anyKey(), episode.anyLease()];
    const value = `${at} `.padEnd(length - key.length, '.');
    return {
      operation: { put: key, value, lease },
      answer: await orRefusal(episode.coordinator.kv.put(key, value, { lease })),
    };
  });
  await Promise.allSettled(calls);
  const answered = (await Promise.all(calls)).sort((a, b) => revisionOf(a.answer) - revisionOf(b.answer));
  for (const { operation, answer } of answered) check(episode, answer, { success: [operation] }, asPut);
}

/** Writes with a size at an internal threshold, reads the result, and deletes it again. */
export async function writeLarge(episode: Episode): Promise<void> {
  const { participant, name } = episode;
  const putAll = (keys: readonly string[]): Promise<void> =>
    transact(episode, { success: keys.map((key) => ({ put: key, value: 0 })) });
  const putMany = (): Promise<void> =>
    putAll(
      Array.from(
        { length: participant.pick(TRANSACTION_SIZES) },
        (_, at) => `${episode.anyKey()}${at || ''}`,
      ),
    );
  await participant.pick([
    () => burst(episode, participant.pick(BURSTS)),
    () => burst(episode, participant.pick(BURSTS)),
    () => burst(episode, 5, participant.pick(PUT_LENGTHS)),
    () => putAll([name.padEnd(participant.pick(KEY_BYTES), 'k')]),
    putMany,
    putMany,
  ])();
  await transact(episode, { success: [{ delete: { prefix: name }, previous: true }] });
  await watch(episode);
}

async function transact(episode: Episode, given: Transaction<unknown>): Promise<void> {
  const answer = await orRefusal(episode.coordinator.kv.transaction(given));
  check(episode, answer, given, ({ succeeded, results }) => ({ succeeded, results }));
}

/** Compares the answer to a write with that of the equivalent transaction, and applies it to the model. */
function check(
  episode: Episode,
  answer: Answer,
  equivalent: Transaction<unknown>,
  toAnswer: (prediction: Prediction) => object | string,
): void {
  const revision = revisionOf(answer);
  const prediction = predict(episode, equivalent, revision);
  const expected = typeof prediction === 'string' ? prediction : toAnswer(prediction);
  episode.expect(
    ['write', equivalent],
    answer,
    typeof expected === 'string' ? expected : { revision, ...expected },
  );
  if (typeof prediction !== 'string') episode.advance(revision, prediction.entries);
}

const revisionOf = (answer: Answer): number => (typeof answer === 'string' ? 0 : answer.revision);

const asPut = ({ results: [result] }: Prediction): object | string =>
  result ? { previous: result.entries[0] ?? null } : 'condition-failed';

/** Draws the options of a single write, and the comparisons that they stand for. */
function drawConditions(
  episode: Episode,
  key: string | undefined,
): { compare: Comparison<unknown>[]; options: WriteOptions } {
  const { participant } = episode;
  const compare: Comparison<unknown>[] = [];
  let ifRevision: number | undefined;
  if (key !== undefined && participant.chance(300)) {
    ifRevision = drawOperand(episode, key, 'modRevision');
    compare.push({ key, modRevision: ifRevision });
  }
  const ifLock = drawFence(episode);
  if (ifLock !== undefined) compare.push({ lock: ifLock });
  return {
    compare,
    options: {
      ...(ifRevision !== undefined && { ifRevision }),
      ...(ifLock && { ifLock }),
      previous: participant.chance(500),
    },
  };
}

function drawFence({ participant, name, allTokens }: Episode): WriteOptions['ifLock'] | undefined {
  // Before the first grant, the fence has a token that the lock has never had.
  return participant.chance(300)
    ? { name, token: participant.pick(allTokens.length > 0 ? allTokens : [1]) }
    : undefined;
}

/** Draws a number at or beside the field's true value, or 0. */
function drawOperand(
  episode: Episode,
  key: string,
  field: 'version' | 'createRevision' | 'modRevision' | 'lease',
): number {
  const actual = select(episode.entries, key)[0]?.[field] ?? 0;
  return episode.participant.pick([0, Math.max(0, actual - 1), actual, actual, actual + 1]);
}

function drawComparison(episode: Episode): Comparison<unknown> {
  const { participant } = episode;
  const [key, lock] = [episode.anyKey(), drawFence(episode)];
  if (lock !== undefined) return { lock };
  const operator = participant.pick([undefined, '=', '!=', '<', '>'] as const);
  const field = participant.pick([
    'value',
    'value',
    'version',
    'createRevision',
    'modRevision',
    'lease',
  ] as const);
  const values = [episode.anyValue(), ...select(episode.entries, key).map(({ value }) => value)];
  const operand = field === 'value' ? participant.pick(values) : drawOperand(episode, key, field);
  return { key, operator, [field]: operand } as Comparison<unknown>;
}

function drawOperation(episode: Episode): Operation<unknown> {
  const { participant } = episode;
  const previous = participant.chance(500);
  if (participant.chance(500))
    return { put: episode.anyKey(), value: episode.anyValue(), lease: episode.anyLease(), previous };
  if (participant.chance(400)) return { delete: episode.anySelector(), previous };
  return { get: episode.anySelector(), limit: participant.pick([undefined, 0, 1, 2]) };
}
