// The first run with workers has everything. The runs after it leave out what that run has not used, and what their faults do not
// aim at. A fault can lead a worker or the script to such a part after all, and the run is then repeated with it.

/** The parts that a run leaves out. */
export interface Savings {
  /** The cluster has one node. */
  readonly followers: boolean;
  /** The group of the workers' keys, locks and jobs does not start. */
  readonly coordination: boolean;
  /** The checkers of Kontiki itself do not run, which changes no event. */
  readonly checkers: boolean;
}

/** The parts that a run has used. */
export type Uses = Pick<Savings, 'followers' | 'coordination'>;

export const NO_SAVINGS: Savings = { followers: false, coordination: false, checkers: false };

export const lacksAny = (savings: Savings, uses: Uses): boolean =>
  (savings.followers && uses.followers) || (savings.coordination && uses.coordination);

export const keeping = (savings: Savings, uses: Uses): Savings => ({
  ...savings,
  followers: savings.followers && !uses.followers,
  coordination: savings.coordination && !uses.coordination,
});
