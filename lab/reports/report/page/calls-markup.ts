import { formatCount, formatMoment } from '../../../../src/tooling/quantities.ts';
import type { ShownCall } from '../../../worlds/world/results/shown-call.ts';
import { element, escapeHtml } from './markup.ts';
import type { TimelineData } from './timeline.ts';

/** A browser takes seconds to lay out a longer table. */
const CALLS_MAX = 5000;
const SIGNS = { ok: '■', failed: '▲', unknown: '✕' };

/**
 * Renders the calls to a user's state machine, with the faults between them. Each row moves the timeline to
 * its call.
 */
export function callsMarkup(calls: readonly ShownCall[], { faults, endMs }: TimelineData): string {
  const rows = [
    ...faults.map(({ fromMs, toMs, what }) => {
      const text = toMs > fromMs ? `${what}, until ${formatMoment(toMs)}` : what;
      return row(fromMs, toMs, element('td', { class: 'fault', colspan: 3 }, escapeHtml(text)));
    }),
    ...calls.slice(-CALLS_MAX).map((call) => row(call.atMs, call.outcome?.atMs ?? endMs, cellsOf(call))),
  ].sort((a, b) => a.fromMs - b.fromMs);
  const headings = ['began at', 'caller', 'call', 'result'].map((name) =>
    element('th', { scope: 'col' }, name),
  );
  const title =
    calls.length > CALLS_MAX
      ? `The last ${formatCount(CALLS_MAX)} commands and queries`
      : 'Commands and queries';
  const table = element('table', {}, element('tr', {}, ...headings), ...rows.map(({ html }) => html));
  return (
    element('h2', {}, title) +
    element('section', { class: 'calls commands', tabindex: 0, 'aria-label': title }, table)
  );
}

function row(
  fromMs: number,
  toMs: number,
  cells: string,
): { readonly fromMs: number; readonly html: string } {
  const link = element(
    'button',
    { type: 'button', 'data-from': fromMs, 'data-to': toMs },
    formatMoment(fromMs),
  );
  return { fromMs, html: element('tr', {}, element('td', {}, link), cells) };
}

function cellsOf({ caller, text, outcome }: ShownCall): string {
  const result = `${SIGNS[outcome?.kind ?? 'unknown']} ${outcome?.text ?? 'did not return'}`;
  return [caller, text, result]
    .map((one) => element('td', {}, element('code', {}, escapeHtml(one))))
    .join('');
}
