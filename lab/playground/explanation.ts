export interface Explanation {
  /** One sentence that says what happened, without the final full stop. */
  readonly summary: string;
  /** The Raft rule that applied, with its reference. Null if the step needs no explanation. */
  readonly rule: string | null;
  /**
   * `news` is a change of role, commitment or membership, or a user action. `routine` is a recurring step
   * such as a heartbeat. All other steps are `detail`.
   */
  readonly importance: 'news' | 'detail' | 'routine';
}

const withImportance =
  (importance: Explanation['importance']) =>
  (summary: string, rule: string | null = null): Explanation => ({ summary, rule, importance });

export const major = withImportance('news');
export const detail = withImportance('detail');
export const routine = withImportance('routine');

/** Capitalizes the first letter, so that a reason from the core can start a sentence. */
export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
