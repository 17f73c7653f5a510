import { describe, expect, it } from 'vitest';
import {
  defaultResultCodec,
  eventCodec,
  logCodec,
  msgpackCodec,
  untrustedMsgpackCodec,
} from '../../../src/common/codec/command-codec.ts';
import { checkPacked } from '../../../src/common/codec/packed-check.ts';
import { CommandRefused, ValueRefused } from '../../../src/common/errors.ts';
import { decodeRefusal, encodeRefusal } from '../../../src/common/sessions/kept-refusal.ts';

const codec = untrustedMsgpackCodec<unknown>();

function nested(levels: number, wrap: (value: unknown) => unknown, innermost: unknown = 1): unknown {
  let value = innermost;
  for (let level = 0; level < levels; level += 1) value = wrap(value);
  return value;
}

describe('nesting', () => {
  it.each<[string, (levels: number) => unknown]>([
    ['sets', (levels) => nested(levels, (value) => new Set([value]))],
    ['errors', (levels) => nested(levels, (cause) => new Error('no', { cause }))],
    ['arrays around a regular expression', (levels) => nested(levels - 1, (value) => [value], /a/)],
  ])('the encoder and the validator of received bytes have the same limit for %s', (_what, valueOfDepth) => {
    const bytes = codec.encode(valueOfDepth(1000));
    expect(Buffer.compare(codec.encode(codec.decode(bytes)), bytes)).toBe(0);
    expect(() => codec.encode(valueOfDepth(1001))).toThrow(ValueRefused);
    expect(() => codec.decode(Buffer.concat([Buffer.of(0x91), bytes]))).toThrow('1000 levels');
  });

  it('the validator bounds a chain of prefixes that have no array', () => {
    expect(() => checkPacked(Buffer.alloc(300_000, 'd47300', 'hex'))).toThrow('1000 levels');
  });

  it('the encoder needs no more than 4 stack frames for a level', () => {
    const framesAt = (levels: number): number => {
      const { stackTraceLimit } = Error;
      let frames = 0;
      const probe = {
        get frames() {
          Error.stackTraceLimit = Number.POSITIVE_INFINITY;
          frames = String(new Error().stack).split('\n').length;
          Error.stackTraceLimit = stackTraceLimit;
          return frames;
        },
      };
      codec.encode(nested(levels, (value) => new Set([value]), probe));
      return frames;
    };
    expect(framesAt(2) - framesAt(1)).toBe(4);
  });
});

it('a typed array whose class has the name of another type is refused', () => {
  const Misnamed = Object.defineProperty(class extends Uint8Array {}, 'name', { value: 'Float64Array' });
  expect(() => codec.encode(new Misnamed(3))).toThrow(ValueRefused);
});

describe('regular expressions that only some replicas could compile', () => {
  const classes = (levels: number): RegExp => new RegExp(`${'['.repeat(levels)}${']'.repeat(levels)}`, 'v');

  const pattern = classes(101);

  it('are refused in a command, a query or an answer', () => {
    for (const strict of [logCodec(), msgpackCodec(), codec])
      expect(() => strict.encode(pattern)).toThrow(ValueRefused);
  });

  it('stay accepted in what an old entry may have produced', () => {
    for (const applied of [eventCodec(), defaultResultCodec()])
      expect(applied.decode(applied.encode(pattern))).toEqual(pattern);
    expect(decodeRefusal(encodeRefusal(new CommandRefused('no', pattern))).details).toEqual(pattern);
  });

  it.each([
    classes(100),
    new RegExp(`${'\\['.repeat(200)}${'[a]'.repeat(200)}`, 'v'),
    new RegExp(`${'['.repeat(200)}]`),
    /\p{Script=Garay}\P{scx=Tols}/u,
    /(?<\u0061>x)\\(?i:x)/,
    /(?<año>\u0061)(?<=\u0061)\\(?:x)/,
  ])('do not include similar ones that every replica can compile: number %#', (pattern) => {
    expect(codec.decode(codec.encode(pattern))).toEqual(pattern);
  });
});
