import assert from 'node:assert/strict';
import { expect, it } from 'vitest';
import { groupByRoute, routesOf } from '../../../lab/user-tests/programs/tracing/routes.ts';
import { whyNoVerdict } from '../../../lab/user-tests/programs/verdicts.ts';

const rows = new Map([['a', { isSent: true }]]);
const expected = rows;
const db = { assertions: rows };

it.each<[string, () => unknown, boolean]>([
  ['a comparison', () => rows.size > 0, true],
  ['an assertion of Node', () => assert(rows.size), true],
  ['a method of assert', () => assert.equal(rows.size, 1), true],
  ['an assertion of Vitest', () => expect([1]).toHaveLength(1), true],
  ['an awaited assertion', async () => await assert.doesNotReject(async () => {}), true],
  [
    'nothing from a function with braces',
    () => {
      assert(rows.size);
    },
    true,
  ],
  ['a missing row', () => rows.get('b'), false],
  ['a missing row of a variable named like an assertion', () => expected.get('b'), false],
  ['a missing row after a default with brackets', async (key = String('b')) => rows.get(key)?.isSent, false],
  ['a missing row of a table named like an assertion', () => db.assertions.get('b'), false],
  [
    'a missing row that a function with braces returns',
    () => {
      const row = rows.get('b'); // It isn't there :(
      return row?.isSent;
    },
    false,
  ],
  [
    'an assertion that a function with braces returns',
    () => {
      return assert(rows.size);
    },
    true,
  ],
  [
    'an assertion after other uses of `return`',
    () => {
      if (rows.size === 0) return false;
      const isSent = (row: { isSent: boolean }) => {
        return row.isSent;
      };
      assert(rows.values().every(isSent), 'it must; return true');
    },
    true,
  ],
  ['a row', () => rows.get('a'), false],
  ['a count', () => rows.size - 1, false],
])('%s is a verdict or not', async (_, check, isVerdict) => {
  expect(whyNoVerdict(check, await check()) === null).toBe(isVerdict);
});

it.each([
  [
    ['/v1/payments/17/capture', '/v1/payments/pi_3Nx/refund'],
    ['/v1/payments/*/capture', '/v1/payments/*/refund'],
  ],
  [
    ['/mail/send', '/mail/cancel'],
    ['/mail/send', '/mail/cancel'],
  ],
  [
    [
      '/twirp/shop.v1.Orders/CreateOrder',
      '/twirp/shop.v1.Orders/SendSMS',
      '/oauth2/token',
      '/files/AbCdEfGh',
    ],
    ['/twirp/shop.v1.Orders/CreateOrder', '/twirp/shop.v1.Orders/SendSMS', '/oauth2/token', '/files/*'],
  ],
  [['/orders/1', '/orders/2'], [undefined]],
  [
    [...['ada', 'bob', 'eve', 'joe', 'sue'].map((name) => `/users/${name}`), '/users/ada/close'],
    ['/users/*', '/users/*/close'],
  ],
])('the paths %j have the routes %j', (paths, routes) => {
  expect([...groupByRoute(paths.map((path) => ({ routes: routesOf(path) }))).keys()]).toEqual(routes);
});
