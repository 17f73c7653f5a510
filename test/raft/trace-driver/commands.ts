import { describeConfiguration, describeProgress, describeState } from '../../../src/raft/describe.ts';
import type { Stalled } from '../../../src/raft/event.ts';
import type { Configuration, Member } from '../../../src/raft/membership/configuration.ts';
import { members } from '../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../src/raft/membership/membership.ts';
import type { MembershipChange, RefusedMembership } from '../../../src/raft/membership/membership-change.ts';
import { replica as initialMemberOf } from '../sample-log.ts';
import type { Link, ParsedCommand } from './arguments.ts';
import { parseInteger, parseLink } from './arguments.ts';
import type { TraceCluster } from './cluster.ts';
import type { TracePrinter } from './printer.ts';

export interface TraceContext {
  readonly cluster: TraceCluster;
  readonly printer: TracePrinter;
}

/**
 * How much a command prints: every step and message (`verbose`), or only events and final changes (`brief`).
 */
export type Verbosity = 'verbose' | 'brief';

export interface Command {
  readonly verbosity: Verbosity;
  /** The minimum and maximum number of positional arguments. */
  readonly arity: readonly [least: number, most: number];
  readonly named?: readonly string[];
  readonly run: (stage: TraceContext, words: ParsedCommand) => void;
}

const any = Number.POSITIVE_INFINITY;

