import { changed, type StateParts } from '../state-parts.ts';
import type { Deed } from './operations.ts';
import type { Step } from './steps.ts';

const LINES_AROUND = 7;
const DEEDS_MAX = 12;

export interface Moment {
  readonly atMs: number;
  /** The steps around this moment, in order. Null if they were omitted from the page. */
  readonly steps: readonly Step[] | null;
  readonly states: ReadonlyMap<string, StateParts> | null;
  /** The client operations pending at this moment. */
  readonly deeds: readonly Deed[];
}

/**
 * Shows the details at the cursor: each replica's state with the latest changes highlighted, the pending
 * operations, and the surrounding steps.
 */
export function showMoment(
  { atMs, steps, states, deeds }: Moment,
  { panel, replay, go }: { panel: HTMLElement; replay: string | null; go: (atMs: number) => void },
): void {
  const heading = make('h2', {}, `At ${(atMs / 1000).toFixed(6)} s`);
  if (steps === null || states === null) {
    const from = Math.max(0, Math.floor(atMs / 1000) - 1);
    const how = replay === null ? '' : ` To print them, run: ${replay} --from ${from}s --until ${from + 2}s`;
    const told = make('p', {}, `The steps around this time were omitted from this page.${how}`);
    panel.replaceChildren(heading, told, deedsOf(deeds));
    return;
  }
  panel.replaceChildren(
    heading,
    tableOf(states, newsAt(atMs, steps)),
    deedsOf(deeds),
    listOf(steps, atMs, go),
  );
}

const endings: Readonly<Record<string, string>> = { f: ', failed', u: ', unknown outcome' };

function deedsOf(deeds: readonly Deed[]): HTMLElement {
  const told = deeds
    .slice(0, DEEDS_MAX)
    .map(
      ({ what, calledMs, tookMs, outcome }) =>
        `${what} (from ${(calledMs / 1000).toFixed(3)} s, ${tookMs.toFixed(1)} ms${endings[outcome] ?? ''})`,
    );
  if (deeds.length > DEEDS_MAX) told.push(`${deeds.length - DEEDS_MAX} more`);
  return make('p', {}, `Pending operations: ${told.join('; ') || 'none'}.`);
}

function newsAt(atMs: number, steps: readonly Step[]): ReadonlyMap<string, StateParts> {
  const news = new Map<string, StateParts>();
  for (const step of steps) {
    if (step.atMs === atMs && step.news !== null)
      news.set(step.replica, changed(news.get(step.replica) ?? new Map(), step.news));
  }
  return news;
}

function tableOf(
  states: ReadonlyMap<string, StateParts>,
  news: ReadonlyMap<string, StateParts>,
): HTMLElement {
  const rows = [...states].sort().map(([replica, parts]) => {
    const told = [...parts].flatMap(([subject, part]) => [
      news.get(replica)?.has(subject) ? make('mark', {}, part) : part,
      ' ',
    ]);
    return make('tr', {}, make('th', { scope: 'row' }, replica), make('td', {}, ...told));
  });
  return make(
    'table',
    { class: 'states' },
    make('caption', {}, 'Replica states; changes at this moment are highlighted'),
    ...rows,
  );
}

function listOf(steps: readonly Step[], atMs: number, go: (atMs: number) => void): HTMLElement {
  const first = steps.findIndex((step) => step.atMs >= atMs);
  const here = first < 0 ? steps.length : first;
  const after = steps.findIndex((step) => step.atMs > atMs);
  const end = (after < 0 ? steps.length : after) + LINES_AROUND;
  const rows = steps.slice(Math.max(0, here - LINES_AROUND), end).map((step) => {
    const button = make('button', {}, `${(step.atMs / 1000).toFixed(6)} s  ${step.line}`);
    button.addEventListener('click', () => go(step.atMs));
    return make('li', step.atMs === atMs ? { 'aria-current': 'step' } : {}, button);
  });
  return make('ol', { class: 'steps' }, ...rows);
}

/** Creates a DOM element. Strings become text nodes, so they are never parsed as HTML. */
function make(
  name: string,
  attributes: Readonly<Record<string, string>>,
  ...content: readonly (Node | string)[]
): HTMLElement {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...content);
  return element;
}
