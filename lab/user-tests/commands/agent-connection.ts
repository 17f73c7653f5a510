import type { Socket } from 'node:net';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Answer, Question } from '../../worlds/world/subjects/questions.ts';
import { exchangeMessages, type FromAgent, type ToAgent } from './protocol.ts';

export type AgentReport = Exclude<FromAgent, { readonly kind: 'answer' }>;

/** The lab's connection to the agent in one member. */
export class AgentConnection {
  readonly send: (message: ToAgent) => void;
  /** Resolves once the member's thread has ended, and all its reports have been read. */
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  readonly #pending = new Map<number, (reply: { answer?: unknown; error?: string }) => void>();
  #lastId = 0;

  constructor(socket: Socket, onReport: (report: AgentReport) => void) {
    this.#socket = socket;
    this.send = exchangeMessages(socket, (message: FromAgent) => {
      if (message.kind === 'answer') this.#pending.get(message.id)?.(message);
      else onReport(message);
    });
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
    socket.once('close', () => {
      for (const settle of this.#pending.values()) settle({ error: 'its member has ended' });
    });
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed;
  }

  ask<Name extends Question>(group: string, question: Name, to?: NodeId): Promise<Answer<Name>> {
    const id = ++this.#lastId;
    this.send({ kind: 'ask', id, group, question, to });
    return new Promise((resolve, reject) => {
      this.#pending.set(id, ({ answer, error }) => {
        this.#pending.delete(id);
        if (error === undefined) resolve(answer as Answer<Name>);
        else reject(new Error(error));
      });
    });
  }

  close(): void {
    this.#socket.destroy();
  }
}
