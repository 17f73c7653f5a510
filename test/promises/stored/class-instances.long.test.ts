import { createSecretKey } from 'node:crypto';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { type CommandCodec, CommandRefused, msgpackCodec, RaftNode, ValueRefused } from 'kontiki';
import { connect } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it, onTestFinished, type TestContext, vi } from 'vitest';
import { releaseFolder } from '../libraries.ts';

// The log stores a class instance with the bytes that 0.1.0-1 wrote, unless those would visibly lose data (decision 14).

const codec = msgpackCodec<unknown>();

async function codec0_1_0_1(context: TestContext): Promise<CommandCodec<unknown>> {
  const folder = await releaseFolder('0.1.0-1', context);
  return (await import(`${folder}/dist/src/node/command-codec.js`)).msgpackCodec();
}

class Deposit {
  readonly #currency = 'EUR';
  readonly amount: unknown;
  constructor(amount: unknown) {
    this.amount = amount;
  }
  get currency(): string {
    return this.#currency;
  }
}

class Json {
  readonly #convert: () => unknown;
  constructor(convert: () => unknown) {
    this.#convert = convert;
  }
  toJSON(): unknown {
    return this.#convert();
  }
}

class List<Item> extends Array<Item> {}

const withJson = (type: new () => object): object =>
  new (class extends type {
    toJSON(): string {
      return 'converted';
    }
  })();

const accepted: Record<string, unknown> = {
  'fields, without private ones and getters': new Deposit(5),
  'no fields': new (class Reset {})(),
  'inherited fields': new (class extends Deposit {
    readonly note = 'rent';
  })(5),
  'a field that is not enumerable': Object.defineProperty(new Deposit(5), 'hidden', { value: 1 }),
  'an own getter': Object.defineProperty(new Deposit(5), 'twice', { get: () => 10, enumerable: true }),
  'a string tag and fields': Object.defineProperty(new Deposit(5), Symbol.toStringTag, { value: 'Deposit' }),
  'a plain object as its prototype': Object.assign(Object.create({ toJSON: () => 1, b: 2 }), { a: 1 }),
  'a prototype without a constructor': Object.assign(Object.create(Object.create(null)), { a: 1 }),
  'a proxy': new Proxy(new Deposit(5), {}),
  'a class from another realm': runInNewContext('new (class Deposit { amount = [5] })()'),
  'a class named like a built-in one': runInNewContext(
    'new (class Set { key = 1; toJSON() { return 2 } })()',
  ),
  'toJSON that returns undefined': new Json(() => undefined),
  'toJSON that returns another instance': new Json(() => new Json(() => new Deposit(new Date(5)))),
  'toJSON as an own field': Object.assign(new Deposit(5), { toJSON: () => 'own' }),
  'toJSON that returns its object': new (class extends Deposit {
    toJSON(): this {
      return this;
    }
  })(5),
  'toJSON that omits a cycle and a function': new (class {
    readonly self = this;
    readonly toJSON = () => 7;
  })(),
  'the same instance twice': new Array(2).fill(new Json(() => [1])),
  'a URL': new URL('https://example.com/a?b=1'),
  'a subclass of Array': List.of<unknown>(1, new Deposit(5)),
  'a subclass of Date': new (class extends Date {})(5),
  'a subclass of Set': new (class extends Set {})([new Deposit(5)]),
  'a subclass of RegExp': new (class extends RegExp {})('a', 'g'),
  'a subclass of Error': new (class extends TypeError {})('no', { cause: new Deposit(5) }),
  'a subclass of Error with a name': new (class extends Error {
    override name = 'Overdrawn';
  })('no'),
  'a DOMException': new DOMException('no', 'AbortError'),
  ...Object.fromEntries(
    [Array, Date, Set, Map, RegExp, Error, Uint8Array, ArrayBuffer].map((type) => [
      `a subclass of ${type.name} with toJSON`,
      withJson(type as new () => object),
    ]),
  ),
};

describe('the default codec writes the bytes of 0.1.0-1', () => {
  it.for(Object.entries(accepted))('for an instance: %s', async ([, instance], context) => {
    const earlier = await codec0_1_0_1(context);
    for (const value of [instance, { at: [new Set([instance])] }, new Deposit(instance)]) {
      const bytes = Buffer.from(codec.encode(value));
      expect(bytes).toEqual(earlier.encode(value));
      expect(codec.decode(bytes)).toStrictEqual(earlier.decode(bytes));
    }
  });

  it('for instances and plain data, nested at random', async (context) => {
    const earlier = await codec0_1_0_1(context);
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 6 },
        fc.oneof(
          fc.integer(),
          fc.string(),
          fc.bigInt(),
          fc.date(),
          fc.constantFrom(...Object.values(accepted)),
        ),
        tie('value').map((part) => new Deposit(part)),
        tie('value').map((part) => new Json(() => part)),
        tie('value').map((part) => new RangeError('no', { cause: part })),
        fc.record({ a: tie('value'), b: tie('value') }),
        fc
          .array(tie('value'), { maxLength: 3 })
          .chain((parts) => fc.constantFrom(List.from(parts), new Set(parts))),
      ),
    }));
    const isSame = (one: unknown): boolean => Buffer.from(codec.encode(one)).equals(earlier.encode(one));
    await fc.assert(fc.property(value, isSame), { numRuns: 1_000 });
  });
});

