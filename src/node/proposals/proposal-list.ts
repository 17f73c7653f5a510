import { bytesOf, type QueuedProposal } from './queued-proposal.ts';

/** The proposals that wait in one place, with their total size. Those of one priority are in call order. */
export class ProposalList {
  /** Only this class changes the fields. */
  all: QueuedProposal[] = [];
  bytes = 0;
  highPriorityBytes = 0;
  /** False only if no proposal has high priority. */
  hasHighPriority = false;

  get length(): number {
    return this.all.length;
  }

  add(proposal: QueuedProposal): void {
    this.all.push(proposal);
    this.bytes += proposal.payload.length;
    if (proposal.isHighPriority) this.highPriorityBytes += proposal.payload.length;
    this.hasHighPriority ||= proposal.isHighPriority;
  }

  /** Takes back proposals that no leader has appended or will append. They are older, so they go first. */
  addFirst(proposals: readonly QueuedProposal[]): void {
    for (const { request } of proposals) request.inLog = false;
    for (const proposal of [...proposals, ...this.takeAll()]) this.add(proposal);
  }

  take(count: number): QueuedProposal[] {
    const taken = this.all.splice(0, count);
    this.bytes -= bytesOf(taken);
    this.highPriorityBytes -= bytesOf(taken.filter(({ isHighPriority }) => isHighPriority));
    return taken;
  }

  /** Empties the list, and returns the proposals whose callers are still waiting. */
  takeAll(): QueuedProposal[] {
    this.bytes = 0;
    this.highPriorityBytes = 0;
    this.hasHighPriority = false;
    return this.all.splice(0).filter(({ request }) => !request.settled);
  }

  /** Forgets the proposals whose callers have left, wherever they are in the list. */
  forgetAllSettled(): void {
    this.addFirst(this.takeAll());
  }

  /** Forgets only the oldest proposals whose callers have left, because every refusal calls it. */
  forgetSettled(): void {
    const first = this.all.findIndex(({ request }) => !request.settled);
    this.take(first < 0 ? this.length : first);
  }
}
