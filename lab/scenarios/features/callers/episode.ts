import type { Client } from '../../../../src/client/client.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { CallerModel } from './caller-model.ts';

export type AnyClient = Client<unknown, unknown, unknown, unknown>;

/** The caller of one drawn call. */
export interface Episode {
  readonly caller: CallerModel;
  readonly client: AnyClient;
  readonly random: SimulatedRandom;
  /** Runs `end` after a while, to end a watch or a subscription. */
  readonly endLater: (end: () => unknown) => void;
}

/** The calls of one group. */
export interface GroupCalls {
  /** Makes one drawn call, and judges it. */
  make(episode: Episode): Promise<unknown>;
  /** Reads the whole state with all rights, in the terms of `JudgedCall.adds`. */
  readState(client: Pick<AnyClient, 'propose' | 'read' | 'subscribe'>): Promise<string[]>;
}
