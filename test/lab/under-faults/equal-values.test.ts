import { createHash, createSecretKey } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { BlockList } from 'node:net';
import { text } from 'node:stream/consumers';
import { MIMEType } from 'node:util';
import { describe, expect, it } from 'vitest';
import { fc, simulate } from '../../../lab/index.ts';
import { unreadablePartOf } from '../../../lab/support/revealed.ts';
import { print, printBriefly, printField } from '../../../lab/user-tests/search/print.ts';
import { briefly } from './briefly.ts';

const instant = (n) => Temporal.Instant.fromEpochMilliseconds(n);
const unreadable = (value) => unreadablePartOf(value, print(value));

class Money {
  #cents;
  constructor(cents) {
    this.#cents = cents;
  }
  plus(other) {
    return new Money(this.#cents + other.#cents);
  }
}

class Price {
  #cents;
  #formatted = Math.random();
  constructor(cents) {
    this.#cents = cents;
  }
  toJSON() {
    return this.#formatted && this.#cents;
  }
}

/** The `toJSON` of this class leaves out the public fields. */
class Account {
  #id = 7;
  constructor(fields) {
    Object.assign(this, fields);
  }
  toJSON() {
    return this.#id;
  }
}

/** Returns an instance of an anonymous subclass, which keeps `n` in a private field. */
const extending = (Base, n) =>
  new (class extends Base {
    #n = n;
    get n() {
      return this.#n;
    }
  })();

class Tagged extends Money {
  get [Symbol.toStringTag]() {
    return 'Tagged';
  }
}

const slots = new WeakMap();
class Slotted {
  constructor(n) {
    slots.set(this, n);
  }
  get n() {
    return slots.get(this);
  }
}

const BUILT_IN = {
  'Temporal.Instant': (n) => new Temporal.Instant(BigInt(n)),
  'Temporal.ZonedDateTime': (n) => instant(0).toZonedDateTimeISO(n === 1 ? 'Europe/Paris' : 'Europe/Rome'),
  'Temporal.PlainDate': (n) => new Temporal.PlainDate(2020, 1, n),
  'Temporal.PlainTime': (n) => new Temporal.PlainTime(n),
  'Temporal.PlainDateTime': (n) => new Temporal.PlainDateTime(2020, 1, 1, n),
  'Temporal.PlainYearMonth': (n) => new Temporal.PlainYearMonth(2020, n),
  'Temporal.PlainMonthDay': (n) => new Temporal.PlainMonthDay(1, n),
  'Temporal.Duration': (n) => new Temporal.Duration(n),
  Float16Array: (n) => Float16Array.of(n),
  SuppressedError: (n) => new SuppressedError(instant(n), 0),
  URL: (n) => new URL(`a:${n}`),
  URLSearchParams: (n) => new URLSearchParams({ n }),
  Headers: (n) => new Headers({ n }),
  MIMEType: (n) => new MIMEType(`a/b;n=${n}`),
  'Intl.Locale': (n) => new Intl.Locale(n === 1 ? 'de' : 'fr'),
  KeyObject: (n) => createSecretKey(Buffer.of(n)),
  'WebAssembly.Memory': (n) => new WebAssembly.Memory({ initial: n - 1 }),
  BlockList(n) {
    const list = new BlockList();
    list.addAddress(`10.0.0.${n}`);
    return list;
  },
  'an instance with toJSON and a private cache': (n) => new Price(n),
  'a public field that toJSON leaves out': (n) => new Account({ balance: n }),
  'such a field with the name `value`': (n) => new Account({ value: n }),
  'a value of Temporal with a field': (n) => Object.assign(instant(n), { value: 'due' }),
  'a key of a Map': (n) => new Map([[instant(n), 0]]),
  'a member of a Set': (n) => new Set([instant(n)]),
  'the cause of an error': (n) => new Error('failed', { cause: instant(n) }),
  'an object without a prototype': (n) => ({ __proto__: null, at: instant(n) }),
  'an ordinary value beside a hidden one': (n) => [instant(0), { [Symbol.for('n')]: new Map([[0, n]]) }],
  'a circular value'(n) {
    const list = [instant(n)];
    list.push({ list });
    return list;
  },
};
const PRIVATE = {
  'a private field': (n) => new Money(n),
  'nested private fields': (n) => [new Money(0), new Money(new Money(instant(n)))],
  'a private field of an anonymous class': (n) => extending(Object, n),
  'a private field of an error': (n) => ({ error: extending(Error, n) }),
  'a private field of the cause of an error': (n) => new Error('failed', { cause: extending(Error, n) }),
  'a private field of an array': (n) => new Map([[0, extending(Array, n)]]),
  'a private field of a Map': (n) => new Set([extending(Map, n)]),
  'a private field of a class with a string tag': (n) => new Tagged(n),
  'a getter of a class': (n) => new Slotted(n),
  'a getter of an object': (n) => Object.defineProperty({}, 'n', { enumerable: true, get: () => n }),
  'a proxy': (n) => new Proxy({ at: instant(n) }, {}),
};

describe('two values have the same text exactly if they have the same content', () => {
  it.each(Object.entries(BUILT_IN))('in results and fields, for %s', (_name, make) => {
    for (const toText of [print, printField]) {
      expect(toText({ value: make(1) })).toBe(toText({ value: make(1) }));
      expect(toText({ value: make(1) })).not.toBe(toText({ value: make(2) }));
    }
    expect(unreadable(make(1))).toBeNull();
  });

  it.each(Object.entries(PRIVATE))('in results, for %s', (_name, make) => {
    expect(print(make(1))).toBe(print(make(1)));
    expect(print(make(1))).not.toBe(print(make(2)));
    expect(unreadable(make(1))).toBeNull();
  });

  it('in any order of keys and members', () => {
    const [a, b] = [instant(1), instant(2)];
    expect(print([{ a, b }, new Set([a, b])])).toBe(print([{ b, a }, new Set([b, a])]));
  });
});

it('a message shows the content of a value of Temporal', () => {
  expect(printBriefly([new Temporal.PlainDate(2020, 1, 2)])).toBe(
    "[ Temporal.PlainDate { value: '2020-01-02' } ]",
  );
});

describe('a part is unreadable', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();

  it.each([
    ['WeakMap', new WeakMap()],
    ['WeakRef', new WeakRef({})],
    ['Generator', (function* () {})()],
    ['Iterator Helper', [1].values().take(1)],
    ['Blob', new Blob(['a'])],
    ['Response', new Response('a')],
    ['URLPattern', new URLPattern()],
    ['Hash', createHash('sha256')],
    ['Temporal.Instant', Promise.resolve(instant(1))],
    [
      'Proxy',
      new (class Box {
        proxy = proxy;
      })(),
    ],
  ])('if it is a %s that cannot be read', (name, value) => {
    expect(unreadable({ value })).toBe(name);
  });

  it('but no part of an ordinary value is', () => {
    class Reset {
      describe() {}
    }
    class Seat {
      row = 1;
      get label() {
        return `${this.row}`;
      }
    }
    const values = [
      new Reset(),
      new Seat(),
      new Date(0),
      /a/,
      Buffer.of(1),
      new ArrayBuffer(1),
      Object(1n),
      () => {},
    ];
    const errors = [new Error('a', { cause: 1 }), new AggregateError([1]), new DOMException('a')];
    expect(
      unreadable([...values, ...errors, new Set([1]).values(), Promise.resolve(1), new EventEmitter()]),
    ).toBeNull();
  });
});

