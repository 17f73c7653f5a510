// These calls have the form of the protocol, because `lease()` and `work()` would never name the lease of another caller.
import { ORIGINAL_FORMAT } from '../../../../src/definition/base/envelope.ts';
import { LEASE_CALL, type LeaseAnswer, type LeaseCall } from '../../../../src/definition/protocol/leases.ts';
import { pick } from '../../generators/families.ts';
import type { CallJudge } from './call-judge.ts';
import type { Episode } from './episode.ts';
import type { OwnedLease } from './lock-calls.ts';

export const NOTES_QUEUE = 'tasks';
/** No lease expires during a run. */
const TTL_MS = 3_600_000;
const FENCED = 'lease-lost';

/** Uses the leases of a definition, and the rounds of its queue's workers. No owner revokes a lease, so each must last. */
export class HolderCalls {
  readonly #judge: CallJudge;
  readonly #leases: (OwnedLease & { readonly queue: string | null })[] = [];
  #rounds = 0;

  constructor(judge: CallJudge) {
    this.#judge = judge;
  }

  async make(episode: Episode): Promise<void> {
    const { caller, random } = episode;
    if (this.#leases.length === 0 || random.chance(200)) return this.#grant(episode);
    const { id, owner, queue } = pick(random, this.#leases);
    const isOwn = caller.mayUseLeaseOf(owner);
    if (random.chance(400)) {
      const action = isOwn || random.chance(500) ? 'renew' : 'revoke';
      const made = await this.#keep(episode, [action, [id]]);
      const call = { caller, text: `${action} of the lease ${id} of ${owner}`, isAllowed: true };
      if (made !== null) this.#judge.checkAnswer(call, made.answer, made.answer[1].includes(id) !== isOwn);
    } else if (queue === null) {
      const command = [{ format: ORIGINAL_FORMAT, lease: id }, 'touch', null];
      await this.#throughFence(episode, command, caller.mayCall('touch', null), isOwn);
    } else {
      const group = pick(random, ['', 'a', 'ab', 'b']);
      this.#rounds += 1;
      const round = [ORIGINAL_FORMAT, `${queue}/${group}`, [id, this.#rounds, 1, []]];
      await this.#throughFence(episode, round, caller.mayWork(queue, group), isOwn);
    }
  }

  async #grant(episode: Episode): Promise<void> {
    const queue = episode.random.chance(500) ? NOTES_QUEUE : null;
    const [id] = (await this.#keep(episode, ['grant', TTL_MS, queue]))?.answer[1] ?? [];
    if (id !== undefined) this.#leases.push({ id, owner: episode.caller, queue });
  }

  #keep({ caller, client }: Episode, input: LeaseCall) {
    const call = { caller, text: `the lease call ${JSON.stringify(input)}`, isAllowed: caller.mayHoldLease };
    return this.#judge.make(
      call,
      () => client.propose([ORIGINAL_FORMAT, LEASE_CALL, input]) as Promise<LeaseAnswer>,
    );
  }

  /** The lease of another caller looks like one that has ended. */
  async #throughFence(
    { caller, client }: Episode,
    command: unknown,
    isAllowed: boolean,
    isOwn: boolean,
  ): Promise<void> {
    const call = { caller, text: JSON.stringify(command), isAllowed };
    const made = await this.#judge.make(call, () =>
      client.propose(command).catch((error: unknown) => {
        if (Object(error).details?.reason !== FENCED) throw error;
        return FENCED;
      }),
    );
    if (made !== null) this.#judge.checkAnswer(call, made.answer, (made.answer !== FENCED) === isOwn);
  }
}
