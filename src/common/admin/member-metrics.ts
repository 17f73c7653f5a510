/** The answer to the admin operation `metrics`. */
export interface MemberMetrics<Metrics> {
  readonly release: string;
  /** The member's monotonic time in milliseconds, by which two answers of one boot give a rate. */
  readonly timeMs: number;
  readonly metrics: Metrics;
}