describe('underFaults', () => {
  /** Keeps the latest command as the value that `make` returns. */
  const visits =
    (make, { isLossy = false, answer = (latest) => latest } = {}) =>
    () => {
      let n = 0;
      return {
        latest: make(0),
        apply(command) {
          n = command;
          this.latest = make(n);
        },
        query() {
          return answer(this.latest);
        },
        snapshot: () => [Buffer.from(String(n))],
        async restore(chunks) {
          n = Number(await text(chunks));
          if (!isLossy) this.latest = make(n);
        },
      };
    };
  const run = (stateMachine, more = {}) =>
    briefly({ seed: 1, runs: 0, commands: fc.integer({ min: 1, max: 1e9 }), stateMachine, ...more });

  it.each([
    ['a value of Temporal', instant, 'does not restore `latest`'],
    ['an instance with a private field', (n) => new Money(n), /does not restore the result of query/],
  ])('finds a snapshot that loses %s, and passes one that keeps it', async (_what, make, message) => {
    await expect(run(visits(make, { isLossy: true }))).rejects.toThrow(message);
    await expect(run(visits(make))).resolves.toMatchObject({ seed: 1 });
  });

  it('fails for a result that it cannot read, unless that is a declared gap', async () => {
    const stateMachine = visits((n) => new Blob([String(n)]));
    await expect(run(stateMachine)).rejects.toThrow(
      /the result of query\(\) has an instance of Blob, whose content the test cannot read.*gaps: \['Blob'\]/,
    );
    await expect(run(stateMachine, { gaps: ['Blob'] })).resolves.toMatchObject({ seed: 1 });
  });

  it('passes a field that it cannot read, unless `state` selects it', async () => {
    const stateMachine = visits(() => new WeakMap(), { answer: () => null });
    await expect(run(stateMachine)).resolves.toMatchObject({ seed: 1 });
    await expect(run(stateMachine, { state: ({ latest }) => latest })).rejects.toThrow(
      'the result of `state` has an instance of WeakMap',
    );
  });
});

it('simulate fails for a result of apply that it cannot read', async () => {
  const stateMachine = () => ({ apply: () => new WeakSet(), query: () => null });
  const script = async (cluster) => void (await (await cluster.leader()).propose(1));
  await expect(simulate({ stateMachine, seed: 1, runs: 1 }, script)).rejects.toThrow(
    'the result of apply() has an instance of WeakSet',
  );
});
