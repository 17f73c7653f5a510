// A child process that runs one replica for the `overload` benchmark. The parent controls it over IPC.
import { Overloaded, RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { nodeClock } from '../../src/platform/node-clock.ts';
import { serveParent } from '../support/ipc.ts';
import type { OpenRequest } from './open-request.ts';

/** A request from the parent process. */
export type ParentRequest =
  | OpenRequest
  /** Measures the throughput with `callers` callers that each wait for a result before proposing again. */
  | { readonly kind: 'capacity'; readonly callers: number; readonly seconds: number }
  /** Proposes `perSecond` commands per second, without waiting for earlier proposals to finish. */
  | { readonly kind: 'burst'; readonly perSecond: number; readonly seconds: number }
  /** Asks for the peak resident memory since the previous `peak` request. */
  | { readonly kind: 'peak' }
  | { readonly kind: 'close' };

/** A reply to the parent process. */
export type Reply =
  | { readonly kind: 'role'; readonly isLeader: boolean }
  | { readonly kind: 'capacity'; readonly perSecond: number }
  | {
      readonly kind: 'burst';
      readonly offered: number;
      readonly acknowledged: number;
      /** The number of proposals refused with `Overloaded`, keyed by the limit that was reached. */
      readonly refused: Readonly<Record<string, number>>;
      /** The number of proposals that failed with any other error, keyed by error name. */
      readonly otherErrors: Readonly<Record<string, number>>;
    }
  | { readonly kind: 'peak'; readonly rssBytes: number }
  | { readonly kind: 'closed' };

const VALUE = new Uint8Array(1024).fill(120);
const SAMPLE_EVERY_MS = 20;
const OFFER_EVERY_MS = 5;
/** One event-loop turn proposes at most this many milliseconds' worth of the load. */
const AT_ONCE_MS = 20;
const clock = nodeClock();
let node: RaftNode<Uint8Array, number, null, number> | null = null;
let peakBytes = 0;
let closing = false;

sampleMemory();

serveParent(handleRequest);

function sampleMemory(): void {
  peakBytes = Math.max(peakBytes, process.memoryUsage.rss());
  if (!closing) clock.setTimer(SAMPLE_EVERY_MS, sampleMemory);
}

async function handleRequest(request: ParentRequest): Promise<Reply> {
  if (request.kind === 'peak') {
    const rssBytes = peakBytes;
    peakBytes = process.memoryUsage.rss();
    return { kind: 'peak', rssBytes };
  }
  if (request.kind === 'open') {
    let applied = 0;
    const self = request.members.find(({ id }) => id === request.id);
    node = await RaftNode.open<Uint8Array, number, null, number>({
      id: request.id,
      storage: fileStorage({ directory: request.directory }),
      transport: tcpTransport({ listen: self?.address ?? '' }),
      stateMachine: {
        apply: () => {
          applied += 1;
          return applied;
        },
        query: () => applied,
      },
      bootstrap: { members: request.members },
    });
    const leader = await node.waitForLeader({ timeoutMs: 30_000 });
    return { kind: 'role', isLeader: leader.id === request.id };
  }
  if (node === null) throw new Error(`received a ${request.kind} request before open`);
  if (request.kind === 'capacity') return capacity(node, request);
  if (request.kind === 'burst') return burst(node, request);
  closing = true;
  await node.close();
  return { kind: 'closed' };
}

async function capacity(
  leader: RaftNode<Uint8Array, number, null, number>,
  { callers, seconds }: Extract<ParentRequest, { kind: 'capacity' }>,
): Promise<Reply> {
  let count = 0;
  const startedAt = clock.now();
  const call = async (): Promise<void> => {
    while (clock.now() < startedAt + seconds * 1000) {
      await leader.propose(VALUE);
      count += 1;
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  return { kind: 'capacity', perSecond: (count / (clock.now() - startedAt)) * 1000 };
}

async function burst(
  leader: RaftNode<Uint8Array, number, null, number>,
  { perSecond, seconds }: Extract<ParentRequest, { kind: 'burst' }>,
): Promise<Reply> {
  let offered = 0;
  let acknowledged = 0;
  const otherErrors: Record<string, number> = {};
  const refused: Record<string, number> = {};
  const pending = new Set<Promise<void>>();
  const offer = (): void => {
    // Copy the value for each proposal, so that pending commands really occupy memory.
    const outcome = leader.propose(new Uint8Array(VALUE)).then(
      () => {
        acknowledged += 1;
      },
      (error: unknown) => {
        if (error instanceof Overloaded) refused[error.reason] = (refused[error.reason] ?? 0) + 1;
        else {
          const name = error instanceof Error ? error.name : String(error);
          otherErrors[name] = (otherErrors[name] ?? 0) + 1;
        }
      },
    );
    const settled = outcome.finally(() => pending.delete(settled));
    pending.add(settled);
    offered += 1;
  };
  const atOnceMax = Math.ceil((perSecond * AT_ONCE_MS) / 1000);
  let missed = 0;
  const startedAt = clock.now();
  await new Promise<void>((resolve) => {
    const round = (): void => {
      const elapsedMs = clock.now() - startedAt;
      if (elapsedMs >= seconds * 1000) {
        resolve();
        return;
      }
      // Skip the proposals that this thread is too late for. Catching up would hog the event loop and stall
      // the replica too.
      const due = Math.floor((elapsedMs / 1000) * perSecond) - missed - offered;
      const now = Math.min(due, atOnceMax);
      missed += due - now;
      for (let count = 0; count < now; count += 1) offer();
      clock.setTimer(OFFER_EVERY_MS, round);
    };
    round();
  });
  await Promise.all(pending);
  return { kind: 'burst', offered, acknowledged, refused, otherErrors };
}
