import { requireGrant } from '../../../node/base/caller-rules.ts';
import {
  hasAdminGrant,
  matcherOf,
  type NamedCaller,
  patternsOf,
  prefixOf,
} from '../../../platform/grants.ts';
import { READING_PREFIX } from '../../jobs/job-readings.ts';
import { prefixEnd, successor } from '../../key-order.ts';
import { JOB_KEY_PREFIX, JOB_LOCK_PREFIX, JOB_REQUEST_PREFIX } from '../../protocol.ts';

/** The keys, or the locks, that a caller may use in one way. */
export class Names {
  readonly has: (name: unknown) => boolean;
  readonly #kind: 'read' | 'write' | 'lock';
  readonly #patterns: readonly string[];

  constructor(kind: 'read' | 'write' | 'lock', patterns: readonly string[]) {
    this.has = matcherOf(patterns);
    this.#kind = kind;
    this.#patterns = patterns;
  }

  get isEmpty(): boolean {
    return this.#patterns.length === 0;
  }

  require(name: unknown): void {
    if (!this.has(name)) this.#refuse(name);
  }

  /** One grant must cover the whole range. `to` is exclusive, and null if the range has no end. */
  requireRange(from: string, to: string | null): void {
    if (to === successor(from)) this.require(from);
    else if (!this.#patterns.some((pattern) => covers(prefixOf(pattern), from, to))) this.#refuse(`${from}*`);
  }

  /** A user has granted a job, and knows nothing of its keys and locks. */
  #refuse(name: unknown): void {
    const prefix = JOB_PREFIXES.find((one) => String(name).startsWith(one));
    if (prefix === undefined) requireGrant(false, this.#kind, name);
    const job = String(name).slice(prefix?.length);
    requireGrant(false, 'job', prefix === READING_PREFIX ? (/^"(.*?)"/.exec(job)?.[1] ?? '*') : job);
  }
}

const JOB_PREFIXES = [JOB_KEY_PREFIX, JOB_REQUEST_PREFIX, JOB_LOCK_PREFIX, READING_PREFIX];

export interface Rights {
  readonly read: Names;
  readonly write: Names;
  /** The locks and elections that the caller may take part in. */
  readonly lock: Names;
  /** The locks and elections whose holders the caller may see. */
  readonly observe: Names;
  /** Whether it may change the settings and the counters of the store, and inspect and revoke any lease. */
  readonly isAdmin: boolean;
  readonly isMonitor: boolean;
}

/**
 * `write` includes `read`, because a comparison or a previous value reveals a key. A job consists of two keys, a lock, and the locks
 * that publish its instances' clocks. `kontiki status` reads the state of all jobs, and `kontiki jobs` asks for manual runs.
 */
export function rightsOf(caller: NamedCaller): Rights {
  const jobs = patternsOf(caller, 'job');
  const [isAdmin, isMonitor] = [hasAdminGrant(caller, '*'), hasAdminGrant(caller, 'status')];
  const all = hasAdminGrant(caller, 'read') ? ['*'] : [];
  const monitored = isMonitor ? ['*'] : [];
  const write = [
    ...patternsOf(caller, 'write'),
    ...keysOf(jobs),
    ...(isAdmin ? [`${JOB_REQUEST_PREFIX}*`] : []),
  ];
  // An instance watches the requests for all jobs at once.
  const requests = jobs.length > 0 ? [`${JOB_REQUEST_PREFIX}*`] : [];
  const lock = [...patternsOf(caller, 'lock'), ...locksOf(jobs)];
  return {
    read: new Names('read', [
      ...patternsOf(caller, 'read'),
      ...write,
      ...requests,
      ...keysOf(monitored),
      ...all,
    ]),
    write: new Names('write', write),
    lock: new Names('lock', lock),
    observe: new Names('lock', [
      ...lock,
      ...locksOf(monitored),
      ...(isMonitor ? [`${READING_PREFIX}*`] : []),
      ...all,
    ]),
    isAdmin,
    isMonitor,
  };
}

function keysOf(jobs: readonly string[]): string[] {
  return jobs.flatMap((job) => [JOB_KEY_PREFIX + job, JOB_REQUEST_PREFIX + job]);
}

/** The name of a reading begins with the job's name as JSON. */
function locksOf(jobs: readonly string[]): string[] {
  return jobs.flatMap((job) => {
    const prefix = prefixOf(job);
    const quoted = prefix === null ? JSON.stringify(job) : JSON.stringify(prefix).slice(0, -1);
    return [JOB_LOCK_PREFIX + job, `${READING_PREFIX}${quoted}*`];
  });
}

function covers(prefix: string | null, from: string, to: string | null): boolean {
  return (
    prefix !== null &&
    from.startsWith(prefix) &&
    (to === prefixEnd(prefix) || to?.startsWith(prefix) === true)
  );
}
