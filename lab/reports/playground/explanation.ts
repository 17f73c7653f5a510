export interface Explanation {
  /** One sentence that says what happened, without the final full stop. */
  readonly summary: string;
  /**
   * The Raft rule that explains this playground step, with its section in the Raft paper or dissertation.
   * Null if the step needs no explanation.
   */
  readonly rule: string | null;
  /**
   * How prominently the step is shown. `news` is a change of role, commit index or membership, or a user
   * action. `routine` is a recurring step such as a heartbeat. All other steps are `detail`.
   */
  readonly importance: 'news' | 'detail' | 'routine';
}

const withImportance =
  (importance: Explanation['importance']) =>
  (summary: string, rule: string | null = null): Explanation => ({ summary, rule, importance });

export const major = withImportance('news');
export const detail = withImportance('detail');
export const routine = withImportance('routine');

/** Capitalizes the first letter, so that a lower-case message from the Raft core can start a sentence. */
export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
