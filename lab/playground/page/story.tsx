import type { Step } from '../step.ts';
import { tell, wordsOf } from '../tell.ts';
import type { Told } from '../told.ts';

const ITEMS = 40;
/**
 * The number of recent steps to scan. An idle cluster produces many heartbeats and few events worth showing.
 */
const LOOKED_AT = 2_000;

interface Item {
  /** The number of the step, or of the latest one if the item combines several. */
  readonly number: number;
  readonly step: Step;
  readonly told: Told;
  readonly count: number;
}

const explanations = new WeakMap<Step, Told>();

function toldOf(step: Step): Told {
  const known = explanations.get(step) ?? tell(step);
  explanations.set(step, known);
  return known;
}

/**
 * Returns the items of the event list, newest first. Consecutive routine steps are combined into one item.
 */
function itemsOf(steps: readonly Step[]): Item[] {
  const items: Item[] = [];
  const end = Math.max(0, steps.length - LOOKED_AT);
  for (let number = steps.length; number > end && items.length < ITEMS; number -= 1) {
    const step = steps[number - 1];
    if (step === undefined) break;
    const told = toldOf(step);
    const last = items.at(-1);
    if (told.weight === 'routine' && last?.told.weight === 'routine') {
      items[items.length - 1] = { ...last, count: last.count + 1 };
    } else items.push({ number, step, told, count: 1 });
  }
  return items;
}

/** Explains a step: what happened, which Raft rule applied, and the core's trace of its input and effects. */
export function Now({ step }: { readonly step: Step | null }) {
  if (step === null) return <p class="now">The replicas have just started, and there is no leader yet.</p>;
  const { what, rule } = toldOf(step);
  const { heard, did } = wordsOf(step);
  return (
    <div class="now">
      <p>
        <strong>{what}.</strong> {rule !== null && `${rule}.`}
      </p>
      <pre>{[heard, ...did.map((line) => `  ${line}`)].join('\n')}</pre>
    </div>
  );
}

export function Story({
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
        {itemsOf(steps).map(({ number, step, told, count }) => (
          <li key={number} class={told.weight}>
            <button type="button" onClick={() => goTo(number)} title="Go back to this moment">
              <span class="at">{step.atMs} ms</span>
              {count > 1 ? `Heartbeats and other routine steps (${count})` : told.what}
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
export function latestNews(steps: readonly Step[]): Step | null {
  const end = Math.max(0, steps.length - LOOKED_AT);
  for (let at = steps.length - 1; at >= end; at -= 1) {
    const step = steps[at];
    if (step !== undefined && toldOf(step).weight === 'news') return step;
  }
  return null;
}

/** Returns the sentence that a screen reader announces for a step. */
export function spoken(step: Step | null): string {
  return step === null ? '' : `${toldOf(step).what}.`;
}
