import { type MigrationPlan, stepsUpTo } from '../base/migrations.ts';

/** An activation that a leader works toward. */
export interface Target {
  /** The target version is 0 for a journal without steps, although its active version is 1. */
  readonly version: number;
  readonly stamped: boolean;
  /** Present if the versions count migrations. */
  readonly plan: MigrationPlan | undefined;
}

export function sameTarget(a: Target | null | undefined, b: Target): boolean {
  return a?.version === b.version && a.stamped === b.stamped && a.plan === b.plan;
}

/** Returns the beginning of a message about a target that was not reached. */
export function notReached({ version, plan }: Target): string {
  const [first, ...others] = plan === undefined ? [] : stepsUpTo(plan, version);
  if (first === undefined && plan?.changesFormat)
    return `command format ${plan.commandFormat} was not activated`;
  if (first === undefined)
    return plan?.hasUpdates
      ? 'the journal of migrations was not written'
      : `version ${version} was not activated`;
  return others.length === 0
    ? `migration ${first.name} was not applied`
    : `migrations ${first.name} to ${others.at(-1)?.name} were not applied`;
}
