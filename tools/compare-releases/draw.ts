import { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import type { CallerGroup, Member, Outage, Workload, Write } from './workload.ts';

const DURATION_MS = 30_000;
export const DEFAULT_TIMEOUT_MS = 10_000;
/** The time after which a web server aborts a request that has set no timeout of its own. */
export const WEB_REQUEST_MS = 3000;
/** The bytes that a workload may propose in one group. Every member keeps them in memory. */
const GROUP_BYTES_MAX = 200_000_000;

/** A commit takes up to 1,024 commands, so even the slowest sustains twice this rate. Higher rates make runs slow. */
const COMMITTED_PER_SECOND = 250;

export const ordinaryWrite: Write = { kind: 'write', priority: 'normal', bytes: 20, weight: 1 };

/** Returns the workload of a seed: one main load, up to two lesser ones, and sometimes outages. */
export function drawWorkload(seed: number): Workload {
  const workload = new WorkloadDraw(seed).workload();
  // These settings have a stream of their own, so that they do not shift the other draws of a seed.
  const random = SimulatedRandom.fromSeed(seed).stream('signals and records');
  return {
    ...workload,
    hasTimers: random.chance(350),
    hasStamps: random.chance(350),
    groups: workload.groups.map((group) => (random.chance(250) ? withSignal(group) : group)),
  };
}

/** Replaces a group's timeout with a signal. An import keeps its timeout, which a signal could only shorten. */
function withSignal(group: CallerGroup): CallerGroup {
  const { timeoutMs } = group;
  if (timeoutMs > DEFAULT_TIMEOUT_MS) return group;
  return { ...group, signalMs: timeoutMs < DEFAULT_TIMEOUT_MS ? timeoutMs : WEB_REQUEST_MS };
}

/**
 * Loads are drawn as shares of the first leader's capacity, because releases differ only where a state machine is nearly
 * saturated.
 */
class WorkloadDraw {
  readonly #seed: number;
  readonly #random: SimulatedRandom;
  readonly #members: readonly Member[];
  readonly #applyMs: number;
  readonly #commitMs: number;
  readonly #forwards: boolean;
  /** The commands that the first leader applies in a second. */
  readonly #capacity: number;

  constructor(seed: number) {
    this.#seed = seed;
    this.#random = SimulatedRandom.fromSeed(seed);
    this.#members = this.#drawMembers();
    this.#commitMs = this.#random.chance(150) ? this.#pick(200, 600, 2000) : 0;
    this.#applyMs = this.#commitMs > 0 ? 0 : this.#pick(10, 20, 20, 50);
    this.#forwards = this.#random.chance(700);
    this.#capacity = this.#commitMs > 0 ? COMMITTED_PER_SECOND : 1000 / this.#applyMs;
  }

  workload(): Workload {
    const isFlaky = this.#random.chance(100);
    const lesser = Array.from({ length: this.#pick(0, 1, 1, 2) }, () => this.#drawLesserLoad());
    return {
      seed: this.#seed,
      members: this.#members,
      applyMs: this.#applyMs,
      commitMs: this.#commitMs,
      paysInCommit: this.#commitMs === 0 && this.#random.chance(120),
      latencyMs: this.#pick(1, 1, 1, 1, 10, 40, 75),
      forwards: this.#forwards,
      groups: isFlaky
        ? [{ ...this.#atRate(0), load: { perSecond: 5 }, toMs: 120_000 }]
        : [...this.#drawMainLoad(), ...lesser],
      outages: isFlaky ? this.#drawRepeatedOutages() : this.#drawSingleOutage(),
    };
  }

  #drawMembers(): Member[] {
    const length = this.#pick(3, 3, 3, 5);
    const speeds = this.#pick(
      'equal',
      'equal',
      'equal',
      'equal',
      'slow leader',
      'slow leader',
      'slow follower',
      'three speeds',
    );
    const factor = this.#pick(1.25, 4, 10);
    const lowPriority = this.#pick(100, 100, 100, 50, 0);
    return Array.from({ length }, (_, at) => {
      const priority = at === 0 ? 100 : lowPriority;
      let slowdown = 1;
      if (speeds === 'slow leader' && at > 0) slowdown = 1 / factor;
      if (speeds === 'three speeds') slowdown = [1, 0.4][at] ?? 0.1;
      if (speeds === 'slow follower' && at === 1) slowdown = factor;
      return { id: `n${at + 1}`, slowdown, priority };
    });
  }

  #drawMainLoad(): CallerGroup[] {
    const timeoutMs = this.#pick(2000, 5000, DEFAULT_TIMEOUT_MS, DEFAULT_TIMEOUT_MS, DEFAULT_TIMEOUT_MS);
    const kind = this.#pick('callers', 'callers', 'burst', 'burst', 'surge', 'steady', 'high priority');
    if (kind === 'burst') return [this.#drawBurst(this.#pick(timeoutMs, timeoutMs, timeoutMs, 600_000))];
    if (kind === 'high priority') {
      const high = this.#asCallers(this.#pick(500, 1500, 4000), {
        call: { ...ordinaryWrite, priority: 'high' },
      });
      return [high, this.#atRate(this.#pick(0.02, 0.1), { fromMs: 2000 })];
    }
    const shares = this.#forwards ? this.#pick([1], [0.34, 0.33, 0.33], [0.86, 0.07, 0.07], [0.7, 0.3]) : [1];
    const first = this.#random.integer(0, this.#members.length);
    const fill = this.#pick(0.2, 0.5, 0.7, 0.85);
    const load = kind === 'surge' ? this.#pick(1.3, 2, 3) : this.#pick(0.3, 0.7, 0.95);
    const toMs = kind === 'surge' ? this.#pick(5000, 15_000, DURATION_MS) : DURATION_MS;
    return shares.map((share, at) => {
      const member = this.#members[(first + at) % this.#members.length] as Member;
      const place = shares.length > 1 ? member.id : this.#drawPlace();
      return kind === 'callers'
        ? this.#asCallers(share * fill * timeoutMs, { place, timeoutMs })
        : this.#atRate(share * load, { place, timeoutMs, toMs });
    });
  }

  /** A burst arrives within two seconds, and its work fits its timeout. */
  #drawBurst(timeoutMs: number): CallerGroup {
    const workMs = Math.min(20_000, timeoutMs * this.#pick(0.4, 0.75, 0.9));
    const toMs = this.#pick(500, 1000, 2000);
    const bytesMax = Math.floor(GROUP_BYTES_MAX / ((this.#capacity * workMs) / 1000));
    const bytes = Math.min(bytesMax, this.#pick(20, 20, 2000, 250_000));
    return this.#atRate(workMs / toMs, { toMs, timeoutMs, call: { ...ordinaryWrite, bytes } });
  }

  #drawLesserLoad(): CallerGroup {
    const kind = this.#pick(
      'health checks',
      'health checks',
      'renewals',
      'quiet',
      'slow commands',
      'reads',
      'reads',
    );
    const each = { ...this.#atRate(0), load: { perSecond: 1 }, fromMs: 1000 };
    if (kind === 'health checks') return { ...each, timeoutMs: this.#pick(1000, 2000) };
    if (kind === 'renewals')
      return { ...each, call: { ...ordinaryWrite, priority: 'high' }, timeoutMs: this.#pick(1000, 3000) };
    if (kind === 'quiet') return this.#atRate(this.#pick(0.02, 0.05, 0.2), { fromMs: 1000 });
    if (kind === 'slow commands') return { ...each, call: { ...ordinaryWrite, weight: 10 } };
    const call = { kind: 'read', consistency: this.#pick('linearizable', 'local'), costMs: 30 } as const;
    return { ...each, call, load: { perSecond: this.#pick(2, 10, 25) } };
  }

  #drawSingleOutage(): Outage[] {
    if (!this.#random.chance(300)) return [];
    const [kind, member] = [
      this.#pick('cut', 'cut', 'restart'),
      this.#pick('leader', 'leader', 'leader', 'n3'),
    ];
    return [{ kind, member, atMs: this.#pick(3000, 10_000, 20_000), forMs: this.#pick(3000, 8000) }];
  }

  #drawRepeatedOutages(): Outage[] {
    const [kind, member] = [this.#pick('cut', 'cut', 'restart'), this.#pick('n1', 'n1', 'n2', 'leader')];
    const periodMs = this.#pick(10_000, 20_000);
    const length = 120_000 / periodMs - 1;
    return Array.from({ length }, (_, at) => ({ kind, member, atMs: (at + 1) * periodMs, forMs: 3000 }));
  }

  /** Returns a group of so many callers that one call of each is `workMs` of work. Commits of a fixed cost get fewer. */
  #asCallers(workMs: number, settings: Partial<CallerGroup>): CallerGroup {
    const callers = Math.ceil((this.#capacity * Math.min(workMs, this.#commitMs / 4 || workMs)) / 1000);
    return { ...this.#atRate(0, settings), load: { callers } };
  }

  /** Returns a group whose rate is this share of the capacity. */
  #atRate(share: number, settings: Partial<CallerGroup> = {}): CallerGroup {
    return {
      place: this.#drawPlace(),
      call: ordinaryWrite,
      load: { perSecond: Math.ceil(share * this.#capacity) },
      fromMs: 0,
      toMs: DURATION_MS,
      timeoutMs: DEFAULT_TIMEOUT_MS,
      ...settings,
    };
  }

  #drawPlace(): CallerGroup['place'] {
    return this.#forwards
      ? this.#pick('n1', 'n2', 'n3', 'leader', 'client')
      : this.#pick('leader', 'leader', 'client');
  }

  #pick<const Choice>(...choices: Choice[]): Choice {
    return choices[this.#random.integer(0, choices.length)] as Choice;
  }
}
