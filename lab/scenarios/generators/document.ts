/**
 * A scenario as plain data with the keys of a scenario file. `toYaml` turns it into text for `parseScenario`.
 */
export interface ScenarioDocument {
  readonly name: string;
  readonly cluster: Settings & { readonly replicas: number };
  readonly network: Settings;
  readonly disk: Settings;
  readonly workload: Settings;
  /** The duration in seconds, an integer. */
  readonly duration: number;
  readonly timeline: readonly StepDocument[];
  readonly expect: Settings;
}

export type Settings = Readonly<Record<string, unknown>>;

/**
 * One fault on a scenario's timeline. `at` is its start and `for` its duration, in milliseconds. `fault`
 * holds its other settings as in a scenario file, such as `{ crash: 'leader' }`.
 */
export interface StepDocument {
  readonly at: number;
  readonly for?: number;
  readonly fault: Settings;
}

/** The value of `cluster.failover` with which the replicas notice a crash only at their election timeout. */
export const BY_TIMEOUT = { 'crashes-reported': '0%' } as const;

/** Whether the scenario has a step with one of these keys, such as `crash`. */
export const hasStep = ({ timeline }: ScenarioDocument, ...keys: string[]): boolean =>
  timeline.some(({ fault }) => keys.some((key) => key in fault));
