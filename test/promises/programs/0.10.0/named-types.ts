import type { MemberStatus } from 'kontiki/client';
import type { Injection, RunResult } from 'kontiki/lab';

// The fields that 0.10.0 added, as a user reads them. This file is only compiled.

export const startingSecondsOf = ({ startingMs = 0 }: MemberStatus): number => startingMs / 1000;

export const lineOf = ({ line }: Injection): number | undefined => line;

export function caveatsOf(run: RunResult): string[] {
  const { excusedOutages = [], longestUnavailableIsTimeout, rate, variant = {} } = run;
  return [
    ...Object.entries(variant).map(([setting, value]) => `${setting}=${value.trim()}`),
    ...excusedOutages.map(({ fromMs, toMs, excuse }) => `${toMs - fromMs} ms: ${excuse.trim()}`),
    ...(longestUnavailableIsTimeout === true ? ['the timeout decided the longest outage'] : []),
    ...(rate !== undefined && rate.achieved < rate.planned ? ['the load was lighter than planned'] : []),
  ];
}
