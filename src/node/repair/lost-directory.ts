import type { Clock } from '../../platform/clock.ts';
import { sleep } from '../../platform/timer.ts';
import { envelopeOf } from '../../raft/context.ts';
import { type MemberId, sameMember } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import { isQuorum } from '../../raft/membership/quorum.ts';
import type { Envelope, RepairRequest } from '../../raft/message.ts';
import type { DirectoryLoss } from '../../storage/local-files.ts';
import type { Boot } from '../base/boot.ts';

/** A replica notices the loss of its own directory within about one round. */
const ROUND_MS = 1000;
const ROUNDS = 3;

/**
 * A replica whose files were deleted while it ran. Its boot has ended, so it neither votes nor acknowledges. Its state
 * machine may be the last copy of the data, so the replica stays open for a backup until an intact majority has that data.
 *
 * **Why giving up the state then loses nothing.** The state reflects only committed entries. The replica asks the other
 * voters for the last of them, as a damaged replica would. A voter that has that entry has all earlier ones (Log Matching,
 * paper 5.3). The replica does not count itself, so the voters that answer are a quorum without it. That quorum overlaps
 * the one that stored any later entry, and can elect a leader that readmits this replica.
 *
 * A voter that has lost its own directory answers until it notices that. So a voter counts only if it has answered in
 * several successive rounds, and replicas whose directories are deleted together never vouch for each other.
 */
export class LostDirectory {
  readonly ended: Boot;
  readonly #loss: DirectoryLoss;
  #round = 0;
  /** The members that have the entry, by their answers in each of the latest rounds. */
  #holders: MemberId[][] = [];

  constructor(ended: Boot, loss: DirectoryLoss) {
    this.ended = ended;
    this.#loss = loss;
  }

  get report(): string {
    const { directory, what } = this.#loss;
    return (
      `${this.ended.self.id} has lost its data directory ${directory} (${what}), so it acknowledges no writes and does not ` +
      'vote. It rejoins as a new server once an intact majority has its data. Until then its memory may hold the last ' +
      'copy: keep the process running, save the data with `kontiki backup FILE`, and use `kontiki restore`'
    );
  }

  /** Resolves once the replica may start afresh, or the signal has aborted. */
  async waitForMajority(
    clock: Clock,
    send: (envelope: Envelope) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { core, self } = this.ended;
    const configuration = currentConfiguration(core.state);
    const peers = members(configuration).filter(({ id }) => id !== self.id);
    const hasVouched = (voter: MemberId): boolean =>
      this.#holders.length === ROUNDS &&
      this.#holders.every((round) => round.some((one) => sameMember(one, voter)));
    while (configuration.voters.length > 0 && !isQuorum(configuration, hasVouched)) {
      this.#round += 1;
      this.#holders = [[], ...this.#holders].slice(0, ROUNDS);
      for (const peer of peers) send(envelopeOf(core.state, peer, this.#request()));
      await sleep(clock, ROUND_MS, signal);
      if (signal.aborted) return;
      // The first round gives the program that deletes the files time to finish. A slow one needs the later rounds.
      if (peers.length > 0) await this.#loss.mark();
    }
  }

  receive({ clusterId, from, message }: Envelope): void {
    if (message.kind !== 'RepairAnswer' || clusterId !== this.ended.core.state.clusterId) return;
    const { boot, sequence } = this.#request().requestId;
    if (message.requestId.boot !== boot || message.requestId.sequence !== sequence) return;
    if (message.held || message.reason === 'compacted') this.#holders[0]?.push(from);
  }

  #request(): RepairRequest {
    const { core, self } = this.ended;
    const index = Math.max(1, Math.min(core.state.commitIndex, core.state.log.lastIndex));
    return {
      kind: 'RepairRequest',
      requestId: { boot: self.boot, sequence: this.#round },
      from: index,
      to: index,
      anchor: { index, term: core.termAt(index) ?? 1 },
      bytesMax: 1,
    };
  }
}