/** The commands that a trace can use. traces/README.md documents each of them. */
export const commands: Readonly<Record<string, Command>> = {
  elect: replicaCommand('brief', (cluster, id) => cluster.electByVotes(id)),
  tick: replicaCommand('verbose', (cluster, id) => cluster.fireTimer(id)),
  crash: replicaCommand('brief', (cluster, id) => cluster.crashRunning(id)),
  restart: replicaCommand('brief', (cluster, id) => cluster.restart(id)),
  wipe: replicaCommand('brief', (cluster, id) => cluster.wipe(id)),
  copy: replicaCommand('verbose', (cluster, id) => cluster.copyDisk(id)),
  rollback: replicaCommand('verbose', (cluster, id) => cluster.rollBackDisk(id)),
  apply: replicaCommand('verbose', (cluster, id) => cluster.applyOne(id)),
  load: replicaCommand('verbose', (cluster, id) => cluster.completeLoads(id)),

  persist: replicaCountCommand((cluster, id, count) => cluster.persist(id, count)),
  chunk: replicaCountCommand((cluster, id, count) => cluster.writeChunks(id, count)),
  disk: replicaSpeedCommand((cluster, id, speed) => cluster.setDisk(id, speed)),
  applying: replicaSpeedCommand((cluster, id, speed) => cluster.setApplying(id, speed)),

  deliver: linkCommand('verbose', (cluster, link) => cluster.deliverAll(link)),
  drop: linkCommand('brief', (cluster, link) => cluster.drop(link)),
  hold: linkCommand('verbose', (cluster, link) => cluster.hold(link)),
  release: linkCommand('verbose', (cluster, link) => cluster.release(link)),
  duplicate: linkCommand('verbose', (cluster, link) => cluster.duplicate(link)),

  settle: { verbosity: 'brief', arity: [0, 0], run: ({ cluster }) => cluster.settle(cluster.passes) },
  run: {
    verbosity: 'brief',
    arity: [1, 1],
    run: ({ cluster }, { plain }) => cluster.run(parseInteger(plain[0]), cluster.passes),
  },
  wait: {
    verbosity: 'verbose',
    arity: [1, 1],
    run: ({ cluster }, { plain }) => {
      cluster.now += parseInteger(plain[0]);
    },
  },
  partition: {
    verbosity: 'verbose',
    arity: [1, any],
    run: ({ cluster }, { plain }) => cluster.partition(plain.map((side) => side.split(','))),
  },
  cut: linkCommand('verbose', (cluster, link) => cluster.blockLink(link)),
  heal: { verbosity: 'verbose', arity: [0, 0], run: ({ cluster }) => cluster.heal() },

  propose: {
    verbosity: 'verbose',
    arity: [2, any],
    run: ({ cluster, printer }, { plain: [id = '', ...texts] }) => {
      const result = cluster.propose(id, ...texts);
      if (result.accepted) return;
      const bound = result.reason === 'overloaded' ? ` (${result.bound})` : '';
      printer.print(`${id} refuses: ${result.reason}${bound}`);
    },
  },
  read: {
    verbosity: 'verbose',
    arity: [1, 3],
    run: ({ cluster, printer }, { plain: [id = '', ...args] }) => {
      const lease = args.includes('lease');
      const [count = '1'] = args.filter((word) => word !== 'lease');
      const before = cluster.replica(id).reads.length;
      const { boot, sequence } = cluster.read(id, { lease, count: parseInteger(count) });
      if (cluster.replica(id).reads.length === before)
        printer.print(`${id} read ${boot}.${sequence} is pending`);
    },
  },
  staleness: {
    verbosity: 'verbose',
    arity: [1, 1],
    run: ({ cluster, printer }, { plain: [id = ''] }) => {
      const ms = cluster.staleness(id);
      printer.print(ms === null ? `${id} has no staleness bound` : `${id} is at most ${ms} ms stale`);
    },
  },
  transfer: {
    verbosity: 'verbose',
    arity: [1, 2],
    run: ({ cluster, printer }, { plain: [id = '', to] }) => {
      printRefusal(printer, id, cluster.transfer(id, to ?? null));
    },
  },
  stepdown: {
    verbosity: 'verbose',
    arity: [1, 1],
    run: ({ cluster, printer }, { plain: [id = ''] }) => {
      const result = cluster.stepDown(id);
      if (!result.accepted) printer.print(`${id} refuses: ${result.reason}`);
    },
  },
  stall: {
    verbosity: 'verbose',
    arity: [2, 2],
    run: ({ cluster }, { plain: [id = '', what] }) => cluster.stall(id, stalledOf(what)),
  },
  answered: {
    verbosity: 'verbose',
    arity: [2, 2],
    run: ({ cluster }, { plain: [id = '', what] }) => cluster.unstall(id, stalledOf(what)),
  },
  pause: replicaCommand('verbose', (cluster, id) => cluster.pause(id)),
  resume: replicaCommand('verbose', (cluster, id) => cluster.resume(id)),
  clockback: {
    verbosity: 'verbose',
    arity: [2, 2],
    run: ({ cluster }, { plain: [id = '', byMs] }) => cluster.setClockBack(id, parseInteger(byMs)),
  },
  change: {
    verbosity: 'verbose',
    arity: [1, 1],
    named: ['expected', 'add', 'learner', 'promote', 'demote', 'remove', 'replace', 'move'],
    run: ({ cluster, printer }, { plain: [id = ''], named }) => {
      const expected = named.get('expected')?.[0] ?? null;
      const change = changeOf(cluster, named);
      printRefusal(printer, id, cluster.core(id).proposeMembership(cluster.now, change, expected));
      cluster.drain(cluster.replica(id));
    },
  },
  abort: {
    verbosity: 'verbose',
    arity: [1, 1],
    run: ({ cluster, printer }, { plain: [id = ''] }) => {
      printRefusal(printer, id, cluster.core(id).abortMembership(cluster.now));
      cluster.drain(cluster.replica(id));
    },
  },
  join: {
    verbosity: 'verbose',
    arity: [2, 2],
    named: ['generation', 'address'],
    run: ({ cluster }, { plain: [id = '', to = ''], named }) => {
      const generation = named.has('generation') ? parseInteger(named.get('generation')?.[0]) : null;
      cluster.requestJoin(id, to, { generation, address: named.get('address')?.[0] ?? null });
    },
  },
  snapshot: {
    verbosity: 'verbose',
    arity: [1, 1],
    named: ['keep'],
    run: ({ cluster }, { plain: [id = ''], named }) => {
      cluster.compact(id, undefined, named.has('keep') ? parseInteger(named.get('keep')?.[0]) : 0);
    },
  },
  show: {
    verbosity: 'verbose',
    arity: [1, 2],
    run: ({ cluster, printer }, { plain }) => {
      for (const line of showLines(cluster, plain)) printer.print(line);
    },
  },
};

function replicaCommand(verbosity: Verbosity, run: (cluster: TraceCluster, id: string) => void): Command {
  return { verbosity, arity: [1, 1], run: ({ cluster }, { plain: [id = ''] }) => run(cluster, id) };
}

