import { spellingHint } from '../../../../src/common/did-you-mean.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { expected, type Parsed, parsed } from '../../../../src/tooling/parsed.ts';
import type { Selector, TimelineStep } from '../scenario.ts';

export const selectorWords = [
  'leader',
  'follower',
  'one follower',
  '2 followers',
  'all followers',
  'minority',
  'majority',
  '2 random',
  'all',
  'it',
  'one worker',
  'all workers',
] as const;

export const selectorExpected =
  'a selector: leader, follower, 2 followers, all followers, minority, majority, 2 random, all, it, one worker, ' +
  'a replica id such as n1, or a list such as [n1, n3] or [leader, one follower]';

/** The syntax of a selector, for the JSON Schema. */
export const selectorPattern =
  '^(leader( of (default|sql|machine))?|follower|(one|all|[1-9]\\d*) (followers?|workers?)|w[1-9]\\d*|minority|majority|(one|[1-9]\\d*) random|all|it|n[1-9]\\d*)$';
export const replicaIdPattern = '^n[1-9]\\d*$';

const replicaId = new RegExp(replicaIdPattern);

/**
 * Parses a replica selector such as `2 followers`. Whether the cluster has enough replicas for it is checked
 * later, once the whole scenario is parsed.
 */
export function parseSelector(text: string): Parsed<Selector> {
  const words = text.trim().toLowerCase().split(/\s+/).join(' ');
  if (
    words === 'leader' ||
    words === 'minority' ||
    words === 'majority' ||
    words === 'all' ||
    words === 'it'
  ) {
    return parsed({ kind: words });
  }
  if (words.startsWith('leader of ')) return parseLeaderOf(text.trim().split(/\s+/).slice(2).join(' '));
  if (words === 'follower') return parsed({ kind: 'followers', count: 1 });
  if (/^all followers?$/.test(words)) return parsed({ kind: 'followers', count: 'all' });
  if (replicaId.test(words)) return parsed({ kind: 'ids', ids: [words] });

  if (/^w[1-9]\d*$/.test(words)) return parsed({ kind: 'workers', count: 1, id: words });
  if (/^all workers?$/.test(words)) return parsed({ kind: 'workers', count: 'all' });

  const [, amount, noun] = /^(one|\d{1,3}) (followers?|workers?|random)$/.exec(words) ?? [];
  if (noun !== undefined) return parseCounted(amount === 'one' ? 1 : Number(amount), noun);
  if (/^n\d+([ ,]+n\d+)+$/.test(words)) {
    return expected(`several ids as a list: [${words.split(/[ ,]+/).join(', ')}]`);
  }
  return expected(selectorExpected + spellingHint(words, selectorWords));
}

function parseCounted(count: number, noun: string): Parsed<Selector> {
  if (count === 0) return expected('a count of 1 or more');
  if (noun === 'random') return parsed({ kind: 'random', count });
  return parsed({ kind: noun.startsWith('worker') ? 'workers' : 'followers', count });
}

/**
 * Combines the items of a list such as `[leader, one follower]`. A list of ids stays one selector of ids, and a list of one
 * item is that item.
 */
export function parseSelectorList(items: readonly Selector[]): Parsed<Selector> {
  const [first] = items;
  if (first === undefined) return expected('at least one replica id, such as [n1]');
  const ids = items.flatMap(idsIn);
  const repeated = validateIds(ids, selectorExpected);
  if (repeated !== null) return repeated;
  if (items.every(({ kind }) => kind === 'ids')) return parsed({ kind: 'ids', ids });
  return parsed(items.length === 1 ? first : { kind: 'list', items });
}

/** Returns the items of a list, also those of its nested lists, or else the selector itself. */
export function itemsOf(selector: Selector): readonly Exclude<Selector, { kind: 'list' }>[] {
  return selector.kind === 'list' ? selector.items.flatMap(itemsOf) : [selector];
}

/** Returns the ids that a selector names explicitly. */
export function idsIn(selector: Selector): readonly NodeId[] {
  return itemsOf(selector).flatMap((item) => (item.kind === 'ids' ? item.ids : []));
}

/** The name of a user's group keeps its case. */
function parseLeaderOf(name: string): Parsed<Selector> {
  const group = ['default', 'sql', 'machine'].find((one) => one === name.toLowerCase()) ?? name;
  return /^[\w.-]{1,64}$/.test(group)
    ? parsed({ kind: 'leader', group })
    : expected('the leader of a group, such as `leader of sql`');
}

