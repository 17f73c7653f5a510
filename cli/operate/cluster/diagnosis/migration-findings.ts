import type { MemberView } from '../cluster-view.ts';

export interface PendingMigration {
  readonly name: string;
  /** The members that have it, grouped by its text. */
  readonly texts: readonly (readonly string[])[];
  readonly lacking: readonly string[];
  /** The members that did not answer, run a release that reports no migrations, or have not caught up. */
  readonly unknown: readonly string[];
}

/** Lists the migrations that any member has and the cluster has not applied. */
export function pendingMigrations(members: readonly MemberView[]): PendingMigration[] {
  const lists = members.map(({ id, status }) => ({ id, list: status?.versions.migrations }));
  const applied = Math.max(...lists.map(({ list }) => list?.applied.length ?? 0));
  const current = lists.filter(({ list }) => list?.applied.length === applied);
  const unknown = lists.filter((one) => !current.includes(one)).map(({ id }) => id);
  const holders = new Map<string, Map<string, string[]>>();
  for (const { id, list } of current) {
    for (const { name, hash } of list?.pending ?? []) {
      const byText = holders.get(name) ?? new Map<string, string[]>();
      holders.set(name, byText.set(hash, [...(byText.get(hash) ?? []), id]));
    }
  }
  return [...holders].map(([name, byText]) => {
    const texts = [...byText.values()].sort((a, b) => b.length - a.length);
    const lacking = current.map(({ id }) => id).filter((id) => !texts.flat().includes(id));
    return { name, texts, lacking, unknown };
  });
}

/** Says which members hold a migration up. It is empty if all have the same text. */
export function describeDifferences({
  texts: [common = [], ...others],
  lacking,
  unknown,
}: PendingMigration): string {
  return [
    ...others.map((ids) => `its text on ${ids.join(', ')} differs from that on ${common.join(', ')}`),
    ...(lacking.length > 0 ? [`it is missing on ${lacking.join(', ')}`] : []),
    ...(unknown.length > 0 ? [`its text on ${unknown.join(', ')} is unknown`] : []),
  ].join('; ');
}

/** Returns each warning or obstacle once, as a sentence that names the members that have it. */
export function migrationWarnings(members: readonly MemberView[]): string[] {
  const holders = new Map<string, string[]>();
  for (const { id, status } of members) {
    const { warnings = [], obstacle = null } = status?.versions.migrations ?? {};
    for (const message of obstacle === null ? warnings : [obstacle, ...warnings])
      holders.set(message, [...(holders.get(message) ?? []), id]);
  }
  return [...holders].map(([message, ids]) => `On ${ids.join(', ')}: ${message}.`);
}
