/** The reports of lost peers that replicas get, and which replicas act on them. Shares are in thousandths. */
export interface FailoverSpec {
  readonly crashesReportedPerMille: number;
  readonly cutsReportedPerMille: number;
  readonly disabledPerMille: number;
  readonly withoutLeasesPerMille: number;
}
