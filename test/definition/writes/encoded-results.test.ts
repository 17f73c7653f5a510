import { tracingChannel } from 'node:diagnostics_channel';
import * as fc from 'fast-check';
import { defineStateMachine, hooks, stream, table } from 'kontiki';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { copyData } from '../../../src/definition/base/data.ts';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import { splitEntry } from '../../../src/definition/replica/writes/split-entry.ts';
import { EncodedResult } from '../../../src/node/sessions/encoded-result.ts';
import { withCluster } from '../cluster.ts';

const codec = msgpackCodec();
const entryOf = (result: unknown, rows = Buffer.of(1, 2), changes: unknown[] = []) =>
  codec.encode([2, 'handler', -5, [1, result], rows, changes]);

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

afterEach(() => void vi.restoreAllMocks());

describe('splitting an entry', () => {
  it('gives its rows, its changes, and the bytes that decoding and encoding its result would give', async () => {
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.oneof(fc.integer(), fc.double(), fc.bigInt(), fc.date({ noInvalidDate: true })),
        fc.constantFrom(
          null,
          undefined,
          true,
          false,
          '\ufeffshort',
          'x'.repeat(300),
          new Date(1e12),
          new Date(1e12 + 1),
        ),
        fc.string({ unit: 'binary', maxLength: 15 }),
        fc.uint8Array({ maxLength: 300, size: 'max' }).map((bytes) => Buffer.from(bytes)),
        fc.array(tie('value'), { maxLength: 20 }),
        fc.dictionary(fc.constantFrom('a', 'é', '1', '0', 'constructor'), tie('value')),
      ),
    }));
    let splits = 0;
    const property = (data: unknown, rowBytes: number, changes: unknown[]): void => {
      const bytes = entryOf(copyData(data, 'result'), Buffer.alloc(rowBytes, 0x90), changes);
      const [, , , [, result], ...rest] = codec.decode(bytes) as [
        2,
        string,
        number,
        [1, unknown],
        ...unknown[],
      ];
      const split = splitEntry(bytes);
      if (split === null) return;
      splits += 1;
      expect(hexOf(bytes.subarray(split.resultFrom, split.resultTo))).toBe(hexOf(codec.encode(result)));
      expect((split.command as unknown[]).slice(4)).toEqual(rest);
    };
    const changes = fc.subarray([['timer'], ['timer', 5], ['stream', { at: new Date(5) }, []]]);
    await fc.assert(fc.property(value, fc.constantFrom(0, 255, 256), changes, property), { numRuns: 150 });
    expect(splits).toBeGreaterThan(75);
  });

  it.each([
    ['a refusal', codec.encode([2, 'handler', 0, [0, 'no', null], Buffer.of(), []])],
    ['a call', codec.encode([1, 'handler', 5, 'key', 1, 1000])],
    ['a NaN, whose bits decoding can change', entryOf([Number.NaN])],
    ['a deep result', entryOf(JSON.parse(`${'['.repeat(50)}${']'.repeat(50)}`))],
    ['a truncated entry', entryOf('text').subarray(0, -1)],
  ])('leaves %s to the decoder', (_name, bytes) => expect(splitEntry(bytes)).toBeNull());
});

it.each([10, 160, 161, 5000])('a kept result of %i bytes holds no other memory', (length) => {
  const log = Buffer.alloc(16_384, 0xfe);
  const { bytes } = new EncodedResult(log, 100, 100 + length);
  log.fill(0);
  if (length <= 160) expect(bytes).toBe('\xfe'.repeat(length));
  else expect(Buffer.from((bytes as Uint8Array).buffer)).toEqual(Buffer.alloc(length, 0xfe));
});

describe('a command in a session', () => {
  const notes = defineStateMachine({
    replicate: 'writes',
    tables: { notes: table((note) => note.id) },
    events: { noted: stream() },
    commands: {
      note(db, note, { emit }) {
        emit('noted', note.id);
        return db.notes.put(note);
      },
    },
    queries: {},
  });
  const NOTE = { id: 7, text: 'é', at: new Date(1e12) };
  const call = (note: object) => [1, 'note', note] as never;

  it.each([NOTE, { id: 8, text: 'é'.repeat(500) }])(
    'keeps its result encoded, and a retry gets that result from the table and from a snapshot',
    (note) =>
      withCluster(notes, async (cluster) => {
        const { evaluation } = definedHooksOf(cluster.machines.get('n1')[hooks]);
        const split = vi.spyOn(evaluation, 'split');
        const session = await cluster.node('n1').session();
        const proposed = session.propose(call(note));
        const { token } = session;
        expect(await proposed).toEqual(note);
        expect(split.mock.results.map(({ value }) => value !== null)).toEqual([true]);
        const retry = async () =>
          (await cluster.node('n1').session({ resume: token })).retry(call(note), { sequence: 1 });
        expect(await retry()).toEqual(note);
        await cluster.node('n1').snapshot();
        await cluster.start('n1');
        await cluster.settle();
        expect(await retry()).toEqual(note);
      }),
  );

  it('shows its result to a spy on `apply`', () =>
    withCluster(notes, async (cluster) => {
      const apply = vi.spyOn(cluster.machines.get('n1'), 'apply');
      await (await cluster.node('n1').session()).propose(call(NOTE));
      expect(apply).toHaveLastReturnedWith(NOTE);
    }));

  it('gets the result that a wrapper of the state machine returns', () => {
    const create = () => {
      const inner = notes.create();
      return {
        [hooks]: inner[hooks],
        apply: (command, meta) => ({ wrapped: inner.apply(command, meta) }),
        query: (query) => inner.query(query),
      };
    };
    return withCluster({ create }, async (cluster) => {
      expect(await (await cluster.node('n1').session()).propose(call(NOTE))).toEqual({ wrapped: NOTE });
    });
  });

  it.each([
    ['apply', 'end', [NOTE, NOTE, NOTE]],
    ['propose', 'asyncEnd', [expect.objectContaining({ answer: { kind: 'result', value: NOTE } })]],
  ] as const)('shows its result to the tracing channel of `%s`', (name, event, expected) =>
    withCluster(notes, async (cluster) => {
      const session = await cluster.node('n1').session();
      const results: unknown[] = [];
      const onEnd = ({ result }): void => void results.push(result);
      const channel = tracingChannel(`kontiki:${name}`)[event];
      channel.subscribe(onEnd);
      try {
        await session.propose(call(NOTE));
        await cluster.settle();
      } finally {
        channel.unsubscribe(onEnd);
      }
      expect(results).toEqual(expected);
    }),
  );
});
