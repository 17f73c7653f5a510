import { useEffect, useState } from 'preact/hooks';
import {
  type Advised,
  type Errands,
  type Message,
  type Progress,
  REFRESH_MS,
  type Reads,
} from '../protocol.ts';
import { currentAddress } from './address.ts';

type Calls = Reads & Errands;
type RequestOf<Name extends keyof Calls> = Parameters<Calls[Name]>[0];

/** What is known of a call. After a failure, `result` is that of the last success. */
export interface Known<Result> {
  readonly result?: Result | undefined;
  /** The `performance.now()` at which the members were asked for `result`. */
  readonly askedAt?: number | undefined;
  readonly failure?: Advised | undefined;
  readonly progress?: Progress | undefined;
}

const GONE: Advised = {
  message: 'The console does not answer.',
  advice: 'Check your tunnel, or run `kontiki console` again and open its new address.',
};

/** An action sends `change` here, so that every list is read again at once. */
const actions = new EventTarget();

export async function call<Name extends keyof Calls>(
  name: Name,
  request: RequestOf<Name>,
  signal: AbortSignal,
  onProgress?: (progress: Progress) => void,
): Promise<Known<ReturnType<Calls[Name]>>> {
  try {
    const body = JSON.stringify({ group: currentAddress().parameters.group, ...request });
    for await (const line of linesOf(await fetch(`api/${name}`, { method: 'POST', body, signal }))) {
      const message: Message<ReturnType<Calls[Name]>> = JSON.parse(line);
      if ('progress' in message) onProgress?.(message.progress);
      else if ('failure' in message) return message;
      else return { result: message.result, askedAt: performance.now() - message.ageMs };
    }
  } catch {
    // The console has stopped, or another program has its port.
  } finally {
    if (name === 'act') actions.dispatchEvent(new Event('change'));
  }
  return { failure: GONE };
}

async function* linesOf({ body }: Response): AsyncGenerator<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    const lines = (rest + read.value).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}

/**
 * Repeats a read for as long as the component shows it. The page polls, because a browser opens only six connections to a host, which six
 * streams would use up. A hidden page reads only the snapshot, which keeps its charts and title current.
 */
export function useRead<Name extends keyof Reads>(
  name: Name,
  request: RequestOf<Name> | null,
): Known<ReturnType<Calls[Name]>> {
  return useKnown(name, request, async (update, signal) => {
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      let waitMs = REFRESH_MS;
      if (isFirst || name === 'snapshot' || !document.hidden) {
        const known = await call(name, request as RequestOf<Name>, signal);
        update({ failure: undefined, ...known });
        if (known.askedAt !== undefined) waitMs = known.askedAt + REFRESH_MS - performance.now();
      }
      await nextTurn(Math.max(0, waitMs) + 20);
    }
  });
}

/** Runs a call once, and abandons it when the component or its request goes away. */
export function useErrand<Name extends keyof Errands>(
  name: Name,
  request: RequestOf<Name> | null,
  round = 0,
): Known<ReturnType<Calls[Name]>> {
  return useKnown(`${name} ${round}`, request, async (update, signal) => {
    const known = await call(name, request as RequestOf<Name>, signal, (progress) => update({ progress }));
    update({ progress: undefined, ...known });
  });
}

/** Returns the number of actions that have ended since the component appeared. */
export function useActionCount(): number {
  const [count, setCount] = useState(0);
  useEffect(() => {
    const add = (): void => setCount((before) => before + 1);
    actions.addEventListener('change', add);
    return () => actions.removeEventListener('change', add);
  }, []);
  return count;
}

function useKnown<Result>(
  name: string,
  request: object | null,
  run: (update: (known: Known<Result>) => void, signal: AbortSignal) => Promise<void>,
): Known<Result> {
  const key = JSON.stringify([name, request]);
  const [state, setState] = useState<Known<Result> & { key?: string }>({});
  useEffect(() => {
    const ended = new AbortController();
    const update = (known: Known<Result>): void => {
      if (!ended.signal.aborted) setState((before) => ({ ...(before.key === key && before), ...known, key }));
    };
    setState({});
    if (request !== null) void run(update, ended.signal);
    return () => ended.abort();
  }, [key]);
  return state.key === key ? state : {};
}

function nextTurn(waitMs: number): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      actions.removeEventListener('change', end);
      document.removeEventListener('visibilitychange', end);
      resolve();
    };
    const timer = setTimeout(end, waitMs);
    actions.addEventListener('change', end);
    document.addEventListener('visibilitychange', end);
  });
}
