/** A range of durations with both ends inclusive. A fixed duration has `fromMs === toMs`. */
export interface DurationRange {
  readonly fromMs: number;
  readonly toMs: number;
}
