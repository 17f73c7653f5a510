import type { SessionToken } from '../../../src/node/sessions/session-token.ts';
import type { ServingNode, ServingSession } from '../client-target.ts';
import type { OperatedNode } from '../machine.ts';
import type { Answers } from './replica-answers.ts';
import type { ReplicaProcess } from './replica-process.ts';

/** An IPC stub for a node in another process, with the methods that the lab calls. */
export class RemoteNode
  implements ServingNode, Pick<OperatedNode, 'changeMembership' | 'transferLeadership'>
{
  readonly #process: ReplicaProcess;

  constructor(process: ReplicaProcess) {
    this.#process = process;
  }

  propose(...asked: Parameters<ServingNode['propose']>): ReturnType<ServingNode['propose']> {
    return this.#call('propose', asked);
  }

  read(...asked: Parameters<ServingNode['read']>): ReturnType<ServingNode['read']> {
    return this.#call('read', asked);
  }

  async session({ resume, ...options }: Parameters<ServingNode['session']>[0]): Promise<ServingSession> {
    const token: SessionToken = resume ?? (await this.#call('openSession', [options]));
    return {
      token,
      propose: (...asked) => this.#call('proposeInSession', [token, ...asked]),
      retry: (...asked) => this.#call('retryInSession', [token, ...asked]),
    };
  }

  changeMembership(
    ...asked: Parameters<OperatedNode['changeMembership']>
  ): ReturnType<OperatedNode['changeMembership']> {
    return this.#call('changeMembership', asked);
  }

  transferLeadership(
    ...asked: Parameters<OperatedNode['transferLeadership']>
  ): ReturnType<OperatedNode['transferLeadership']> {
    return this.#call('transferLeadership', asked);
  }

  #call<Method extends keyof Answers>(
    method: Method,
    args: readonly unknown[],
  ): Promise<Awaited<ReturnType<Answers[Method]>>> {
    return this.#process.call(method, args) as Promise<Awaited<ReturnType<Answers[Method]>>>;
  }
}
