import type { FetchArguments } from '../../sandbox/application/fetch.ts';
import type { FetchHandler } from '../application.ts';
import { isBug } from '../errors.ts';

/**
 * Builds the request at once, as `fetch` does, and returns the function that passes it to the option `fetch`.
 *
 * @throws TypeError if the arguments are not those of a valid request.
 */
export function prepareRequest(
  [input, init]: FetchArguments,
  handler: FetchHandler<unknown>,
  world: unknown,
): () => Promise<Response> {
  // The provider does not notice that the caller has given up.
  const request = new Request(input, { ...init, signal: null });
  return async () => {
    try {
      const response = await handler(request, world);
      if (typeof response?.status !== 'number')
        throw new TypeError(`the option \`fetch\` returned no Response for ${request.method} ${request.url}`);
      if (response.type === 'error') throw new Error('the handler returned Response.error()');
      return Object.defineProperty(response, 'url', { value: request.url, configurable: true });
    } catch (error) {
      throw isBug(error) ? error : new TypeError('fetch failed', { cause: error });
    }
  };
}
