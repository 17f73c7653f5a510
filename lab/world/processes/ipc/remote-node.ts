import type { SessionToken } from '../../../../src/node/sessions/session-token.ts';
import type { ServingNode, ServingSession } from '../../client-target.ts';
import type { OperatedNode } from '../../machine.ts';
import type { ReplicaProcess } from '../replica-process.ts';
import type { CallHandlers } from './call-handlers.ts';

/** An IPC stub for a node in another process, with the methods that the lab calls. */
export class RemoteNode
  implements ServingNode, Pick<OperatedNode, 'changeMembership' | 'transferLeadership'>
{
  readonly #process: ReplicaProcess;

  constructor(process: ReplicaProcess) {
    this.#process = process;
  }

  propose(...params: Parameters<ServingNode['propose']>): ReturnType<ServingNode['propose']> {
    return this.#call('propose', params);
  }

  read(...params: Parameters<ServingNode['read']>): ReturnType<ServingNode['read']> {
    return this.#call('read', params);
  }

  async session({ resume, ...options }: Parameters<ServingNode['session']>[0]): Promise<ServingSession> {
    const token: SessionToken = resume ?? (await this.#call('openSession', [options]));
    return {
      token,
      propose: (...params) => this.#call('proposeInSession', [token, ...params]),
      retry: (...params) => this.#call('retryInSession', [token, ...params]),
    };
  }

  changeMembership(
    ...params: Parameters<OperatedNode['changeMembership']>
  ): ReturnType<OperatedNode['changeMembership']> {
    return this.#call('changeMembership', params);
  }

  transferLeadership(
    ...params: Parameters<OperatedNode['transferLeadership']>
  ): ReturnType<OperatedNode['transferLeadership']> {
    return this.#call('transferLeadership', params);
  }

  #call<Method extends keyof CallHandlers>(
    method: Method,
    args: readonly unknown[],
  ): Promise<Awaited<ReturnType<CallHandlers[Method]>>> {
    return this.#process.call(method, args) as Promise<Awaited<ReturnType<CallHandlers[Method]>>>;
  }
}
