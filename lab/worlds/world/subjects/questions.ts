import type { RaftNode } from '../../../../src/node/raft-node.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';

export type AskedNode = Pick<
  RaftNode<never, unknown, never, unknown>,
  'session' | 'status' | 'checkConsistency' | 'transferLeadership'
>;

const PROBE_TIMEOUT_MS = 2000;
export const COMPARISON_TIMEOUT_MS = 30_000;

/** The calls that the lab makes on a subject's replicas. Their results are plain data, which can cross processes. */
export const questions = {
  /**
   * Opening a session commits and applies an entry, but gives the user's state machine no command. A read would not do as a
   * probe, because a cluster whose disks hang still serves reads.
   */
  async commit(node: AskedNode): Promise<void> {
    const session = await node.session({ timeoutMs: PROBE_TIMEOUT_MS });
    session.close().catch(() => {});
  },
  async whyNotReady(node: AskedNode): Promise<string | null> {
    return node.status().notReady;
  },
  async compare(node: AskedNode): Promise<{ readonly verdict: string; readonly reason: string }> {
    const { verdict, reason } = await node.checkConsistency({ timeoutMs: COMPARISON_TIMEOUT_MS });
    return { verdict, reason };
  },
  async handOver(node: AskedNode, to?: NodeId): Promise<void> {
    await node.transferLeadership(to);
  },
};

export type Question = keyof typeof questions;
export type Answer<Name extends Question> = Awaited<ReturnType<(typeof questions)[Name]>>;

export async function askNode<Name extends Question>(
  node: AskedNode | undefined,
  question: Name,
  to?: NodeId,
): Promise<Answer<Name>> {
  if (node === undefined) throw new Error('its replica is not running');
  return (await questions[question](node, to)) as Answer<Name>;
}
