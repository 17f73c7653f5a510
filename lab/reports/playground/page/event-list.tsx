import { explain, traceOf } from '../explain.ts';
import type { Explanation } from '../explanation.ts';
import type { Step } from '../step.ts';

const ITEMS_MAX = 100;
/** Beyond this many items, the list of events shows only the news, so that minor steps cannot push them out. */
const DETAILED_ITEMS = 30;
/** The latest news explains the playback for this many steps. */
const SCANNED_STEPS_MAX = 2_000;

interface Item {
  /**
   * The number of the simulation step that this item of the event list shows, or of the latest step if the
   * item combines several.
   */
  readonly number: number;
  readonly step: Step;
  readonly explanation: Explanation;
  /** Whether the item combines the minor steps that follow each other. */
  readonly isFolded: boolean;
  count: number;
}

const explanations = new WeakMap<Step, Explanation>();

function explanationOf(step: Step): Explanation {
  const cached = explanations.get(step) ?? explain(step);
  explanations.set(step, cached);
  return cached;
}

/**
 * Returns the items of the playground's event list, newest first. Consecutive routine steps, such as
 * heartbeats, are combined into one item.
 */
function itemsOf(steps: readonly Step[]): Item[] {
  const items: Item[] = [];
  for (let number = steps.length; number > 0 && items.length < ITEMS_MAX; number -= 1) {
    const step = steps[number - 1] as Step;
    const explanation = explanationOf(step);
    const { importance } = explanation;
    const isFolded = items.length < DETAILED_ITEMS ? importance === 'routine' : importance !== 'news';
    const last = items.at(-1);
    if (isFolded && last?.isFolded) last.count += 1;
    else items.push({ number, step, explanation, isFolded, count: 1 });
  }
  return items;
}

/** Explains a step: what happened, which Raft rule applied, and the core's trace of its input and effects. */
export function CurrentStep({ step }: { readonly step: Step | null }) {
  if (step === null) return <p class="now">The replicas have just started, and there is no leader yet.</p>;
  const { summary, rule } = explanationOf(step);
  const { input, did } = traceOf(step);
  return (
    <div class="now">
      <p>
        <strong>{summary}.</strong> {rule !== null && `${rule}.`}
      </p>
      <pre>{[input, ...did.map((line) => `  ${line}`)].join('\n')}</pre>
    </div>
  );
}

export function EventList({
  steps,
  goTo,
}: {
  readonly steps: readonly Step[];
  readonly goTo: (steps: number) => void;
}) {
  return (
    <section class="story">
      <h2 id="story">What happened</h2>
      <ol aria-labelledby="story">
        {itemsOf(steps).map(({ number, step, explanation, isFolded, count }) => (
          <li key={number} class={isFolded ? 'routine' : explanation.importance}>
            <button type="button" onClick={() => goTo(number)} title="Go back to this moment">
              <span class="at">{step.atMs} ms</span>
              {count > 1 ? `Heartbeats and other routine steps (${count})` : explanation.summary}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

/**
 * Returns the latest step that changed roles, commitment or membership, or was a user action. Returns null if
 * no recent step did.
 */
export function latestMajorStep(steps: readonly Step[]): Step | null {
  const end = Math.max(0, steps.length - SCANNED_STEPS_MAX);
  for (let at = steps.length - 1; at >= end; at -= 1) {
    const step = steps[at];
    if (step !== undefined && explanationOf(step).importance === 'news') return step;
  }
  return null;
}

/** Returns the sentence that a screen reader announces for a step. */
export function screenReaderText(step: Step | null): string {
  return step === null ? '' : `${explanationOf(step).summary}.`;
}
