/** The edit that a user makes to a program of the previous release, because this release breaks that program on purpose. */
export interface UpgradeStep {
  /** Words from the column "Change" of one row in the changelog's section "Before you upgrade". */
  readonly change: string;
  /** The previous release's README, or one of its files in `docs/guide`, `examples` or `scenarios`. */
  readonly file: string;
  /** Every occurrence of this text in the file is replaced with `after`. */
  readonly before: string;
  readonly after: string;
}

/** The tests in this folder apply these edits before they run the programs. A release empties the list. */
export const upgradeSteps: readonly UpgradeStep[] = [];
