const REDIRECTS_MAX = 20;
const STATUSES = [301, 302, 303, 307, 308];
const OF_BODY = /^content-(encoding|language|length|location|type)$/;
const OF_ORIGIN = /^(authorization|proxy-authorization|cookie)$/;

/**
 * Returns the request with which `fetch` follows a response, or null if the caller gets that. Followers often redirect to their leader.
 *
 * @param redirects - The number of redirects that have led to `request`.
 * @throws TypeError where the real `fetch` fails.
 */
export function redirectOf(
  request: Request,
  { status, headers: answered }: Response,
  redirects: number,
): { url: URL; method: string; headers: [string, string][] } | null {
  if (!STATUSES.includes(status) || request.redirect === 'manual') return null;
  if (request.redirect === 'error') throw failure('unexpected redirect');
  const location = answered.get('location');
  if (location === null) return null;
  const url = URL.parse(location, request.url);
  if (url === null || !/^https?:$/.test(url.protocol)) throw failure('URL scheme must be a HTTP(S) scheme');
  if (redirects === REDIRECTS_MAX) throw failure('redirect count exceeded');
  const becomesGet = status === 303 ? request.method !== 'HEAD' : status < 303 && request.method === 'POST';
  const isElsewhere = url.origin !== new URL(request.url).origin;
  const headers = [...request.headers].filter(
    ([name]) => !(becomesGet && OF_BODY.test(name)) && !(isElsewhere && OF_ORIGIN.test(name)),
  );
  return { url, method: becomesGet ? 'GET' : request.method, headers };
}

const failure = (message: string): TypeError => new TypeError('fetch failed', { cause: new Error(message) });
