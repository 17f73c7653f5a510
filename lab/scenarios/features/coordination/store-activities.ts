import { Compacted } from '../../../../src/common/subscriptions/cursor-errors.ts';
import {
  CoordinationRefused,
  type Mirror,
  type Watch,
  type WatchOptions,
} from '../../../../src/coordination/index.ts';
import type { Participant } from './participant.ts';
import { COUNTER, describeEntry, ELECTION } from './records.ts';

const KEYS = ['a/1', 'a/2', 'b/1'];
const PREFIXES = ['', 'a/', 'b/'];

/** Writes, watches and observes the election until the participant leaves. */
export async function useStore(participant: Participant): Promise<void> {
  const watchers = new Watchers(participant);
  const { coordinator, spec } = participant;
  const { entryWorkMax } = spec;
  if (entryWorkMax !== undefined) void participant.attempt(() => coordinator.configure({ entryWorkMax }));
  const writeOnce = (): Promise<void> => write(participant);
  await Promise.all([
    participant.repeat(700, () => participant.bursts?.store.make(writeOnce) ?? writeOnce()),
    participant.repeat(100, () => watchers.watch()),
    participant.repeat(1000, () => watchers.watch()),
    participant.repeat(1000, () => watchers.observe()),
    participant.repeat(300, () => watchers.mirror()),
    participant.repeat(1000, () => coordinator.kv.update(COUNTER, (count) => String(Number(count ?? 0) + 1))),
  ]);
}

async function write(participant: Participant): Promise<void> {
  const { kv, leases } = participant.coordinator;
  const key = participant.pick(KEYS);
  const value = `${participant.newId()} `.padEnd(participant.spec.valueBytes, '.');
  const { revision } = await participant.pick([
    () => kv.put(key, value),
    () => putTogether(participant),
    () => kv.delete(key),
    () => kv.delete({ prefix: 'a/' }),
    () => transact(participant, value),
    // This lease is never renewed, so its expiry deletes the key.
    async () => kv.put(key, value, { lease: await leases.grant({ keepAlive: false }) }),
  ])();
  participant.revision = Math.max(participant.revision, revision);
}

/** Makes a transaction that reads its own writes. Often it follows one that is refused halfway, and must leave nothing. */
async function transact(participant: Participant, value: string): Promise<{ readonly revision: number }> {
  const { kv, leases } = participant.coordinator;
  if (participant.chance(600)) {
    const lease = await leases.grant({ keepAlive: false });
    await lease.revoke();
    await participant.attempt(() =>
      kv.transaction({
        success: [
          { put: 'undone', value },
          { put: 'a/2', value, lease: lease.id },
        ],
      }),
    );
  }
  const reads = ['a/1', 'b/1', 'undone'].map((get) => ({ get }));
  const answer = await kv.transaction({ success: [{ put: 'a/1', value }, { delete: 'b/1' }, ...reads] });
  const seen = answer.results.slice(2).flatMap(({ entries }) => entries);
  if (seen.length !== 1 || seen[0]?.value !== value)
    participant.complain(
      `a transaction read ${seen.map(({ key }) => key)}, and not just the value that it had put`,
    );
  return answer;
}

/** Makes several puts in one go, which the coordinator sends as a batch. The store refuses the empty key. */
async function putTogether(participant: Participant): Promise<{ readonly revision: number }> {
  const { coordinator, record, name: by } = participant;
  const puts = Array.from({ length: participant.integer(3, 6) }, () =>
    participant.attempt(async () => {
      const [key, value] = [participant.pick([...KEYS, '']), participant.newId()];
      const { revision } = await coordinator.kv.put(key, value);
      record({ kind: 'put-answered', by, key, entry: describeEntry(value, revision, null), revision });
      return revision;
    }),
  );
  return { revision: Math.max(...(await Promise.all(puts)).map((revision) => revision ?? 0)) };
}

/** The watches and observers of one participant. */
class Watchers {
  readonly #participant: Participant;
  #open = 0;

  constructor(participant: Participant) {
    this.#participant = participant;
  }

