import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/**
 * Sends `request` to a forked process and resolves with its next message. Rejects if the process exits first.
 */
export async function callChild<ParentRequest extends { readonly kind: string }, Reply>(
  child: ChildProcess,
  request: ParentRequest,
): Promise<Reply> {
  const controller = new AbortController();
  const answered = once(child, 'message', { signal: controller.signal }) as Promise<[Reply]>;
  const exited = once(child, 'exit', { signal: controller.signal }).then(([code, signal]) => {
    throw new Error(
      `a child process exited with ${String(signal ?? `code ${code}`)} while handling the ${request.kind} request`,
    );
  });
  child.send(request);
  try {
    const [answer] = await Promise.race([answered, exited]);
    return answer;
  } finally {
    controller.abort();
    await Promise.allSettled([answered, exited]);
  }
}

/** The variable through which `--heap` reaches the forked processes. */
export const HEAP_VARIABLE = 'KONTIKI_BENCH_HEAP_OBJECTS';
/** Stands for an application's data. V8 starts major collections far more often in a nearly empty heap. */
const applicationHeap: object[] = [];

/** Runs in a forked process. Replies to each request from the parent, until a `close` request arrives. */
export function serveParent<ParentRequest extends { readonly kind: string }>(
  answer: (request: ParentRequest) => Promise<object>,
): void {
  for (let id = Number(process.env[HEAP_VARIABLE] ?? 0); id > 0; id -= 1)
    applicationHeap.push({ id, balance: 0 });
  // Exit if the parent goes away, for whatever reason.
  process.once('disconnect', () => process.exit());
  process.on('message', (request: ParentRequest) => {
    answer(request).then(
      (reply) => {
        process.send?.(reply);
        // Let the process exit naturally, so that a profiler can write its output.
        if (request.kind === 'close') process.removeAllListeners('disconnect').disconnect?.();
      },
      (error: unknown) => {
        console.error(error);
        process.exit(1);
      },
    );
  });
}

/** Kills a child process with SIGKILL, and resolves once it has exited. */
export async function killChild(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}
