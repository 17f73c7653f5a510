// Delivers the emails that handlers have put into the outbox. A row is deleted only after its email was sent, so a crash
// loses none. A crash between those two steps sends it again, so give its id to your provider as an idempotency key.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Service } from 'kontiki/service';
import { type Email, hotel } from './hotel.ts';

export interface Mailer {
  /** Resolves once the provider has accepted the email. It must give up when the signal is aborted. */
  send(email: Email, signal: AbortSignal): Promise<unknown>;
  onError(error: unknown): void;
}

/** When each email that has failed is tried again. A new worker tries all of them at once. */
type Retries = Map<string, { atMs: number; delayMs: number }>;

const RETRY_MS_MAX = 300_000;
const POLL_MS = 1000;
const SEND_TIMEOUT_MS = 10_000;

/** Runs on every server until `signal` is aborted. The lock makes one of them the worker, and replaces it if it fails. */
export async function deliverOutbox(cluster: Service, mailer: Mailer, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await cluster.locks.request('outbox', { signal }, async (lock) => {
        const ended = AbortSignal.any([signal, lock.signal]);
        const retries: Retries = new Map();
        while (!ended.aborted) {
          await deliverAll(cluster, mailer, retries, ended);
          await sleep(POLL_MS, undefined, { signal: ended });
        }
      });
    } catch (error) {
      if (signal.aborted) return;
      mailer.onError(error);
      await sleep(POLL_MS);
    }
  }
}

/** An email that fails stays for a later pass, and delays the next page by at most its timeout. */
async function deliverAll(
  cluster: Service,
  mailer: Mailer,
  retries: Retries,
  signal: AbortSignal,
): Promise<void> {
  const desk = hotel.bind(cluster.machine());
  const deliver = async (email: Email): Promise<void> => {
    const { atMs = 0, delayMs = POLL_MS } = retries.get(email.id) ?? {};
    if (performance.now() < atMs) return;
    retries.set(email.id, {
      atMs: performance.now() + delayMs,
      delayMs: Math.min(2 * delayMs, RETRY_MS_MAX),
    });
    await mailer.send(email, AbortSignal.timeout(SEND_TIMEOUT_MS));
    await desk.markSent(email.id);
    retries.delete(email.id);
  };
  let cursor: string | null = null;
  do {
    const page: { rows: Email[]; cursor: string | null } = await desk.unsent(cursor, { signal });
    await Promise.all(page.rows.map((email) => deliver(email).catch((error) => mailer.onError(error))));
    cursor = page.cursor;
  } while (cursor !== null);
}
