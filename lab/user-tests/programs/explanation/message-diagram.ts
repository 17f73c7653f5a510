// Shows the messages between the user's programs: a few of them in a failure's text, and more as a sequence diagram in the report.
import { formatCount, formatMoment } from '../../../../src/tooling/quantities.ts';
import { element, escapeHtml } from '../../../reports/report/page/markup.ts';
import { formatLength } from '../../search/print.ts';
import type { Message } from '../network/messages.ts';
import type { RunContext } from '../run-context.ts';

/** The numbers of messages that are shown before and after the start of a fault, and before the end of the run. */
interface Extent {
  readonly before: number;
  readonly after: number;
  readonly last: number;
}

const IN_TEXT: Extent = { before: 4, after: 8, last: 4 };
const IN_REPORT: Extent = { before: 100, after: 400, last: 400 };
const FAULTS_MAX = 3;
/** A message that takes less is not worth a remark. */
const SLOW_MS = 100;
const [TIME_WIDTH, LANE_WIDTH, TEXT_WIDTH, ROW_HEIGHT] = [90, 70, 1100, 20];

/** Returns the paragraph that lists the messages around the faults, or nothing if the run has had no message. */
export function describeMessages(run: RunContext): string[] {
  const lines = selectMessages(run, IN_TEXT).map((message) =>
    message === null
      ? '  ...'
      : `${formatMoment(message.atMs).padStart(10)}  ${message.from} → ${message.to}  ${labelOf(message)}`,
  );
  return lines.length === 0 ? [] : [['Messages, by the time at which they were sent:', ...lines].join('\n')];
}

export function renderMessages(run: RunContext): string {
  const selected = selectMessages(run, IN_REPORT);
  if (selected.length === 0) return '';
  const ids = run.callerIds;
  const xOf = (id: string): number => TIME_WIDTH + (ids.indexOf(id) + 0.5) * LANE_WIDTH;
  const textX = TIME_WIDTH + ids.length * LANE_WIDTH;
  const text = (x: number, content: string, more = {}): string =>
    element('text', { x, y: 4, fill: 'currentColor', ...more }, escapeHtml(content));
  const note = (atMs: number, content: string): Row => ({
    atMs,
    svg: text(0, formatMoment(atMs)) + text(textX, content, { fill: 'var(--bad)', 'font-weight': 600 }),
  });
  const arrow = (message: Message): string => {
    const [from, to] = [xOf(message.from), xOf(message.to)];
    const back = to > from ? -7 : 7;
    const stroke =
      message.readAtMs === null
        ? { stroke: 'var(--bad)', 'stroke-dasharray': 3 }
        : { stroke: 'currentColor' };
    const path = element('path', {
      d: `M${from} 0H${to}m${back} -4L${to} 0l${back} 4`,
      fill: 'none',
      ...stroke,
    });
    return text(0, formatMoment(message.atMs)) + path + text(textX, labelOf(message));
  };
  const rows: Row[] = [
    ...selected.map((message, at) =>
      message === null
        ? { atMs: selected[at - 1]?.atMs ?? 0, svg: text(textX, '…') }
        : { atMs: message.atMs, svg: arrow(message) },
    ),
    ...run.faults.flatMap(({ atMs, healedAtMs, sentence }, at) => [
      note(atMs, `Fault ${at + 1}: ${sentence}`),
      ...(healedAtMs !== null && healedAtMs > atMs ? [note(healedAtMs, `Fault ${at + 1} ended`)] : []),
    ]),
  ].sort((a, b) => a.atMs - b.atMs);
  const [width, height] = [textX + TEXT_WIDTH, (rows.length + 1) * ROW_HEIGHT];
  const svg = (own: object, ...parts: string[]): string =>
    element('svg', { width, 'font-size': 12, style: 'display: block; max-width: none', ...own }, ...parts);
  const names = ids.map((id) => text(xOf(id), id, { y: 14, 'text-anchor': 'middle', 'font-weight': 600 }));
  const count = `${formatCount(selected.filter(Boolean).length)} of ${formatCount(run.machines.messages.length)}`;
  return element(
    'section',
    { class: 'messages' },
    '<h2>Messages</h2>',
    `<p>The diagram shows ${count} writes to sockets: those around the first faults, and the last ones. A dashed one was never read.</p>`,
    element(
      'div',
      { style: 'max-height: 80vh; overflow: auto', tabindex: 0 },
      element(
        'div',
        { style: `position: sticky; top: 0; width: ${width}px; background: var(--back)` },
        svg({ height: ROW_HEIGHT }, ...names),
      ),
      svg(
        { height, role: 'img', 'aria-label': 'A sequence diagram of the messages' },
        ...ids.map((id) =>
          element('path', { d: `M${xOf(id)} 0V${height}`, stroke: 'var(--faint)', opacity: 0.4 }),
        ),
        ...rows.map((row, at) =>
          element('g', { transform: `translate(0 ${(at + 1) * ROW_HEIGHT})` }, row.svg),
        ),
      ),
    ),
  );
}

interface Row {
  readonly atMs: number;
  readonly svg: string;
}

/** Null stands for the messages that are left out between two others. */
function selectMessages({ machines: { messages }, faults }: RunContext, extent: Extent): (Message | null)[] {
  const starts = faults
    .slice(0, FAULTS_MAX)
    .map(({ atMs }) => messages.findLastIndex((one) => one.atMs <= atMs) + 1);
  const isShown = (at: number): boolean =>
    at >= messages.length - extent.last ||
    starts.some((start) => at >= start - extent.before && at < start + extent.after);
  return messages.flatMap((message, at) => {
    if (isShown(at)) return [message];
    return at === 0 || isShown(at - 1) ? [null] : [];
  });
}

function labelOf({ text, atMs, readAtMs }: Message): string {
  const line = text.replace(/\s+/g, ' ');
  if (readAtMs === null) return `${line}  (never read)`;
  return readAtMs - atMs < SLOW_MS
    ? line
    : `${line}  (read ${formatLength(Math.round(readAtMs - atMs))} later)`;
}