  /** Follows a prefix for a while. Before it closes the watch, it waits for a write of its own to arrive. */
  async watch(): Promise<void> {
    const participant = this.#participant;
    const { coordinator, thread, record } = participant;
    const by = participant.newId();
    const prefix = participant.pick(PREFIXES);
    const fromRevision = Math.max(1, participant.revision + participant.pick([-10, -3, 0, 1, 4]));
    const start: WatchOptions = participant.pick([{}, { initial: true }, { fromRevision }, { fromRevision }]);
    const watch = this.#admit(() => coordinator.kv.watch({ prefix, ...start }));
    if (watch === null) return thread.sleep(500);
    const initial = start.initial === true;
    record({ kind: 'watch-opened', by, prefix, fromRevision: start.fromRevision ?? null, initial });
    const progress = { isReady: false, hasEnded: false, revision: 0 };
    void participant.attempt(() => this.#read(watch, by, progress));
    const closeAt = thread.clock.now() + participant.integer(300, 4000);
    while (
      !progress.hasEnded &&
      (!progress.isReady || (!participant.isLeaving && thread.clock.now() < closeAt))
    )
      await thread.sleep(100);
    let awaited = 0;
    while (!progress.hasEnded && !participant.isClosed && awaited < (start.fromRevision ?? 1)) {
      const written = await participant.attempt(() => coordinator.kv.put(`${prefix}z`, by));
      if (written === undefined) await thread.sleep(100);
      else awaited = written.revision;
    }
    while (!progress.hasEnded && progress.revision < awaited) await thread.sleep(50);
    watch.close();
    this.#release(progress);
  }

  /** Reads a mirror for a while. Before it closes the mirror, it waits for a write of its own to arrive. */
  async mirror(): Promise<void> {
    const participant = this.#participant;
    const { coordinator, thread, record } = participant;
    if (this.#open >= participant.spec.watchersMax) return;
    const [by, prefix] = [participant.newId(), participant.pick(PREFIXES)];
    let mirror: Mirror<string> | undefined;
    this.#open += 1;
    try {
      if (participant.chance(600))
        thread.nextLag = { ms: participant.pick([500, 1500, 2500]), isCompacted: participant.chance(500) };
      mirror = await coordinator.kv.mirror(prefix);
      const closeAt = thread.clock.now() + participant.integer(1000, 6000);
      let awaited: number | undefined;
      while (awaited === undefined || mirror.revision < awaited) {
        // Other errors can last, for example while the replica's subscriptions are all taken.
        if (mirror.error !== null && !(mirror.error instanceof Compacted)) return;
        const values = [...mirror].map(([key, value]) => [key, value.split(' ', 1).join()] as const);
        record({
          kind: 'mirror-read',
          by,
          prefix,
          revision: mirror.revision,
          staleMs: mirror.staleMs,
          values,
        });
        await thread.sleep(100);
        if (participant.isLeaving || thread.clock.now() >= closeAt)
          awaited ??= (await participant.attempt(() => coordinator.kv.put(`${prefix}z`, by)))?.revision;
      }
    } finally {
      mirror?.close();
      this.#open -= 1;
    }
  }

  /** Observes the election for a while. */
  async observe(): Promise<void> {
    const participant = this.#participant;
    if (this.#open >= participant.spec.watchersMax) return;
    const by = participant.newId();
    const stop = new AbortController();
    const progress = { hasEnded: false };
    this.#open += 1;
    void participant.attempt(async () => {
      try {
        for await (const leader of participant.coordinator.elections.observe(ELECTION, {
          signal: stop.signal,
        }))
          if (leader !== null) participant.record({ kind: 'leader-observed', by, ...leader });
      } catch (error) {
        if (error !== stop.signal.reason) throw error;
      } finally {
        this.#release(progress);
      }
    });
    while (!progress.hasEnded && !participant.isLeaving) await participant.thread.sleep(200);
    stop.abort();
  }

  async #read(
    watch: Watch<string>,
    by: string,
    progress: { isReady: boolean; hasEnded: boolean; revision: number },
  ): Promise<void> {
    const participant = this.#participant;
    const { record, thread } = participant;
    try {
      await watch.ready();
      progress.isReady = true;
      record({ kind: 'watch-ready', by });
      if (participant.chance(300)) await thread.sleep(participant.integer(0, 2000));
      for await (const { revision, changes: all } of watch.revisions()) {
        const changes = all.map(
          (one) =>
            [
              one.key,
              one.type === 'put' ? describeEntry(one.value, one.modRevision, one.lease) : null,
            ] as const,
        );
        record({ kind: 'watch-delivered', by, revision, changes });
        progress.revision = revision;
        participant.revision = Math.max(participant.revision, revision);
      }
    } catch (error) {
      if (error instanceof Compacted) record({ kind: 'watch-compacted', by });
      throw error;
    } finally {
      this.#release(progress);
    }
  }

  /** Opens a watch, or returns null if `watchersMax` refuses it. */
  #admit(open: () => Watch<string>): Watch<string> | null {
    const { watchersMax } = this.#participant.spec;
    try {
      const watch = open();
      this.#open += 1;
      return watch;
    } catch (error) {
      if (!(error instanceof CoordinationRefused)) throw error;
      if (this.#open < watchersMax)
        this.#participant.complain(
          `a watch was refused with only ${this.#open} of ${watchersMax} watchers open`,
        );
      return null;
    }
  }

  #release(progress: { hasEnded: boolean }): void {
    if (!progress.hasEnded) this.#open -= 1;
    progress.hasEnded = true;
  }
}
