import type { Server } from 'node:http';
import { Removed, Retired } from 'kontiki';
import type { Logger } from 'pino';
import type { KvNode } from './http-addresses.ts';

/** How long in-flight HTTP responses may take to finish after the replica has closed. */
const GRACE_MS = 1_000;
/**
 * How long the cluster must keep refusing this replica before it gives up. A brief refusal is normal after a
 * disk wipe: the cluster first waits until the member's previous incarnation has been unreachable for a
 * moment.
 */
const REFUSED_FOR_MS = 10_000;

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const exitAtOnce = (): void => process.exit(0);

/**
 * Exits on SIGINT or SIGTERM until `handleShutdown` takes over. The first process of a container ignores signals
 * that it does not handle, and opening a replica can take long. It is as safe to interrupt as any other step.
 */
export function exitOnSignalsDuringStartup(): void {
  for (const signal of SIGNALS) process.on(signal, exitAtOnce);
}

/**
 * Shuts the process down on SIGINT or SIGTERM, or when the replica stops by itself.
 *
 * The exit code is 0 after a signal, or if the cluster removed this replica. It is 1 if the replica cannot
 * continue, in which case a supervisor should alert an operator.
 */
export function handleShutdown(node: KvNode, server: Server, logger: Logger): void {
  const close = async (exitCode: number): Promise<void> => {
    process.exitCode = exitCode;
    server.close();
    // Closing the node settles all pending calls, so every waiting HTTP request gets a response.
    await node.close();
    setTimeout(() => server.closeAllConnections(), GRACE_MS).unref();
  };
  node.once('stopped', ({ error, leftBehind }) => {
    // The disk is hanging. Node.js would wait for the stuck I/O on any normal exit, so kill the process.
    if (leftBehind.includes('storage')) process.kill(process.pid, 'SIGKILL');
    if (error === null) return;
    if (error instanceof Removed) {
      logger.warn(
        `kv replica ${node.id} was removed from its cluster and is exiting; its directory may be deleted`,
      );
      void close(0);
    } else if (error instanceof Retired) {
      logger.error(
        `kv replica ${node.id} is permanently refused by the cluster and is exiting: ${error.message}`,
      );
      void close(1);
    } else {
      logger.error({ err: error }, `kv replica ${node.id} failed and is exiting`);
      void close(1);
    }
  });
  onRefused(node, (reason) => {
    logger.error(`kv replica ${node.id} is refused by the cluster and is exiting: ${reason}`);
    void close(1);
  });
  // Handle repeated signals, because Ctrl-C reaches this process from both the terminal and cluster.js.
  for (const signal of SIGNALS) process.on(signal, () => void close(0)).off(signal, exitAtOnce);
}

/**
 * Calls `callback` once this replica's requests to join have been refused for `REFUSED_FOR_MS`, because
 * another running replica has the same id or the address belongs to another cluster.
 */
function onRefused(node: KvNode, callback: (reason: string) => void): void {
  let timer: NodeJS.Timeout | null = null;
  const cancelTimer = (): void => {
    if (timer !== null) clearTimeout(timer);
    timer = null;
  };
  node.on('joining', ({ from, answer }) => {
    if (answer === 'member-is-alive' || answer === 'other-cluster') {
      const reason = `${from} answered ${answer}; check --id, --dir and the addresses`;
      timer ??= setTimeout(() => callback(reason), REFUSED_FOR_MS).unref();
    } else if (answer !== 'ask-leader') cancelTimer();
  });
  node.on('leader-changed', ({ leader }) => {
    if (leader !== null) cancelTimer();
  });
  node.once('stopped', cancelTimer);
}
