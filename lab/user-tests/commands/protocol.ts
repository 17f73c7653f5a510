import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { deserialize, serialize } from 'node:v8';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { DurationRange } from '../../model/scenario/values/duration-range.ts';
import type { Effect } from '../../worlds/faults/effects.ts';
import type { FaultRequest, Routes } from '../../worlds/world/processes/ipc/messages.ts';
import type { RecordedObservation } from '../../worlds/world/processes/recording/observation-record.ts';
import type { Question } from '../../worlds/world/subjects/questions.ts';

/** The settings of the preload, which reach it as JSON in an environment variable. */
export interface PreloadSetup {
  /** The value of KONTIKI_ENDPOINTS. */
  readonly endpoints: string;
  readonly routes: Routes;
  /** The file in which the preload gives its reason for ending a program. */
  readonly refusalFile: string;
  /** Null for the test, which may only be a client. */
  readonly member: MemberSetup | null;
}

export interface MemberSetup {
  readonly id: NodeId;
  readonly directory: string;
  readonly listen: string;
  /** The socket on which the lab waits for the member. */
  readonly socket: string;
  /** Null if the scenario changes no clock. */
  readonly clockFile: string | null;
  /** The file to which each process that dies of an uncaught error appends a `Death`, as a line of JSON. */
  readonly deathsFile: string;
  readonly diskLatency: DurationRange;
  readonly seed: number;
}

export interface Death {
  readonly pid: number;
  /** The name and the message of the error. */
  readonly headline: string;
  /** The error as Node.js prints it, with its stack and its causes. */
  readonly details: string;
}

/** The first message of an agent. */
export interface Greeting {
  readonly kind: 'greeting';
  readonly pid: number;
  /** Whether `start()` has opened the replicas, and not the program itself. */
  readonly isService: boolean;
  /** The directory whose files count towards the capacity of a full disk. */
  readonly volume: string;
}

export type ToAgent =
  | ({ readonly kind: 'inject' } & FaultRequest)
  | { readonly kind: 'heal'; readonly id: number }
  /** Follows the faults that were active before the process began. */
  | { readonly kind: 'start' }
  | {
      readonly kind: 'ask';
      readonly id: number;
      readonly group: string;
      readonly question: Question;
      readonly to: NodeId | undefined;
    };

export type FromAgent =
  | Greeting
  | { readonly kind: 'seen'; readonly group: string; readonly observation: RecordedObservation }
  | { readonly kind: 'effect'; readonly effect: Effect }
  | { readonly kind: 'fault-fired'; readonly id: number }
  | { readonly kind: 'answer'; readonly id: number; readonly answer?: unknown; readonly error?: string };

/** Ends each message, so that a line that a kill has cut short is recognized. */
const END = '.';

/** Passes the messages from a socket to `receive`, and returns the function that sends one. */
export function exchangeMessages<In, Out>(
  socket: Socket,
  receive: (message: In) => void,
): (message: Out) => void {
  // Processes are killed on purpose, and `close` follows each error.
  socket.on('error', () => {});
  createInterface({ input: socket })
    .on('error', () => {})
    .on(
      'line',
      (line) => line.endsWith(END) && receive(deserialize(Buffer.from(line.slice(0, -1), 'base64'))),
    );
  return (message) => void socket.write(`${serialize(message).toString('base64')}${END}\n`);
}
