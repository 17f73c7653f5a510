import type { Support } from '../../../common/status/node-status.ts';
import { sha256 } from '../../../platform/bytes/digest.ts';
import type { DefinedHooks } from '../../base/defined-hooks.ts';
import type { MigrationView, PlannedStep } from '../../base/migrations.ts';
import { onlyFirst } from '../../state/support.ts';
import type { Features } from '../negotiation/feature-report.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

const FORMAT = 'format';

const STATE_MACHINE = 'state-machine';

const STAMPS = 'stamps';

const WRITES_SINCE = 'writes-since';

/** Follows the name of a member whose manifest differs from that of a leader with this option. */
export const LACKS_WRITES = "lacks `replicate: 'writes'`, so deploy the same code to every member";

export function offerSupport(negotiation: Negotiation, support: Support, migrations?: MigrationView): void {
  negotiation.offer(FORMAT, support.format);
  const { min, max } = support.stateMachine;
  for (const [at, offered] of (migrations?.offered ?? [max]).entries())
    negotiation.offer(versionsFeature(at + 1), { min, max: Math.max(min, offered) });
  if (support.stamps) negotiation.offer(STAMPS);
  for (const fingerprint of migrations?.fingerprints ?? []) negotiation.offer(fingerprint);
}

/** Offers a feature for the manifest of each version, so that a leader activates none that a member would stop at. */
export function offerManifests(negotiation: Negotiation, support: Support, defined: DefinedHooks): void {
  for (let version = support.stateMachine.min; version <= support.stateMachine.max; version += 1)
    negotiation.offer(manifestFeature(defined, version));
  const since = defined.evaluation?.writesSince;
  if (since !== undefined) negotiation.offer(WRITES_SINCE, { min: since, max: since });
}

/** Returns why a server with this report would stop in a cluster that replays the commands of this version, or null. */
export function whyCannotReplay(features: Features, version: number): string | null {
  return version < (features.get(WRITES_SINCE)?.min ?? Infinity)
    ? null
    : `cannot replay this cluster's commands: give its definition \`replicate: 'commands'\`, or \`'writes'\` with version ${version + 1}`;
}

export function manifestFeature(defined: DefinedHooks, version: number): string {
  const hash = sha256();
  hash.update(Buffer.from(defined.manifestOf(version)));
  return `manifest.${version}.${hash.finish().slice(0, 16)}`;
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
