import type { Support } from '../../common/status/node-status.ts';
import type { MigrationView, PlannedStep } from '../base/migrations.ts';
import type { Features } from '../negotiation/feature-report.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import { onlyFirst } from './support.ts';

const FORMAT = 'format';

const STATE_MACHINE = 'state-machine';

const STAMPS = 'stamps';

export function offerSupport(negotiation: Negotiation, support: Support, migrations?: MigrationView): void {
  negotiation.offer(FORMAT, support.format);
  const { min, max } = support.stateMachine;
  for (const [at, offered] of (migrations?.offered ?? [max]).entries())
    negotiation.offer(versionsFeature(at + 1), { min, max: Math.max(min, offered) });
  if (support.stamps) negotiation.offer(STAMPS);
  for (const fingerprint of migrations?.fingerprints ?? []) negotiation.offer(fingerprint);
}

/** Returns the versions that a peer reported. A peer that names none supports only the first. */
export function supportIn(features: Features): Support {
  return {
    format: features.get(FORMAT) ?? onlyFirst,
    stateMachine: features.get(STATE_MACHINE) ?? onlyFirst,
    ...(features.has(STAMPS) && { stamps: true }),
  };
}

/** Like `supportIn`, for any command format. Returns null if the peer lacks that format. */
export function supportInFormat(features: Features, commandFormat = 1): Support | null {
  if (commandFormat === 1) return supportIn(features);
  const stateMachine = features.get(versionsFeature(commandFormat));
  return stateMachine === undefined ? null : { ...supportIn(features), stateMachine };
}

/** A member has a feature for each of its migrations, named by the fingerprint. */
export function lacksStep(features: Features, { fingerprint }: PlannedStep): boolean {
  return !features.has(fingerprint);
}

function versionsFeature(commandFormat: number): string {
  return commandFormat === 1 ? STATE_MACHINE : `${STATE_MACHINE}.${commandFormat}`;
}