function replicaCountCommand(
  run: (cluster: TraceCluster, id: string, count: number | undefined) => void,
): Command {
  return {
    verbosity: 'verbose',
    arity: [1, 2],
    run: ({ cluster }, { plain: [id = '', count] }) =>
      run(cluster, id, count === undefined ? undefined : parseInteger(count)),
  };
}

function replicaSpeedCommand(
  run: (cluster: TraceCluster, id: string, speed: 'slow' | 'quick') => void,
): Command {
  return {
    verbosity: 'verbose',
    arity: [2, 2],
    run: ({ cluster }, { plain: [id = '', speed] }) => {
      if (speed !== 'slow' && speed !== 'quick') throw new Error('expected slow or quick');
      run(cluster, id, speed);
    },
  };
}

function linkCommand(verbosity: Verbosity, run: (cluster: TraceCluster, link: Link) => void): Command {
  return {
    verbosity,
    arity: [1, any],
    run: ({ cluster }, { plain }) => {
      for (const link of plain) run(cluster, parseLink(link));
    },
  };
}

function stalledOf(word: string | undefined): Stalled {
  if (word !== 'storage' && word !== 'state-machine') throw new Error('expected storage or state-machine');
  return word;
}

function printRefusal(
  printer: TracePrinter,
  id: string,
  result:
    | { readonly accepted: true }
    | (Pick<RefusedMembership, 'accepted' | 'why'> & { readonly reason: string }),
): void {
  if (!result.accepted) printer.print(`${id} refuses: ${result.reason} (${result.why})`);
}

/**
 * Builds a membership change from a command's named arguments. `add`, `learner`, `promote`, `demote` and
 * `remove` list replicas. The other two are written `replace=S3:S4` and `move=S3:newhost:1`.
 */
function changeOf(cluster: TraceCluster, named: ParsedCommand['named']): MembershipChange {
  const list = (name: string): readonly string[] => named.get(name) ?? [];
  const member = (id: string): Member => cluster.memberOf(id);
  return {
    add: [
      ...list('add').map(member),
      ...list('learner').map((id) => ({ ...member(id), role: 'learner' as const })),
    ],
    promote: list('promote'),
    demote: list('demote'),
    remove: list('remove'),
    replace: list('replace').map((pair) => {
      const [id = '', by = id] = pair.split(':');
      return { id, by: member(by) };
    }),
    update: list('move').map((pair) => {
      const at = pair.indexOf(':');
      return { id: pair.slice(0, at), address: pair.slice(at + 1) };
    }),
  };
}

function showLines(cluster: TraceCluster, [what = '', id = '']: readonly string[]): string[] {
  switch (what) {
    case 'logs':
      return cluster.replicas.map((replica) => `${replica.id} ${cluster.termsOf(replica)}`);
    case 'members': {
      const views = new Map<string, string[]>();
      for (const replica of cluster.replicas) {
        if (replica.core === null) continue;
        const configuration = currentConfiguration(replica.core.state);
        const view = `${configuration.id}: ${describeConfiguration(configuration)}${describeIdentities(configuration)}`;
        views.set(view, [...(views.get(view) ?? []), replica.id]);
      }
      return [...views].map(([view, ids]) => `${ids.join(',')} ${view}`);
    }
    case 'messages':
      return cluster.messages();
    case 'progress':
      return cluster.core(id).state.progress.map(describeProgress);
    default:
      return [describeState(cluster.core(what).state)];
  }
}

/**
 * Formats the details of a configuration that member ids do not show: new and retired incarnations, and
 * changed addresses.
 */
function describeIdentities(configuration: Configuration): string {
  const all = members(configuration);
  const reincarnated = all.filter(({ id, incarnation }) => incarnation !== initialMemberOf(id).incarnation);
  const moved = all.filter(({ id, address }) => address !== `${id}:1`);
  const fields = [
    ['as', reincarnated.map(({ incarnation }) => incarnation)],
    ['retired', configuration.retired.map(({ incarnation }) => incarnation)],
    ['at', moved.map(({ address }) => address)],
  ] as const;
  return fields.map(([name, list]) => (list.length > 0 ? ` ${name}=${list.join(',')}` : '')).join('');
}
