// The type of a timeline's step as a scenario file spells it. The scenario's parser checks the values.
import type { RotPlaces, RotTarget, triggers } from '../../../model/scenario/scenario.ts';

/** A step of a scenario's timeline: one fault, and optionally its timing. See docs/reference/scenarios.md. */
export type FaultStep = Timing & OneOf<Faults>;

export type ReplicaId = `n${number}`;
export type WorkerId = `w${number}`;

type Duration = `${number}${'ms' | 's' | 'm' | 'h'}`;
type Durations = Duration | `${Duration}..${Duration}`;
type Size = `${number}${'B' | 'KiB' | 'MiB' | 'GiB'}`;
type Ids = ReplicaId | readonly ReplicaId[];
type Replicas =
  | Ids
  | 'leader'
  | 'follower'
  | `${number | 'one' | 'all'} follower${'' | 's'}`
  | `${number | 'one'} random`
  | WorkerId
  | readonly WorkerId[]
  | `${number | 'one' | 'all'} worker${'' | 's'}`
  | 'minority'
  | 'majority'
  | 'all'
  | 'it';

type On<Settings = unknown> = { readonly on: Replicas } & Readonly<Partial<Settings>>;

type OneOf<All> = {
  [Name in keyof All]: { readonly [Key in Name]: All[Key] } & {
    readonly [Key in Exclude<keyof All, Name>]?: never;
  };
}[keyof All];

interface Timing {
  /** The delay after the call of `inject`. Default: none. */
  readonly at?: Duration;
  /** Default: until it is healed, or the script ends. */
  readonly for?: Duration;
  readonly every?: Duration;
  readonly times?: number;
  /** The event to wait for. The selector `it` means the replica on which it occurs. */
  readonly when?: (typeof triggers)[number];
}

interface Faults {
  partition:
    | Replicas
    | 'bridge'
    | 'ring'
    | readonly (readonly (ReplicaId | WorkerId)[])[]
    | On<{ from: Replicas; direction: 'both' | 'outgoing' | 'incoming'; flap: Durations }>
    | { readonly shape: 'bridge' | 'ring'; readonly on?: Replicas; readonly flap?: Durations };
  network: On<{
    from: Replicas;
    latency: Durations;
    loss: `${number}%`;
    duplicate: `${number}%`;
    bandwidth: Size;
  }>;
  disk: On<{
    fail: 'read' | 'write' | 'sync';
    times: number;
    hang: true;
    latency: Durations;
    full: true | Size;
    rot: RotTarget;
    places: RotPlaces;
  }>;
  clock: On<{ offset: Duration; date: Duration; rate: number }>;
  crash: Replicas | On<{ power: boolean; moves: boolean }>;
  close: Replicas | On;
  pause: Replicas | On;
  suspend: Replicas | On;
  wipe: Replicas | On<{ joins: boolean }>;
  'state-machine': On<{ hang: true; latency: Durations; throw: number }>;
  'transfer-leadership': Replicas | On;
  membership: {
    readonly add?: Ids;
    readonly 'add-learners'?: Ids;
    readonly promote?: Ids;
    readonly demote?: Replicas;
    readonly remove?: Replicas;
    readonly replace?: Readonly<Record<ReplicaId, ReplicaId>>;
    readonly update?: Replicas;
    readonly any?: number;
  };
  upgrade: On & { readonly do: 'deploy' | 'activate'; readonly version: number };
}