describe('the default codec refuses an instance that would lose data', () => {
  const withField = (value: object): object => Object.assign(value, { field: 1 });
  const endless = (): Json => new Json(endless);

  it.each<[string, unknown, string]>([
    ['a Map in a field', new Deposit(new Map([[1, 2]])), '.amount'],
    ['a function in a field', new Deposit(() => 5), '.amount'],
    ['a symbol key', Object.assign(new Deposit(5), { [Symbol('key')]: 1 }), ''],
    ['a Map in the result of toJSON', { at: new Json(() => ({ map: new Map() })) }, '.at.map'],
    ['an async toJSON', new Json(async () => 1), ''],
    ['an endless chain of toJSON calls', endless(), ''],
    ['a subclass of Map', withField(new (class extends Map {})()), ''],
    ['a Date with a field', withField(new (class extends Date {})()), ''],
    ['a Set with a field', withField(new (class extends Set {})()), ''],
    ['an array with a field', withField(new List()), ''],
    ['an error with a field', withField(new (class extends Error {})()), ''],
    [
      'a subclass of AggregateError',
      new (class extends AggregateError {
        override name = 'All';
      })([1]),
      '',
    ],
    ['an error whose name cannot be decoded', Object.assign(new Error(), { name: '__proto__' }), ''],
    [
      'an error whose message cannot be decoded',
      Object.assign(new Error(''), { message: { toString: 1 } }),
      '',
    ],
    ['a proxy of a Date', new Proxy(new Date(), {}), ''],
    ['a proxy of a RegExp', new Proxy(/a/, {}), ''],
    ['a boxed string', new String('text'), ''],
    ['a WeakMap', withField(new WeakMap()), ''],
    ['a WeakRef', new WeakRef({}), ''],
    ['a SharedArrayBuffer', new SharedArrayBuffer(1), ''],
    ['an iterator', [1].values(), ''],
    ['URLSearchParams', new URLSearchParams('a=1'), ''],
    ['a Blob', new Blob(['text']), ''],
    ['a key object', createSecretKey(Buffer.alloc(16)), ''],
  ])('%s', (_what, value, part) => {
    expect(() => codec.encode(value)).toThrow(expect.objectContaining({ constructor: ValueRefused, part }));
  });

  it('a cycle through toJSON, on its first repetition', () => {
    const convert = vi.fn((): unknown => ({ cycle }));
    const cycle = new Json(convert);
    expect(() => codec.encode(cycle)).toThrow(/value.cycle contains a circular reference/);
    expect(convert).toHaveBeenCalledTimes(2);
  });

  it('a cycle in the result of a deeply nested toJSON', () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    let value: unknown = new Json(() => cycle);
    for (let depth = 0; depth < 20; depth += 1) value = [value];
    expect(() => codec.encode(value)).toThrow(/circular reference/);
  });
});

it('an error from toJSON reaches the caller, and does not affect the next value', () => {
  const results = [(): number => expect.fail('not ready'), (): number => 1];
  const value = [new Json(() => [new Json(() => results.shift()?.())])];
  expect(() => codec.encode(value)).toThrow('not ready');
  expect(codec.decode(codec.encode(value))).toEqual([[1]]);
});

it('commands, results, refusals, queries and answers can be instances, on a node and through a client', async () => {
  // A command or a query with a private field or a getter is refused.
  class Call {
    readonly amount: unknown;
    constructor(amount: unknown) {
      this.amount = amount;
    }
  }
  const network = memoryNetwork();
  const members = [{ id: 'a', address: 'a' }];
  const node = await RaftNode.open<Call, Deposit, Call, Deposit>({
    id: 'a',
    bootstrap: { members },
    serveClients: true,
    storage: memoryStorage(),
    transport: network.transport('a'),
    stateMachine: {
      apply: (command) => {
        if (command.amount === 0) throw new CommandRefused('empty', new Deposit(command));
        return new Deposit(command);
      },
      query: (query) => new Deposit(query),
    },
  });
  onTestFinished(() => node.close());
  const client = connect<Call, unknown, Call, unknown>({ members, platform: { dial: network.dial } });
  onTestFinished(() => client.close());
  const notKept: unknown[] = [];
  node.on('result-not-kept', (event) => notKept.push(event));
  await node.waitForLeader();

  expect((await node.propose(new Call(5))).amount).toStrictEqual({ amount: 5 });
  const session = await node.session();
  const { token } = session;
  // The first attempt returns the state machine's own instance.
  expect(await session.propose(new Call(6))).toStrictEqual(new Deposit({ amount: 6 }));
  const resumed = await node.session({ resume: token });
  expect(await resumed.propose(new Call(6))).toStrictEqual({ amount: { amount: 6 } });

  expect(await client.propose(new Call(7))).toStrictEqual({ amount: { amount: 7 } });
  await expect(client.propose(new Call(0))).rejects.toMatchObject({ details: { amount: { amount: 0 } } });
  expect(await client.read(new Call(8))).toStrictEqual({ amount: { amount: 8 } });
  expect(notKept).toEqual([]);
});
