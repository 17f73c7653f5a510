import { z } from 'zod';
import type { ScenarioDocument } from '../../scenarios/generators/document.ts';
import type { Violation } from '../../worlds/checkers/checker.ts';
import { type Candidate, readDocument } from './candidate.ts';
import type { FailureRate } from './counterexample-file.ts';

/** The results of one shard of a campaign. `kontiki fuzz --json` writes them, and `kontiki merge` reads them. */
export interface ShardResult {
  /** The `buildDigest` of the code that ran. */
  readonly build: string;
  readonly seed: number;
  readonly shard: { readonly part: number; readonly of: number };
  /** Whether a signal ended the fuzzing before its time or its runs were used up. */
  readonly interrupted: boolean;
  readonly runs: number;
  /** How many of the runs neither passed nor failed. */
  readonly inconclusive: number;
  readonly virtualMs: number;
  readonly wallMs: number;
  /** The number of injected faults, by kind. */
  readonly injected: Readonly<Record<string, number>>;
  /** The feature of `--focus`, if any. */
  readonly focus?: string | undefined;
  /** These three are as in `Progress`. */
  readonly planned: number;
  readonly missed: number;
  readonly situations: Readonly<Record<string, number>>;
  readonly counterexamples: readonly Counterexample[];
}

/** One kind of violation, with the smallest scenario that shows it. */
export interface Counterexample {
  /** The key from `bucketOf`. */
  readonly kind: string;
  /** The number of runs that had this kind of violation. */
  readonly times: number;
  readonly candidate: Candidate;
  readonly violation: Violation;
  readonly failureRate: FailureRate | null;
}

const header = { format: 'kontiki-fuzz-result', version: 1 } as const;

export function formatShardResult(result: ShardResult): string {
  return `${JSON.stringify({ ...header, ...result }, null, 2)}\n`;
}

const count = z.int().nonnegative();
const schema = z.object({
  format: z.literal(header.format),
  version: z.literal(header.version),
  build: z.string(),
  seed: count,
  shard: z
    .object({ part: z.int().min(1), of: z.int().max(999_999) })
    .refine(({ part, of }) => part <= of, 'the part exceeds the total'),
  interrupted: z.boolean(),
  runs: count,
  inconclusive: count,
  virtualMs: z.number().nonnegative(),
  wallMs: count,
  injected: z.record(z.string(), count),
  focus: z.string().optional(),
  planned: count,
  missed: count,
  situations: z.record(z.string(), count),
  counterexamples: z.array(
    z.object({
      kind: z.string(),
      times: count,
      candidate: z.object({
        document: z.custom<ScenarioDocument>(isScenario, 'not a scenario for this version of Kontiki'),
        seed: count,
      }),
      // The name of the checker becomes part of a file name.
      violation: z.object({ checker: z.string().regex(/^[\w -]+$/), message: z.string(), atMs: z.number() }),
      failureRate: z.object({ failed: count, seeds: count }).nullable(),
    }),
  ),
});

/** Parses the text that `formatShardResult` wrote. Returns the reason if the text is invalid. */
export function parseShardResult(text: string): ShardResult | string {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return 'invalid JSON';
  }
  const { data, error } = schema.safeParse(value);
  const [issue] = error?.issues ?? [];
  return data ?? `an invalid ${issue?.path.join('.') || 'value'} (${issue?.message})`;
}

function isScenario(value: unknown): boolean {
  try {
    return readDocument(value as ScenarioDocument) !== null;
  } catch {
    return false;
  }
}
