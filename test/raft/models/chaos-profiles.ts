import type { RaftOptions } from '../../../src/raft/options.ts';

/** The relative probability of each action in a random run. */
export interface Weights {
  readonly deliver: number;
  readonly drop: number;
  readonly duplicate: number;
  readonly persist: number;
  readonly tick: number;
  readonly propose: number;
  readonly apply: number;
  readonly load: number;
  readonly crash: number;
  readonly restart: number;
  readonly failWrite: number;
  readonly jump: number;
  readonly partition: number;
  readonly compact: number;
  readonly restore: number;
  readonly read: number;
  readonly transfer: number;
  readonly stall: number;
  readonly pause: number;
  /** Changes the rate of a replica's clock, within the limit set by `clockDriftMaxRatio`. */
  readonly drift: number;
  /** Steps a replica's clock far enough for the core to detect the jump. */
  readonly step: number;
  /** Partitions the leader away, usually right after a transfer, restart, clock step or pause. */
  readonly ambush: number;
  /** Crashes a replica and removes entries from its disk. */
  readonly damage: number;
  /** Asks a peer for the entries that a damaged replica lost. */
  readonly repair: number;
  /** Toggles a replica's disk between nearly full and having space. */
  readonly fill: number;
}

export interface Profile {
  readonly weights: Weights;
  readonly options: Partial<RaftOptions>;
  /** The most time that passes in one tick, in milliseconds. */
  readonly tickMs: number;
  /** Allows more than a minority of the disks to be damaged at the same time. */
  readonly damagesAll?: boolean;
}

const rough: Weights = {
  deliver: 900,
  drop: 30,
  duplicate: 30,
  persist: 450,
  tick: 140,
  propose: 100,
  apply: 150,
  load: 100,
  crash: 2,
  restart: 10,
  failWrite: 2,
  jump: 1,
  partition: 3,
  compact: 8,
  restore: 60,
  read: 60,
  transfer: 2,
  stall: 12,
  pause: 0,
  drift: 0,
  step: 0,
  ambush: 0,
  damage: 0,
  repair: 0,
  fill: 0,
};

const damaging = { ...rough, crash: 6, restart: 40, damage: 6, repair: 80, partition: 8, propose: 140 };

export const profiles = {
  calm: {
    weights: {
      ...rough,
      drop: 10,
      duplicate: 10,
      crash: 0,
      failWrite: 0,
      jump: 0,
      partition: 0,
      propose: 200,
    },
    options: {},
    tickMs: 40,
  },
  rough: { weights: rough, options: {}, tickMs: 40 },
  /** Disables pre-vote and CheckQuorum, which produces many leaders and conflicting logs. */
  turbulent: {
    weights: { ...rough, duplicate: 150, crash: 5, restart: 20, partition: 12 },
    options: { preVote: false, checkQuorum: false, clockGapMs: 100_000 },
    tickMs: 60,
  },
  /**
   * Exercises leases with clock drift within the declared bound, process pauses and frequent leader changes.
   */
  leases: {
    weights: {
      ...rough,
      persist: 700,
      apply: 250,
      tick: 200,
      read: 200,
      propose: 120,
      transfer: 12,
      stall: 12,
      pause: 25,
      drift: 10,
      step: 2,
      ambush: 15,
      jump: 0,
      crash: 4,
      restart: 25,
      partition: 4,
      failWrite: 1,
      compact: 2,
    },
    options: { clockDriftMaxRatio: 0.4 },
    tickMs: 40,
  },
  /** Disks lose acknowledged entries, on a minority of the replicas at a time. */
  damaged: {
    weights: damaging,
    options: { clockGapMs: 100_000 },
    tickMs: 40,
  },
  /** Like `damaged`, and in addition any number of disks can be nearly full. */
  crowded: {
    weights: { ...damaging, fill: 12, transfer: 8 },
    options: { clockGapMs: 100_000 },
    tickMs: 40,
  },
  /** Like `damaged`, but any number of disks can be damaged at the same time. */
  ruined: { weights: damaging, options: { clockGapMs: 100_000 }, tickMs: 40, damagesAll: true },
} satisfies Record<string, Profile>;
