import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import { OutcomeUnknown } from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { isKvCommand } from '../../workload/kv.ts';
import type { ClientTarget } from '../../workload/kv-target.ts';
import { appliedCommand } from '../applied-command.ts';
import type { Checker, WorldObservation } from '../checker.ts';

const codec = msgpackCodec<unknown>();

interface Proposal {
  readonly replica: NodeId;
  readonly value: number;
  isApplied: boolean;
}

/**
 * Checks that a replica answers each of its own proposals when it applies it. To a client, a missing answer is just an
 * unknown outcome, which every other checker allows.
 *
 * Does not check: forwarded proposals, whose indexes the replica may never learn, or commands in sessions.
 */
export class AppliedIsAnswered implements Checker {
  readonly name = 'applied-is-answered';
  readonly property = 'No proposal times out after the replica on which it was made has applied it.';
  readonly watches = ['applied'] as const;
  hasExamined = false;
  readonly #pending = new Set<Proposal>();
  #finding: string | null = null;

  /** Returns a target whose proposals this checker follows. */
  follow(target: ClientTarget): ClientTarget {
    const propose: ClientTarget['propose'] = (replica, command, options) => {
      const answer = target.propose(replica, command, options);
      if (options.forward !== true) this.#track({ replica, value: command.value, isApplied: false }, answer);
      return answer;
    };
    return { ...target, propose };
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica' || world.observation.kind !== 'applied') return null;
    const own = [...this.#pending].filter(({ replica }) => replica === world.replica);
    const payload = own.length === 0 ? null : appliedCommand(world.observation);
    const command = payload && codec.decode(payload);
    const proposal = own.find(({ value }) => isKvCommand(command) && command.value === value);
    if (proposal !== undefined) this.hasExamined = proposal.isApplied = true;
    return this.#finding;
  }

  finish(): string | null {
    return this.#finding;
  }

  #track(proposal: Proposal, answer: Promise<unknown>): void {
    const onEnd = (ending: unknown): void => {
      this.#pending.delete(proposal);
      if (proposal.isApplied && ending instanceof OutcomeUnknown && ending.reason === 'timed-out')
        this.#finding ??= `${proposal.replica} applied its proposal of the value ${proposal.value}, and let it time out`;
    };
    this.#pending.add(proposal);
    answer.then(onEnd, onEnd);
  }
}
