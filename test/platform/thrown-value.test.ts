import { describe, expect, it } from 'vitest';
import { asError, codeOf, isInstance, messageOf } from '../../src/platform/thrown-value.ts';
import { thrownValues } from './thrown-values.ts';

describe('a thrown value', () => {
  it.each(thrownValues)('is described in short, well-formed text: %s', (_name, create, expected) => {
    const text = messageOf(create());
    expect(text).toMatch(expected);
    expect([text.length <= 4096, text.isWellFormed()]).toEqual([true, true]);
  });

  it.each(thrownValues)('can be classified and wrapped: %s', (_name, create) => {
    const thrown = create();
    expect([isInstance(thrown, RangeError), codeOf(thrown)]).toEqual([false, null]);
    const error = asError(thrown);
    expect(error instanceof Error && (error === thrown || error.cause === thrown)).toBe(true);
  });

  it('is described even if it is an AggregateError that contains itself', () => {
    const error = new AggregateError([]);
    error.errors.push(error);
    expect(messageOf(error)).toMatch(/AggregateError/);
  });
});

describe('messageOf', () => {
  it.each([
    ['the message of an error', new Error('it is gone'), 'it is gone'],
    [
      'the distinct inner messages of an AggregateError',
      new AggregateError([
        new Error('refused ::1'),
        new Error('refused 127.0.0.1'),
        new Error('refused ::1'),
      ]),
      'refused ::1; refused 127.0.0.1',
    ],
    [
      'the code of an error without a message',
      Object.assign(new Error(), { code: 'ECONNRESET' }),
      'ECONNRESET',
    ],
    ['the name of an error without a message or code', new TypeError(), 'TypeError'],
  ])('returns a readable reason: %s', (_description, error, reason) => {
    expect(messageOf(error)).toBe(reason);
  });
});
