import type { Support, VersionRange } from '../../../common/status/node-status.ts';
import type { ManifestHooks, MigrationPermit } from '../../../node/base/manifests.ts';
import type { Features } from '../../../node/negotiation/feature-report.ts';
import { supportIn } from '../../../node/versions/reported-support.ts';
import { sha256Of } from '../../../platform/bytes/digest.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { ActiveVersions } from '../../../storage/library-format.ts';
import type { DefinedHooks } from './internals.ts';

const WRITES_SINCE = 'writes-since';
/** Follows the name of a member whose manifest differs from that of a leader with this option. */
const LACKS_WRITES = "lacks `replicate: 'writes'`, so deploy the same code to every member";

/** Compares the members' commands and modes, so that a leader activates no version that a member would stop at. */
export class Manifests implements ManifestHooks {
  slot: MigrationPermit | null = null;
  readonly manifestOf: ManifestHooks['manifestOf'];
  readonly accept: ManifestHooks['accept'];
  readonly logged: DefinedHooks['evaluation'];
  readonly #active: () => ActiveVersions;

  constructor({ manifestOf, prepare, evaluation }: DefinedHooks, active: () => ActiveVersions) {
    this.manifestOf = manifestOf;
    this.accept = prepare;
    this.logged = evaluation;
    this.#active = active;
  }

  features({ stateMachine: { min, max } }: Support): Features {
    const features = new Map<string, VersionRange>();
    for (let version = min; version <= max; version += 1)
      features.set(this.#featureOf(version), { min: 1, max: 1 });
    const since = this.logged?.writesSince;
    return since === undefined ? features : features.set(WRITES_SINCE, { min: since, max: since });
  }

  whyLacking(features: Features, version: number): string | null {
    if (features.has(this.#featureOf(version))) return null;
    if (this.logged !== undefined) return LACKS_WRITES;
    return `has other commands in version ${version} than the leader, so deploy the same code to every member`;
  }

  whyCannotJoin(features: Features, version: number): string | null {
    const [evaluation, active] = [this.logged, this.#active()];
    // All versions of such code have the same manifest.
    if (evaluation !== undefined && (evaluation.isActive() || version > active.stateMachine))
      return this.whyLacking(features, supportIn(features).stateMachine.max);
    const isNew = evaluation !== undefined && active.index === 0;
    return isNew || version < (features.get(WRITES_SINCE)?.min ?? Infinity)
      ? null
      : `cannot replay this cluster's commands: give its definition \`replicate: 'commands'\`, or \`'writes'\` with version ${version + 1}`;
  }

  wouldChangeOver(): boolean {
    return this.logged?.isActive() === false && this.#active().index > 0;
  }

  changeoverIndex(): Index {
    return this.logged?.changeoverIndex() ?? 0;
  }

  #featureOf(version: number): string {
    return `manifest.${version}.${sha256Of(this.manifestOf(version)).slice(0, 16)}`;
  }
}
