/** A run has hundreds of calls. This picks those that are likely to show the cause of its failure. */

import { messageOf } from '../../../../src/platform/thrown-value.ts';
import { type Call, endOf } from '../calls.ts';
import type { RunContext } from '../run-context.ts';

const CALLS_MAX = 20;
const LAST_CALLS = 4;
const CALLS_AFTER_FAULT = 6;
const FAILURES_PER_SITE = 2;
/** A word that occurs in at most this many calls identifies something, such as an order. */
const ID_CALLS_MAX = 8;

export function relatedCalls({ calls: all, faults, failure, sightings }: RunContext): Set<Call> {
  const disturbed = faults.flatMap(({ call }) => call ?? []);
  // Renewals go on while `eventually` waits, and would take the place of the application's calls.
  const calls = all.filter(
    (call) => call.own !== 'renewal' || call.outcome?.kind !== 'ok' || disturbed.includes(call),
  );
  const ended = calls.toSorted((a, b) => endOf(a) - endOf(b));
  const mentioning = indexOfIds(ended);
  const named = failure === null ? [] : mentioning(messageOf(failure.error));
  // The sightings of a key mean little without the writes that they follow or miss.
  const sightedKeys = failure === null ? [] : sightings.keysIn(messageOf(failure.error));
  const writes = sightedKeys.flatMap((key) =>
    ended.filter(({ role, data }) => role === 'write' && data.includes(`kv ${key}`)).slice(-LAST_CALLS),
  );
  const failed = firstFailures(ended);
  const race = findRace(ended);
  const suspects = disturbed.length > 0 ? disturbed : failed.slice(0, 1);
  const steps = suspects.flatMap((call) => [call, ...stepsAround(call, calls)]);
  const mostLikelyFirst = new Set([
    ...steps,
    ...named.slice(0, ID_CALLS_MAX),
    ...writes,
    ...race,
    ...suspects.flatMap(({ text }) => mentioning(text)),
    ...failed,
    ...suspects.flatMap((call) => {
      const healedAtMs = faults.find((fault) => fault.call === call)?.healedAtMs ?? endOf(call);
      const others = ended.filter((other) => other !== call && shareData(call, other));
      return [call.atMs, healedAtMs].flatMap((atMs) => [
        ...others.filter((other) => endOf(other) <= atMs).slice(-1),
        ...others.filter((other) => endOf(other) > atMs).slice(0, 2),
      ]);
    }),
    // A fault of the nodes aims at no call.
    ...faults.flatMap(({ call, atMs }) =>
      call === null ? ended.filter((other) => endOf(other) > atMs).slice(0, CALLS_AFTER_FAULT) : [],
    ),
  ]);
  // The last calls lead up to an error of the application, but have nothing to do with the check.
  const needsLast = failure?.heading !== 'The check failed' || mostLikelyFirst.size === 0;
  return new Set([
    ...[...mostLikelyFirst].slice(0, CALLS_MAX),
    ...(needsLast ? ended.slice(-LAST_CALLS) : []),
  ]);
}

const shareData = (one: Call, other: Call): boolean => one.data.some((name) => other.data.includes(name));

/** Returns the call that the same instance made before this one, and the two after it. */
function stepsAround(call: Call, calls: readonly Call[]): Call[] {
  const own = calls.filter(({ instance }) => instance === call.instance);
  const position = own.indexOf(call);
  return own.slice(Math.max(0, position - 1), position + 3);
}

function firstFailures(calls: readonly Call[]): Call[] {
  const counts = new Map<string, number>();
  return calls.filter(({ outcome, site }) => {
    if (outcome?.kind === 'ok') return false;
    counts.set(site, (counts.get(site) ?? 0) + 1);
    return Number(counts.get(site)) <= FAILURES_PER_SITE;
  });
}

/** Returns a function that finds the calls that contain an id from a text. */
function indexOfIds(calls: readonly Call[]): (text: string) => Call[] {
  const idsIn = (text: string): string[] =>
    [...new Set(text.match(/[\w-]+/g))].filter(
      (word) => word.length > 11 || (word.length > 1 && /\d/.test(word)),
    );
  const index = new Map<string, Call[]>();
  for (const call of calls) {
    for (const id of idsIn(`${call.text} ${call.outcome?.text}`)) {
      if (!index.has(id)) index.set(id, []);
      index.get(id)?.push(call);
    }
  }
  return (text) =>
    idsIn(text)
      .map((id) => index.get(id) ?? [])
      .filter(({ length }) => length <= ID_CALLS_MAX)
      .flat();
}

/** Finds the first read and write of one instance between which another instance wrote the same data. */
function findRace(calls: readonly Call[]): Call[] {
  const reads = new Map<string, { readonly read: Call; rival?: Call }>();
  for (const call of calls.filter(({ outcome }) => outcome?.kind === 'ok')) {
    if (call.role === 'read') reads.set(call.instance, { read: call });
    if (call.role !== 'write') continue;
    const own = reads.get(call.instance);
    if (own?.rival !== undefined && shareData(own.read, call)) return [own.read, own.rival, call];
    reads.delete(call.instance);
    for (const other of reads.values()) if (shareData(other.read, call)) other.rival ??= call;
  }
  return [];
}
