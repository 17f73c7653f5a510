// The errors of requests to the outside. Those of `fetch` have the names, messages and codes that Node.js gives them.

import type { Clock } from '../../../../src/platform/clock.ts';
import { onAbort } from '../../../../src/platform/on-abort.ts';
import { sleep } from '../../../../src/platform/timer.ts';

/** The errors of the operating system, with the end of the sentence that describes each. */
const OF_SYSTEM = {
  ETIMEDOUT: 'timed out',
  ECONNREFUSED: 'was refused',
  ECONNRESET: 'lost its connection',
};

/** The names and messages of the errors of undici, which implements `fetch`. */
const OF_UNDICI = {
  UND_ERR_SOCKET: ['SocketError', 'other side closed'],
  UND_ERR_CONNECT_TIMEOUT: ['ConnectTimeoutError', 'Connect Timeout Error'],
  UND_ERR_HEADERS_TIMEOUT: ['HeadersTimeoutError', 'Headers Timeout Error'],
  UND_ERR_BODY_TIMEOUT: ['BodyTimeoutError', 'Body Timeout Error'],
} as const;

export type NetworkCode = keyof typeof OF_SYSTEM | keyof typeof OF_UNDICI;

export function isNetworkCode(code: unknown): code is NetworkCode {
  return typeof code === 'string' && (Object.hasOwn(OF_SYSTEM, code) || Object.hasOwn(OF_UNDICI, code));
}

/** Whether a request that failed with this code may have taken effect. */
export function mayHaveArrived(code: unknown): boolean {
  return isNetworkCode(code) && code !== 'ECONNREFUSED' && code !== 'UND_ERR_CONNECT_TIMEOUT';
}

export function networkError(code: NetworkCode, destination: string | undefined): Error {
  if (Object.hasOwn(OF_SYSTEM, code))
    return Object.assign(
      new Error(`the request '${destination}' ${OF_SYSTEM[code as keyof typeof OF_SYSTEM]}`),
      { code },
    );
  const [name, message] = OF_UNDICI[code as keyof typeof OF_UNDICI];
  return Object.assign(new Error(message), { name, code });
}

interface BrokenBody {
  readonly clock: Clock;
  readonly afterMs: number;
  readonly signal: AbortSignal | undefined;
  readonly onAborted: (reason: unknown) => never;
}

/** Returns a response with the same status and headers, whose body fails `afterMs` after it is first read. */
export function withBrokenBody(
  response: Response,
  cause: Error,
  { clock, afterMs, signal, onAborted }: BrokenBody,
): Response {
  const pull = async (): Promise<never> => {
    await new Promise<void>((resolve, reject) => {
      const stopListening = onAbort(signal, reject);
      void sleep(clock, afterMs).then(resolve).then(stopListening);
    }).catch(onAborted);
    throw new TypeError('terminated', { cause });
  };
  const broken = new Response(new ReadableStream({ pull }, { highWaterMark: 0 }), response);
  return Object.defineProperty(broken, 'url', { value: response.url, configurable: true });
}
