import { formatMoment } from '../../../../src/tooling/quantities.ts';
import { element, escapeHtml } from './markup.ts';
import type { EvidenceOperation, ExcerptEntry, LogExcerpt, ViolationEvidence } from './timeline.ts';

/**
 * Renders the evidence for a violation as HTML: the non-linearizable operations as time bars, or a table of
 * log entries with the differences marked.
 */
export function evidenceMarkup({ nonLinearizable, logs }: ViolationEvidence): string {
  return (
    (nonLinearizable.length === 0 ? '' : renderOperations(nonLinearizable)) +
    (logs.length === 0 ? '' : renderLogs(logs))
  );
}

function renderOperations(operations: readonly EvidenceOperation[]): string {
  return barsMarkup(
    'These operations are not linearizable: no order explains all responses, even though each may have taken effect at any time within its bar',
    operations.map(({ client, fromMs, toMs, what }) => ({
      from: fromMs,
      to: toMs,
      what: `client ${client} ${what}`,
      when: `${formatMoment(fromMs)} to ${toMs === null ? 'no response' : formatMoment(toMs)}`,
    })),
  );
}

/** A call and its place on an axis. `to` is null if it has no response. */
interface Bar {
  readonly from: number;
  readonly to: number | null;
  readonly what: string;
  readonly when: string;
}

/** Renders calls as bars on a shared axis. */
export function barsMarkup(caption: string, bars: readonly Bar[]): string {
  const ends = bars.flatMap(({ from, to }) => [from, to ?? from]);
  const first = ends.reduce((a, b) => Math.min(a, b));
  const width = Math.max(0.001, ends.reduce((a, b) => Math.max(a, b)) - first);
  // Use slightly less than the full width, so that a short bar at the very end is still visible.
  const share = (length: number): string => `${((99.5 * length) / width).toFixed(2)}%`;
  const rows = bars.map(({ from, to, what, when }) => {
    const bar = element('span', {
      class: to === null ? 'bar open' : 'bar',
      style: `left:${share(from - first)};width:${share((to ?? first + width) - from)}`,
    });
    const label = element('span', {}, escapeHtml(what), ' ', element('small', {}, escapeHtml(when)));
    return element('li', {}, label, element('span', { class: 'track' }, bar));
  });
  return element(
    'figure',
    { class: 'operations' },
    element('figcaption', {}, escapeHtml(caption)),
    element('ol', {}, ...rows),
  );
}

function renderLogs(logs: readonly LogExcerpt[]): string {
  const [first] = logs;
  if (first === undefined) return '';
  const heads = first.entries.map(({ index }) => element('th', { scope: 'col' }, String(index)));
  const rows = logs.map(({ replica, commit, applied, durable, entries }) => {
    const cells = entries.map(({ index, term, what }, at) => {
      const differs = logs.some(({ entries: others }) => disagree({ index, term, what }, others[at]));
      const marks = [
        index <= applied ? 'applied' : index <= commit ? 'committed' : '',
        index > durable ? 'not durable' : '',
      ].filter((mark) => mark !== '');
      const label = term === null ? what || '—' : `term ${term} ${what}`;
      return element(
        'td',
        differs ? { class: 'differs' } : {},
        escapeHtml(`${differs ? '≠ ' : ''}${label}`),
        marks.length === 0 || term === null ? '' : element('small', {}, marks.join(', ')),
      );
    });
    return element('tr', {}, element('th', { scope: 'row' }, escapeHtml(replica)), ...cells);
  });
  return element(
    'table',
    { class: 'logs' },
    '<caption>The last known log of each replica around that entry; ≠ marks differences</caption>',
    element('tr', {}, '<th scope="col">entry</th>', ...heads),
    ...rows,
  );
}

/**
 * Whether two replicas' entries at the same log index conflict. A missing entry, or content that was not
 * recorded, does not count as a conflict.
 */
function disagree(one: ExcerptEntry, other: ExcerptEntry | undefined): boolean {
  if (other === undefined || one.term === null || other.term === null) return false;
  return one.term !== other.term || (one.what !== '' && other.what !== '' && one.what !== other.what);
}
