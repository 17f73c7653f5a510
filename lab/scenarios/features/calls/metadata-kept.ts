import { sameMember } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { type Member, members } from '../../../../src/raft/membership/configuration.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';

/**
 * Checks that a member keeps its metadata when it is promoted or demoted, when it moves, and when other members
 * change. The lab replaces metadata but never clears it. Joint configurations are skipped, because aborting a
 * change rightly undoes the updates in them.
 *
 * Does not check: that metadata which was replaced has the requested value. The caller that asked checks that.
 */
export class MetadataKept implements Checker {
  readonly name = 'metadata-kept';
  readonly property = 'No membership change drops the metadata of a member that stays.';
  readonly watches = ['applied'] as const;
  hasExamined = false;
  #index: Index = 0;
  #members: readonly Member[] = [];

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'applied') return null;
    const { entry } = world.observation;
    if (entry.kind !== 'configuration' || entry.index <= this.#index) return null;
    if (entry.configuration.outgoing.length > 0) return null;
    const listed = members(entry.configuration);
    const lost = this.#members.find(
      (before) =>
        before.metadata !== undefined &&
        listed.some((one) => sameMember(one, before) && one.metadata === undefined),
    );
    const since = this.#index;
    this.hasExamined ||= this.#members.some(({ metadata }) => metadata !== undefined);
    this.#index = entry.index;
    this.#members = listed;
    return lost === undefined
      ? null
      : `the configuration in entry ${entry.index} drops the metadata that ${lost.id} had in entry ${since}`;
  }
}
