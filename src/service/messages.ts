import type { Metrics } from '../metrics/catalogue.ts';
import type { DirectTarget } from '../sqlite/database/protocol/direct-address.ts';
import type { ServiceGroup } from './options.ts';
import type { Port } from './platform.ts';

/** The questions that the application's thread can ask of its member, with their answers. A `DirectTarget` asks for its address. */
export interface Answers extends Readonly<Record<DirectTarget, string | null>> {
  /** Why the member is not ready, for each group that is not. */
  readonly problems: readonly string[];
  /** The problems for which `start` waits. */
  readonly obstacles: readonly string[];
  readonly metrics: readonly (readonly [group: string, metrics: Metrics])[];
}

export type ToMember =
  | { readonly kind: 'ask'; readonly id: number; readonly question: keyof Answers }
  | { readonly kind: 'dial'; readonly group: string; readonly port: Port }
  | { readonly kind: 'close' };

export interface Opened {
  readonly address: string;
  readonly groups: readonly ServiceGroup[];
  /** Whether the application's state machine has codecs, which its client needs too. */
  readonly hasCodecs: boolean;
  /** Whether this is a standalone member with a secret in its directory. */
  readonly hasOwnSecret?: boolean;
}

export type FromMember =
  | { readonly kind: 'isolated'; readonly group: ServiceGroup; readonly error: unknown }
  | ({ readonly kind: 'opened' } & Opened)
  | { readonly kind: 'answer'; readonly id: number; readonly answer: Answers[keyof Answers] }
  | {
      readonly kind: 'log';
      readonly level: 'info' | 'warn' | 'error';
      readonly fields: object;
      readonly text: string;
    }
  | { readonly kind: 'event'; readonly group: string | null; readonly name: string; readonly event: object }
  /** The member did not open, or the replica of `group` has stopped. */
  | { readonly kind: 'failed'; readonly error: unknown; readonly group?: string }
  | { readonly kind: 'closed' };
