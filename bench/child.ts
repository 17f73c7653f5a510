import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/**
 * Sends `request` to a forked process and resolves with its next message. Rejects if the process exits first.
 */
export async function asks<Ask extends { readonly kind: string }, Answer>(
  child: ChildProcess,
  ask: Ask,
): Promise<Answer> {
  const gone = new AbortController();
  const answered = once(child, 'message', { signal: gone.signal }) as Promise<[Answer]>;
  const exited = once(child, 'exit', { signal: gone.signal }).then(([code]) => {
    throw new Error(
      `a child process exited with code ${String(code)} while handling the ${ask.kind} request`,
    );
  });
  child.send(ask);
  try {
    const [answer] = await Promise.race([answered, exited]);
    return answer;
  } finally {
    gone.abort();
    await Promise.allSettled([answered, exited]);
  }
}

/** Runs in a forked process. Replies to each request from the parent, until a `close` request arrives. */
export function answersParent<Ask extends { readonly kind: string }>(
  answer: (ask: Ask) => Promise<object>,
): void {
  // Exit if the parent goes away, for whatever reason.
  process.once('disconnect', () => process.exit());
  process.on('message', (ask: Ask) => {
    answer(ask).then(
      (told) => {
        process.send?.(told);
        // Let the process exit naturally, so that a profiler can write its output.
        if (ask.kind === 'close') process.removeAllListeners('disconnect').disconnect();
      },
      (error: unknown) => {
        console.error(error);
        process.exit(1);
      },
    );
  });
}
