import { applyChanges, type StateParts } from '../state-parts.ts';
import type { ClientOperation } from './operations.ts';
import type { Step } from './steps.ts';

const LINES_AROUND = 7;
const OPERATIONS_MAX = 12;

export interface Moment {
  readonly atMs: number;
  /**
   * The recorded events around the time that the reader selected on the timeline, in order. Null if they were
   * omitted to limit the size of the HTML report.
   */
  readonly steps: readonly Step[] | null;
  readonly states: ReadonlyMap<string, StateParts> | null;
  /** The client operations that were pending at the time that the reader selected on the timeline. */
  readonly operations: readonly ClientOperation[];
  readonly operationsName: string;
}

interface Panel {
  readonly panel: HTMLElement;
  readonly replay: string | null;
  goTo(atMs: number): void;
  close(): void;
}

/**
 * Shows the details of the moment that the reader selected on the timeline: each replica's state with the
 * latest changes highlighted, the pending client operations, and the events just before and after.
 */
export function showMoment(moment: Moment, { panel, replay, goTo, close }: Panel): void {
  const { atMs, steps, states } = moment;
  const heading = createElement('h2', {}, `At ${(atMs / 1000).toFixed(6)} s`);
  const closer = createElement('button', { type: 'button', class: 'close', title: 'Escape' }, 'Close');
  closer.addEventListener('click', close);
  if (steps === null || states === null) {
    const from = Math.max(0, Math.floor(atMs / 1000) - 1);
    const replayHint =
      replay === null ? '' : ` To print them, run: ${replay} --from ${from}s --until ${from + 2}s`;
    const content = createElement(
      'p',
      {},
      `The steps around this time were omitted from this page.${replayHint}`,
    );
    panel.replaceChildren(closer, heading, content, renderOperations(moment));
    return;
  }
  panel.replaceChildren(
    closer,
    heading,
    renderStates(states, changesAt(atMs, steps)),
    renderOperations(moment),
    renderSteps(steps, atMs, goTo),
  );
}

const endings: Readonly<Record<string, string>> = { f: ', failed', u: ', unknown outcome' };

function renderOperations({ operations, operationsName }: Moment): HTMLElement {
  const content = operations
    .slice(0, OPERATIONS_MAX)
    .map(
      ({ what, calledMs, tookMs, outcome }) =>
        `${what} (from ${(calledMs / 1000).toFixed(3)} s, ${tookMs.toFixed(1)} ms${endings[outcome] ?? ''})`,
    );
  if (operations.length > OPERATIONS_MAX) content.push(`${operations.length - OPERATIONS_MAX} more`);
  return createElement('p', {}, `Pending ${operationsName}: ${content.join('; ') || 'none'}.`);
}

function changesAt(atMs: number, steps: readonly Step[]): ReadonlyMap<string, StateParts> {
  const changes = new Map<string, StateParts>();
  for (const step of steps) {
    if (step.atMs === atMs && step.changes !== null)
      changes.set(step.replica, applyChanges(changes.get(step.replica) ?? new Map(), step.changes));
  }
  return changes;
}

function renderStates(
  states: ReadonlyMap<string, StateParts>,
  changes: ReadonlyMap<string, StateParts>,
): HTMLElement {
  const rows = [...states].sort().map(([replica, parts]) => {
    const content = [...parts].flatMap(([key, part]) => [
      changes.get(replica)?.has(key) ? createElement('mark', {}, part) : part,
      ' ',
    ]);
    return createElement(
      'tr',
      {},
      createElement('th', { scope: 'row' }, replica),
      createElement('td', {}, ...content),
    );
  });
  return createElement(
    'table',
    { class: 'states' },
    createElement('caption', {}, 'Replica states; changes at this moment are highlighted'),
    ...rows,
  );
}

function renderSteps(steps: readonly Step[], atMs: number, goTo: (atMs: number) => void): HTMLElement {
  const first = steps.findIndex((step) => step.atMs >= atMs);
  const here = first < 0 ? steps.length : first;
  const after = steps.findIndex((step) => step.atMs > atMs);
  const end = (after < 0 ? steps.length : after) + LINES_AROUND;
  const rows = steps.slice(Math.max(0, here - LINES_AROUND), end).map((step) => {
    const button = createElement('button', {}, `${(step.atMs / 1000).toFixed(6)} s  ${step.line}`);
    button.addEventListener('click', () => goTo(step.atMs));
    return createElement('li', step.atMs === atMs ? { 'aria-current': 'step' } : {}, button);
  });
  return createElement('ol', { class: 'steps' }, ...rows);
}

/** Creates a DOM element. Strings become text nodes, so they are never parsed as HTML. */
function createElement(
  name: string,
  attributes: Readonly<Record<string, string>>,
  ...content: readonly (Node | string)[]
): HTMLElement {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...content);
  return element;
}
