import { expect, it, vi } from 'vitest';
import { hooks } from '../../../src/index.ts';
import { consistencyMessageIn, Ledger, Ledgers } from './ledgers.ts';

const MINUTE_MS = 60_000;
/** Few heartbeats make it cheap to wait for minutes. */
const raft = { heartbeatIntervalMs: 500, electionTimeoutMinMs: 2000, electionTimeoutMaxMs: 3000 };

/** Ledgers whose engine is named in `engines`. One without a name reports none, as a member of 0.13.0 does. */
class Engines extends Ledgers<Ledger> {
  readonly engines = new Map<string, string>();
  /** The times at which the digests of n1 began. */
  readonly digests: number[] = [];
  digestMs = 0;
  onDigest = (_id: string): void => {};

  constructor(engines: readonly (string | undefined)[]) {
    super((id) => {
      const machine = new Ledger();
      const digest = async (): Promise<string> => {
        const total = String(machine.total);
        if (id === 'n1') this.digests.push(this.clock.now());
        this.onDigest(id);
        await this.sleep(this.digestMs);
        return total;
      };
      const environment = this.engines.has(id) ? { environment: () => this.engines.get(id) } : {};
      return Object.assign(machine, { [hooks]: { digest, digestIsConcurrent: true, ...environment } });
    });
    for (const [at, engine] of engines.entries()) if (engine) this.engines.set(`n${at + 1}`, engine);
  }

  /** Runs the script with n1 as the leader. */
  static lead(engines: readonly (string | undefined)[], script: (cluster: Engines) => Promise<void>) {
    const cluster = new Engines(engines);
    return cluster.run({ raft }, async (leader) => {
      if (leader.id !== 'n1') await leader.transferLeadership('n1');
      await cluster.sleep(20_000);
      cluster.digests.length = 0;
      await script(cluster);
    });
  }

  /** Makes a write whose effect differs on n3. */
  async diverge(): Promise<void> {
    await this.write(1);
    this.machines.get('n3').total += 1;
  }

  async writeFor(ms: number): Promise<void> {
    for (const end = this.clock.now() + ms; this.clock.now() < end; await this.sleep(1000))
      await this.write(1);
  }

  get isolated(): string[] {
    return this.nodes.flatMap((node) => (node.status().consistency.isolated ? node.id : []));
  }
}

it.each([
  ['a follower has another one', ['old', 'old', 'new']],
  ['a follower reports none', ['old', 'old', undefined]],
  ['the leader reports none', [undefined, 'old', 'new']],
])('a divergence just after a check is found within 15 s if %s', (_, engines) =>
  Engines.lead(engines, async (cluster) => {
    await cluster.write(1);
    await cluster.until(() => cluster.digests.length > 0);
    await cluster.diverge();
    await cluster.sleep(15_000);
    expect(cluster.isolated).toEqual(['n3']);
  }),
);

it('the verdict names the environments', () =>
  Engines.lead(['old', 'old', 'new'], async (cluster) => {
    await cluster.diverge();
    await cluster.sleep(15_000);
    expect(cluster.leader.status().consistency.reason).toContain('this member has old, but n3 has new');
  }));

it('equal environments cost no digest, until one changes while its member runs', () =>
  Engines.lead(['old', 'old', 'old'], async (cluster) => {
    await cluster.writeFor(MINUTE_MS);
    expect(cluster.digests).toEqual([]);
    cluster.engines.set('n3', 'new');
    await cluster.diverge();
    await cluster.sleep(15_000);
    expect(cluster.isolated).toEqual(['n3']);
  }));

it.each(['runs', 'is down'])(
  'an idle group makes no digest and sends no report while the other member %s',
  (state) =>
    Engines.lead(['old', 'old', 'new'], async (cluster) => {
      if (state === 'is down') await cluster.stop('n3');
      await cluster.write(1);
      await cluster.sleep(MINUTE_MS);
      cluster.sent.length = 0;
      await cluster.sleep(MINUTE_MS);
      expect([cluster.digests.length, cluster.sent.filter(consistencyMessageIn)]).toEqual([1, []]);
    }),
);

it.each([
  [0, 10_000],
  [2000, 40_000],
])('under steady writes, digests of %d ms begin every %d ms', (digestMs, intervalMs) =>
  Engines.lead(['old', 'old', 'new'], async (cluster) => {
    cluster.digestMs = digestMs;
    await cluster.writeFor(2.9 * intervalMs);
    const { digests } = cluster;
    const intervals = digests.slice(1).map((at, position) => at - digests[position]);
    expect(intervals).toEqual(Array(2).fill(expect.closeTo(intervalMs, -2)));
  }),
);

it('a check is repeated after a failed digest, without another write', () =>
  Engines.lead(['old', 'old', 'new'], async (cluster) => {
    cluster.onDigest = (id) => {
      if (id !== 'n3') return;
      cluster.onDigest = () => {};
      throw new Error('the disk is busy');
    };
    await cluster.diverge();
    await cluster.sleep(20_000);
    expect(cluster.isolated).toEqual(['n3']);
  }));

it('a new leader checks the writes that the last one has left unchecked', () =>
  Engines.lead(['old', 'old', 'new'], async (cluster) => {
    await cluster.write(1);
    await cluster.until(() => cluster.digests.length > 0);
    await cluster.diverge();
    await cluster.leader.transferLeadership('n2');
    await cluster.sleep(15_000);
    expect(cluster.isolated).toEqual(['n3']);
  }));

it('a hook that throws leaves its last result in place', () =>
  Engines.lead(['old', 'old', 'old'], async (cluster) => {
    const { engines, leader } = cluster;
    using read = vi.spyOn(engines, 'get').mockThrow(new Error('the engine is closed'));
    await leader.propose(1);
    await cluster.sleep(20_000);
    expect(read).toHaveBeenCalled();
    expect(cluster.digests).toEqual([]);
  }));
