// An SDK or a helper can hide the caller's lines, so requests are also told apart by their routes: their paths without the ids.

/** Matches `refund`, `payment_intents`, `sendMessage`, `SendSMS`, `shop.v1.Orders`, `oauth2` and `v2`, but hardly any generated id. */
const WORD = /^(([a-z_.:-]{3,}(v\d\.)?|[A-Z][a-z]{2,})([A-Z][a-z]{2,})*([A-Z]{2,4}|\.json)?|oauth2|v\d+)$/;
const PREFIX = /^(\/api|\/v\d+)*(?=\/|$)/;
/** An id can be a word too. If a level of detail gives a site more routes than this, it shows such ids. */
const ROUTES_MAX = [4, 8];

/** Returns the route of a path at two levels of detail. The second also takes the word after each resource for an id. */
export function routesOf(path: string): string[] {
  const prefix = PREFIX.exec(path)?.[0] ?? '';
  const segments = path.slice(prefix.length).split('/').filter(Boolean);
  const route = (mayBeWord: (position: number) => boolean): string =>
    [prefix, ...segments.map((one, at) => (mayBeWord(at) && WORD.test(one) ? one : '*'))].join('/');
  return [route(() => true), route((at) => at % 2 === 0)];
}

/** Groups the calls of a site by the finest routes of which there are few. The key is undefined if the site is not divided. */
export function groupByRoute<Call extends { readonly routes?: readonly string[] }>(
  calls: readonly Call[],
): Map<string | undefined, readonly Call[]> {
  const groups = ROUTES_MAX.map((_, level) => Map.groupBy(calls, ({ routes }) => routes?.[level])).find(
    ({ size }, level) => size <= Number(ROUTES_MAX[level]),
  );
  return groups !== undefined && groups.size > 1 ? groups : new Map([[undefined, calls]]);
}
