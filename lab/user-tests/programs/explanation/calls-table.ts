import { formatCount, formatMoment } from '../../../../src/tooling/quantities.ts';
import { element, escapeHtml } from '../../../reports/report/page/markup.ts';
import { ownLineOf } from '../../sandbox/call-site.ts';
import { type Call, endOf } from '../calls.ts';
import type { RunContext } from '../run-context.ts';
import { describeDeadlock } from './deadlock.ts';
import { eventsOf, violationOf } from './describe-failure.ts';
import { renderMessages } from './message-diagram.ts';
import { relatedCalls } from './related-calls.ts';

/** A browser takes seconds to lay out a longer table. The related calls are always included. */
const CALLS_MAX = 5000;
const SIGNS = { ok: '■', failed: '▲', unknown: '✕', running: '…' };

/** Renders the first part of the report: the messages, and the calls in a column for each instance and worker, with the faults between them. */
export function renderCalls(run: RunContext): string {
  const messages = renderMessages(run);
  return messages !== '' && run.calls.length === 0 ? messages : messages + renderTable(run);
}

function renderTable(run: RunContext): string {
  const related = relatedCalls(run);
  const included = new Set([...related, ...run.calls.slice(0, CALLS_MAX)]);
  /** An event of no instance or worker, such as the fault of a node, spans all columns. */
  const rowOf = (atMs: number, kind: string, instance: string | null, html: string): Row =>
    row(
      atMs,
      kind,
      run.callerIds.some((id) => id === instance)
        ? run.callerIds.map((id) => element('td', {}, id === instance ? html : ''))
        : [element('td', { colspan: run.callerIds.length }, html)],
    );
  const events = eventsOf(run).flatMap(({ source: call, instance, isFault, atMs, text }) => {
    if (call === null) return rowOf(atMs, isFault ? 'fault' : 'note', instance, escapeHtml(text()));
    return included.has(call)
      ? rowOf(atMs, related.has(call) ? 'related' : 'other', instance, label(call))
      : [];
  });
  const faults = run.faults.flatMap(({ atMs, healedAtMs, instance, sentence }, position) => [
    rowOf(atMs, 'fault', instance, escapeHtml(`Fault ${position + 1}: ${sentence}`)),
    ...(healedAtMs !== null && healedAtMs > atMs
      ? [rowOf(healedAtMs, 'note', instance, `Fault ${position + 1} ended`)]
      : []),
  ]);
  const notDone = run.notDone
    .describe()
    .slice(0, CALLS_MAX)
    .map(({ atMs, instance, text }) => rowOf(atMs, 'note', instance, escapeHtml(text())));
  const violation =
    run.failure === null
      ? []
      : [rowOf(run.nowMs, 'violated', null, escapeHtml(violationOf(run.failure.heading)))];
  const headings = ['ended at', ...run.callerIds].map((id) => element('th', { scope: 'col' }, id));
  const rows = [...events, ...faults, ...notDone, ...violation]
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ html }) => html);
  const deadlock = describeDeadlock(run.calls);
  const share = `${included.size < run.calls.length ? `${formatCount(included.size)} of` : 'all'} ${formatCount(run.calls.length)}`;
  return element(
    'section',
    { class: 'calls' },
    "<h2>The application's calls</h2>",
    deadlock.length === 0 ? '' : element('pre', {}, escapeHtml(['Deadlock:', ...deadlock].join('\n'))),
    `<input type="checkbox" id="all-calls"> <label for="all-calls">Show ${share} calls, not only those that failed or are related</label>`,
    element('table', {}, element('tr', {}, ...headings), ...rows),
  );
}

interface Row {
  readonly atMs: number;
  readonly html: string;
}

function row(atMs: number, kind: string, cells: readonly string[]): Row {
  const link = { type: 'button', 'data-from': atMs, 'data-to': atMs, title: 'Show Raft at this moment' };
  const time = element('td', {}, element('button', link, formatMoment(atMs)));
  return { atMs, html: element('tr', { class: kind }, time, ...cells) };
}

function label(call: Call): string {
  const { kind, text } = call.outcome ?? ({ kind: 'running', text: 'was still running' } as const);
  const isSlow = call.outcome === null || endOf(call) - call.atMs >= 1000;
  const details = [ownLineOf(call.stack), isSlow && `began at ${formatMoment(call.atMs)}`].filter(Boolean);
  return element(
    'div',
    { class: kind },
    element('code', {}, escapeHtml(call.text)),
    element('small', {}, escapeHtml([`${SIGNS[kind]} ${text}`, ...details].join(' · '))),
  );
}