export const partitionShapes = ['bridge', 'ring'] as const;
export type PartitionShapeName = (typeof partitionShapes)[number];
export const partitionExpected = `${selectorExpected}; or a shape: ${partitionShapes.join(', ')}`;

/** Parses the shorthand for a partition: a selector of the replicas to cut off, or the name of a shape. */
export function parsePartition(text: string): Parsed<Selector | PartitionShapeName> {
  const shape = partitionShapes.find((name) => name === text.trim().toLowerCase());
  if (shape !== undefined) return parsed(shape);
  const result = parseSelector(text);
  if (result.ok || !result.expected.startsWith(selectorExpected)) return result;
  return expected(partitionExpected + spellingHint(text.trim(), [...selectorWords, ...partitionShapes]));
}

export const replicaIdsExpected = 'replica ids such as n4 or [n4, n5]';
export const replacementsExpected = 'a mapping of replica ids to replica ids, such as {n1: n4}';

export function parseReplicaId(text: string): Parsed<readonly NodeId[]> {
  const id = text.trim().toLowerCase();
  return replicaId.test(id) ? parsed([id]) : expected(replicaIdsExpected);
}

/** Validates a non-empty list of distinct replica ids, such as `[n1, n3]`. */
export function parseReplicaIds(given: readonly string[]): Parsed<readonly NodeId[]> {
  const ids = given.map((id) => id.toLowerCase());
  if (ids.length === 0) return expected('at least one replica id, such as [n1]');
  return validateIds(ids, 'a list of replica ids such as [n1, n3]') ?? parsed([...ids]);
}

/** Validates replacements such as `{n1: n4}`. Each id may appear only once, on either side. */
export function parseReplacements(
  pairs: Readonly<Record<string, string>>,
): Parsed<readonly { readonly id: NodeId; readonly by: NodeId }[]> {
  const replaced = Object.entries(pairs).map(([id, by]) => ({ id: id.toLowerCase(), by: by.toLowerCase() }));
  if (replaced.length === 0) return expected(replacementsExpected);
  const ids = replaced.flatMap(({ id, by }) => [id, by]);
  return validateIds(ids, replacementsExpected) ?? parsed(replaced);
}

/** Returns the error for the first id that is malformed or repeated, or null if there is none. */
function validateIds(ids: readonly string[], syntax: string): Parsed<never> | null {
  for (const [position, id] of ids.entries()) {
    if (!replicaId.test(id)) return expected(`${syntax}; ${JSON.stringify(id)} is not a replica id`);
    if (ids.indexOf(id) !== position) return expected(`each replica only once; ${id} appears twice`);
  }
  return null;
}

/** Whether a step selects workers of a test. */
export function selectsWorkers({ fault }: Pick<TimelineStep, 'fault'>): boolean {
  return itemsIn(fault).some(({ kind }) => kind === 'workers');
}

/** Whether a step selects by an id or a role that only a node can have. */
export function selectsNodes({ fault }: Pick<TimelineStep, 'fault'>): boolean {
  return itemsIn(fault).some(({ kind }) => ['ids', 'leader', 'followers', 'it'].includes(kind));
}

/** Returns the number of workers that a step needs at least. */
export function workersNeededBy({ fault }: Pick<TimelineStep, 'fault'>): number {
  return Math.max(0, ...selectorsIn(fault).map(workersNeededFor));
}

/** No worker is selected twice, so each random choice of a list needs workers that its other items have left. */
function workersNeededFor(selector: Selector): number {
  const items = itemsOf(selector).filter((item) => item.kind === 'workers');
  const named = new Set(items.flatMap(({ id }) => (id === undefined ? [] : Number(id.slice(1)))));
  const drawn = items.reduce(
    (sum, { id, count }) => (id === undefined && count !== 'all' ? sum + count : sum),
    0,
  );
  return Math.max(Math.min(items.length, 1), named.size + drawn, ...named);
}

/** Returns the groups of a service that the selectors of a step name with `leader of`. */
export function groupsIn({ fault }: Pick<TimelineStep, 'fault'>): string[] {
  return itemsIn(fault).flatMap((item) => (item.kind === 'leader' ? (item.group ?? []) : []));
}

function itemsIn(fault: TimelineStep['fault']): Exclude<Selector, { kind: 'list' }>[] {
  return selectorsIn(fault).flatMap((selector) => itemsOf(selector));
}

function selectorsIn(fault: TimelineStep['fault']): Selector[] {
  return Object.values(fault).filter((value) => value?.kind !== undefined);
}
