import { expect, it } from 'vitest';
import { metricCatalogue } from '../../src/index.ts';
import { type Family, histogramsOf, parsePrometheus } from '../adapters/prometheus-text.ts';
import { clusterPerTest } from './cluster-per-test.ts';
import { eventually, KvCluster } from './kv-cluster.ts';

const WRITES = 200;
/** The counts assume one leader throughout, although other tests can keep it from the processor for half a second. */
const STEADY_LEADER = ['--election-timeout', '3000'];

const startCluster = clusterPerTest();

/** One replica's `/metrics` response, validated against the Prometheus format and the metric catalogue. */
class Scrape {
  readonly #families: ReadonlyMap<string, Family>;

  private constructor(families: ReadonlyMap<string, Family>) {
    this.#families = families;
  }

  static async of(running: KvCluster, id: string): Promise<Scrape> {
    const http = running.members.find((member) => member.id === id)?.http;
    const response = await fetch(`http://${http}/metrics`, { signal: AbortSignal.timeout(10_000) });
    expect(response.status).toBe(200);
    expect(response.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
    const families = parsePrometheus(await response.text());
    expect([...families.keys()].sort()).toEqual(Object.keys(metricCatalogue).sort());
    for (const { name, type, help, samples } of families.values()) {
      const { kind, help: expected } = metricCatalogue[name as keyof typeof metricCatalogue];
      expect([name, type, help]).toEqual([name, kind, expected]);
      for (const { labels, value } of samples) {
        expect(labels, name).toMatchObject({ replica: id, group: 'default' });
        expect(value, name).toBeGreaterThanOrEqual(0);
      }
    }
    return new Scrape(families);
  }

  /** Returns the value of a metric that has exactly one sample. */
  value(name: string): number {
    const samples = this.#family(name).samples;
    expect(samples, name).toHaveLength(1);
    return samples[0]?.value ?? Number.NaN;
  }

  ofPeer(name: string, peer: string): number | undefined {
    return this.#family(name).samples.find(({ labels }) => labels.peer === peer)?.value;
  }

  sumOf(name: string): number {
    return this.#family(name).samples.reduce((sum, { value }) => sum + value, 0);
  }

  /** Returns a histogram's count and sum. `histogramsOf` checks that its buckets are consistent with them. */
  histogram(name: string): { readonly count: number; readonly sum: number } {
    const [histogram, ...others] = histogramsOf(this.#family(name));
    if (histogram === undefined || others.length > 0)
      throw new Error(`expected exactly one histogram named ${name}`);
    return histogram;
  }

  get counters(): Map<string, number> {
    const found = new Map<string, number>();
    for (const { name, type, samples } of this.#families.values()) {
      if (type === 'counter')
        for (const { labels, value } of samples) found.set(`${name} ${labels.reason ?? ''}`, value);
      if (type === 'histogram') found.set(name, this.histogram(name).count);
    }
    return found;
  }

  #family(name: string): Family {
    const family = this.#families.get(name);
    if (family === undefined) throw new Error(`the metric ${name} is missing`);
    return family;
  }
}

/**
 * Scrapes a replica once its entire log is durable and applied. Its disk may be slower than those of the
 * quorum.
 */
function scrapeWhenSettled(running: KvCluster, id: string): Promise<Scrape> {
  return eventually('everything is durable and applied', 20_000, async () => {
    const scrape = await Scrape.of(running, id);
    const last = scrape.value('raft_last_index');
    const isSettled =
      scrape.value('raft_durable_index') === last && scrape.value('raft_applied_index') === last;
    // Latencies can be recorded one event-loop turn late, so also wait until every proposal has been counted.
    return isSettled &&
      scrape.histogram('raft_append_latency_seconds').count === scrape.value('raft_proposals_total')
      ? scrape
      : null;
  });
}

async function put(running: KvCluster, id: string, key: string): Promise<number> {
  const http = running.members.find((member) => member.id === id)?.http;
  const options = {
    method: 'PUT',
    body: key,
    redirect: 'manual',
    signal: AbortSignal.timeout(20_000),
  } as const;
  return (await fetch(`http://${http}/keys/${key}`, options)).status;
}

it('GET /metrics reflects the activity of real processes, under load and while one replica is down', {
  timeout: 120_000,
}, async () => {
  const running = await startCluster((directory) => KvCluster.start(directory, 'files', STEADY_LEADER));
  const leader = await running.leader();
  const [follower, victim] = running.members.map(({ id }) => id).filter((id) => id !== leader);
  if (follower === undefined || victim === undefined) throw new Error('no followers');
  // Wait for the membership change that publishes the HTTP addresses. After it, only this test writes.
  await eventually('the addresses are published', 20_000, async () => {
    const status = await running.status(leader);
    const published = status?.configuration.voters.every(({ metadata }) => metadata?.http !== undefined);
    return published && status?.change === null ? true : null;
  });
  await put(running, leader, 'first');
  const before = await scrapeWhenSettled(running, leader);
  const followerBefore = await Scrape.of(running, follower);

  for (let written = 0; written < WRITES; written += 20) {
    const puts = Array.from({ length: 20 }, (_, i) => put(running, leader, `k${written + i}`));
    expect(new Set(await Promise.all(puts))).toEqual(new Set([200]));
  }
  expect(await put(running, follower, 'elsewhere')).toBe(307);
  const http = running.members.find(({ id }) => id === leader)?.http;
  expect(await (await fetch(`http://${http}/keys/k0`)).text()).toBe('k0');

  const after = await scrapeWhenSettled(running, leader);
  const increase = (name: string): number => after.value(name) - before.value(name);
  const observed = (name: string): number => after.histogram(name).count - before.histogram(name).count;
  expect([
    after.value('raft_is_leader'),
    after.value('raft_running'),
    after.value('raft_leader_known'),
  ]).toEqual([1, 1, 1]);
  expect(after.value('raft_term')).toBeGreaterThan(0);
  expect(after.value('raft_leader_changes')).toBeGreaterThan(0);
  for (const name of ['raft_proposals_total', 'raft_proposals_succeeded_total'])
    expect(increase(name), name).toBe(WRITES);
  for (const name of ['raft_reads_total', 'raft_reads_succeeded_total']) expect(increase(name), name).toBe(1);
  for (const name of ['raft_commit_index', 'raft_applied_index', 'raft_last_index']) {
    expect(increase(name), name).toBeGreaterThanOrEqual(WRITES);
  }
  for (const name of [
    'raft_proposal_latency_seconds',
    'raft_append_latency_seconds',
    'raft_commit_latency_seconds',
    'raft_state_machine_apply_seconds',
  ]) {
    expect(observed(name), name).toBe(WRITES);
  }
  expect(observed('raft_apply_latency_seconds')).toBe(increase('raft_applied_index'));
  expect(observed('raft_read_latency_seconds')).toBe(1);
  expect(observed('storage_write_latency_seconds')).toBe(increase('storage_writes_total'));
  expect(observed('storage_sync_latency_seconds')).toBe(increase('storage_syncs_total'));
  // Twenty concurrent writes share syncs.
  expect(increase('storage_syncs_total')).toBeGreaterThan(0);
  expect(increase('storage_syncs_total')).toBeLessThan(WRITES);
  // A commit includes a sync on a majority, so its latency is positive. A proposal takes longer than its
  // commit.
  const meanOf = (name: string): number => {
    const [one, other] = [before.histogram(name), after.histogram(name)];
    return (other.sum - one.sum) / (other.count - one.count);
  };
  expect(meanOf('raft_commit_latency_seconds')).toBeGreaterThan(0);
  expect(meanOf('raft_proposal_latency_seconds')).toBeGreaterThan(meanOf('raft_commit_latency_seconds'));
  expect(meanOf('storage_write_latency_seconds')).toBeGreaterThanOrEqual(
    meanOf('storage_sync_latency_seconds'),
  );
  expect(after.value('raft_quorum_confirmed_age_seconds')).toBeLessThan(1);
  for (const name of [
    'raft_proposals_pending',
    'raft_requests_pending',
    'raft_apply_backlog',
    'raft_uncommitted_bytes',
  ]) {
    expect(after.value(name), name).toBe(0);
  }

  // No counter ever decreases.
  for (const [name, value] of before.counters)
    expect(after.counters.get(name), name).toBeGreaterThanOrEqual(value);

  // The follower applied the same entries, and counted the one proposal that it refused.
  const applied = after.value('raft_applied_index');
  await eventually('the follower has applied all writes', 20_000, async () =>
    (await Scrape.of(running, follower)).value('raft_applied_index') >= applied ? true : null,
  );
  const followerAfter = await Scrape.of(running, follower);
  expect(followerAfter.value('raft_is_leader')).toBe(0);
  expect(followerAfter.histogram('raft_apply_latency_seconds').count).toBeGreaterThanOrEqual(
    followerBefore.histogram('raft_apply_latency_seconds').count + WRITES,
  );
  expect(followerAfter.histogram('raft_commit_latency_seconds').count).toBe(0);
  expect(
    followerAfter.sumOf('raft_proposals_failed_total') - followerBefore.sumOf('raft_proposals_failed_total'),
  ).toBe(1);
  expect(followerAfter.sumOf('raft_peer_match_lag')).toBe(0);

  // With one replica down, the leader's metrics show which one, for how long, and how far it lags.
  await running.kill(victim);
  for (let i = 0; i < 10; i += 1) expect(await put(running, leader, `later${i}`)).toBe(200);
  await eventually("the leader's metrics show which replica is down", 20_000, async () => {
    const scrape = await Scrape.of(running, leader);
    const lag = scrape.ofPeer('raft_peer_match_lag', victim) ?? 0;
    const age = scrape.ofPeer('raft_peer_contact_age_seconds', victim) ?? 0;
    return lag >= 10 && age > 0.5 && scrape.ofPeer('raft_peer_match_lag', follower) === 0 ? true : null;
  });
  const afterKill = await Scrape.of(running, leader);
  expect(afterKill.sumOf('transport_messages_dropped_total')).toBeGreaterThan(
    after.sumOf('transport_messages_dropped_total'),
  );
  running.spawn(victim);
  await eventually('the restarted replica has caught up', 20_000, async () => {
    const scrape = await Scrape.of(running, leader);
    return scrape.ofPeer('raft_peer_match_lag', victim) === 0 ? true : null;
  });
});
