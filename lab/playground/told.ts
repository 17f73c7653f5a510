export interface Told {
  /** One sentence that says what happened, without the final full stop. */
  readonly what: string;
  /** The Raft rule that applied, with its reference. Null if the step needs no explanation. */
  readonly rule: string | null;
  /**
   * `news` is a change of role, commitment or membership, or a user action. `routine` is a recurring step
   * such as a heartbeat. All other steps are `detail`.
   */
  readonly weight: 'news' | 'detail' | 'routine';
}

export const news = (what: string, rule: string | null = null): Told => ({ what, rule, weight: 'news' });
export const detail = (what: string, rule: string | null = null): Told => ({ what, rule, weight: 'detail' });
export const routine = (what: string, rule: string | null = null): Told => ({
  what,
  rule,
  weight: 'routine',
});

/** Capitalizes the first letter, so that a reason from the core can start a sentence. */
export function upper(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
