import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { packageFolder } from '../../../../src/tooling/package.ts';
import { formatCount, formatCounted, formatMoment } from '../../../../src/tooling/quantities.ts';
import { type RunResult, variantKey, verdicts } from '../../../worlds/world/results/run-result.ts';
import type { ComparedRuns } from '../comparison/figures.ts';
import { wasMachineTooBusy } from '../machine-too-busy.ts';
import { byScenario, labelledLines, remarksOf, runRemarks } from '../omissions.ts';
import { nameOf, rerunCommand } from '../replay.ts';
import { operationsLine, repeatsTestOutput, testOutputLines, timeoutLines } from '../terminal.ts';
import { failedWithoutCluster } from '../without-cluster.ts';
import { callsMarkup } from './calls-markup.ts';
import { comparisonMarkup } from './comparison-markup.ts';
import { evidenceMarkup } from './evidence-markup.ts';
import { marksStyle } from './marks-style.ts';
import { element, escapeHtml } from './markup.ts';
import { buildPageData } from './page-data.ts';
import { pageStyle } from './page-style.ts';
import type { RunRecording } from './run-recording.ts';
import { comparisonTitle, setupMarkup } from './setup-markup.ts';
import type { TimelineData } from './timeline.ts';
import { withoutClusterMarkup } from './without-cluster-markup.ts';

export interface RecordedRun {
  readonly result: RunResult;
  readonly recording: RunRecording;
}

/**
 * Renders results as a self-contained HTML page: a table of the runs if there are several, and the timeline
 * of one run.
 *
 * @param recorded - The run to show on the timeline, or null if the command was interrupted before one was
 *   recorded.
 * @param compared - The rows of the comparison that the page begins with, if it has one.
 * @param command - The command that repeats the whole comparison.
 */
export function formatPage(
  results: readonly RunResult[],
  recorded: RecordedRun | null,
  compared: readonly ComparedRuns[] = [],
  command: string | null = null,
): string {
  const isComparison = compared.length > 0;
  const ofRuns =
    recorded === null
      ? formatCounted(results.length, 'run')
      : `${nameOf(recorded.result)}, seed ${recorded.result.seed}`;
  const title = isComparison ? comparisonTitle(compared) : ofRuns;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)}</title>
<style>${pageStyle}${marksStyle}</style>
${isComparison ? element('h1', {}, escapeHtml(title)) + setupMarkup(compared, command) + comparisonMarkup(compared) : ''}${results.length > 1 || recorded === null ? renderRunTable(results, recorded?.result ?? null, isComparison) : ''}
${recorded === null ? '' : renderRun(recorded, isComparison)}
</html>
`;
}

function renderRun({ result, recording }: RecordedRun, isOfComparison: boolean): string {
  const again = rerunCommand(result);
  const name = `${escapeHtml(`${nameOf(result)}, seed ${result.seed}`)} ${badge(result)}`;
  const heading = isOfComparison ? `<h2>The worst run: ${name}</h2>` : `<h1>${name}</h1>`;
  if (failedWithoutCluster(result))
    return `<main>
${heading}
${withoutClusterMarkup(result)}
<p>To run it again: <code>${escapeHtml(again)}</code></p>
${renderOmissions(result)}
</main>`;
  const { timeline, operationLines, blocks } = buildPageData(result, recording);
  if (recording.application?.group === null)
    return `<main>
${heading}
${renderViolation(result, timeline)}
<p>To reproduce: <code>${escapeHtml(again)}</code></p>
${renderOmissions(result)}${recording.application.markup()}
</main>`;
  return `<main>
${heading}
${renderViolation(result, timeline)}
<p>${result.probes ? "The lab's probes" : 'Operations'}: ${escapeHtml(operationsLine(result.operations))}. ${describeStall(result)}The longest unavailability was ${formatMoment(result.longestUnavailableMs)}${escapeHtml(
    timeoutLines([result])
      .map((line) => ` (${line})`)
      .join(''),
  )}. To reproduce: <code>${escapeHtml(again)}</code></p>
${renderOmissions(result)}${renderTestOutput(result)}${renderApplication(recording)}${renderEvents(result, timeline)}
<section id="run" tabindex="0" aria-label="Timeline of the run. Arrow keys pan, plus and minus zoom, and comma and full stop go to the previous and next step.">
<p class="tools">${buttons}</p>
<div><canvas role="img" aria-describedby="seen"></canvas><div id="axis" aria-hidden="true"></div></div>
<p class="key">${legend}</p>
<p id="seen" role="status"></p>
<p>Point at the timeline for details. Click on it, or press <kbd>.</kbd>, to see each replica's state at that moment and what changed. Zoom in to see messages.</p>
<div id="tooltip" role="tooltip" hidden></div>
</section>
<section id="moment" aria-live="polite"></section>
${recording.calls === null ? '' : callsMarkup(recording.calls, timeline)}${renderTrace(result)}
</main>
${embedData('timeline', deflateSync(JSON.stringify(timeline)))}
${embedData('operations', deflateSync(JSON.stringify(operationLines)))}
${blocks.map((block, at) => (block === null ? '' : embedData(`steps-${at}`, block.bytes))).join('\n')}
<script type="module">${viewerScript()}</script>`;
}

function renderApplication({ application }: RunRecording): string {
  return application === null
    ? ''
    : application.markup() + element('h2', {}, escapeHtml(`Raft, in the group ${application.group}`));
}

const buttons = [
  ['earlier', '←', 'earlier'],
  ['later', '→', 'later'],
  ['zoom in', '+', 'zoom in'],
  ['zoom out', '−', 'zoom out'],
  ['all', 'All', 'show the whole run'],
  ['step back', '◂ step', 'previous step'],
  ['step', 'step ▸', 'next step'],
]
  .map(([action, sign = '', label]) =>
    element('button', { type: 'button', 'data-do': action, 'aria-label': label, title: label }, sign),
  )
  .join(' ');

const legend = [
  ['leader', 'leader'],
  ['follower', 'follower'],
  ['campaigns', 'requesting votes'],
  ['down', 'down'],
  ['ok', '■ acknowledged'],
  ['failed', '▲ failed'],
  ['unknown', '✕ unknown outcome'],
]
  .map(([kind, label = '']) => element('span', { class: kind }, label))
  .join(' ');

/** Embeds binary data in the page as base64, for the page's script to decode on demand. */
function embedData(id: string, bytes: Uint8Array): string {
  return element('script', { type: 'text/plain', id }, Buffer.from(bytes).toString('base64'));
}

function badge(run: RunResult): string {
  const { violation } = run;
  if (violation === null) return element('span', { class: 'badge good' }, 'passed');
  return element(
    'span',
    { class: 'badge bad' },
    violation.undecided || wasMachineTooBusy(run) ? 'undecided' : 'violated',
  );
}

function renderViolation({ violation }: RunResult, timeline: TimelineData): string {
  if (violation === null || timeline.violation === null) return '';
  const { checker, message, atMs } = violation;
  // A message of several lines can be a diff, or the bars of a history.
  const attributes = message.includes('\n') ? { class: 'lines' } : {};
  const label = element('p', attributes, escapeHtml(`${message} (${checker}, at ${formatMoment(atMs)})`));
  return element('section', { class: 'violation' }, label, evidenceMarkup(timeline.violation));
}

const VERDICT_LABELS = { violation: 'the violation', undecided: 'the possible violation' } as const;

/** Renders the main events of the run as a list of buttons, each of which moves the timeline to its event. */
function renderEvents({ leaders }: RunResult, { faults, outage, violation }: TimelineData): string {
  const moments = [
    ...faults.map(({ fromMs, toMs, what }) => ({ fromMs, toMs, what })),
    ...leaders.map(({ atMs, replica, term }) => ({
      fromMs: atMs,
      toMs: atMs,
      what: `${replica} elected in term ${term}`,
    })),
    ...(outage === null ? [] : [{ ...outage, what: 'the longest unavailability' }]),
    ...(violation === null
      ? []
      : [{ fromMs: violation.atMs, toMs: violation.atMs, what: VERDICT_LABELS[violation.verdict] }]),
  ].sort((a, b) => a.fromMs - b.fromMs);
  const items = moments.map(({ fromMs, toMs, what }) => {
    const until = toMs > fromMs ? ` to ${formatMoment(toMs)}` : '';
    const attributes = { type: 'button', 'data-from': fromMs, 'data-to': toMs };
    return element(
      'li',
      {},
      element('button', attributes, escapeHtml(`${formatMoment(fromMs)}${until}  ${what}`)),
    );
  });
  return element('nav', { 'aria-label': 'Events' }, element('ol', {}, ...items));
}

function renderTestOutput(result: RunResult): string {
  if (result.testOutput === undefined) return '';
  const output = element('pre', {}, escapeHtml(testOutputLines(result).join('\n')));
  return element('section', {}, "<h2>The end of the test's output</h2>", output);
}

function renderTrace(result: RunResult): string {
  const { trace } = result;
  if (trace.length === 0 || repeatsTestOutput(result)) return '';
  return element(
    'details',
    {},
    '<summary>The last steps before the violation</summary>',
    element('pre', {}, escapeHtml(trace.join('\n'))),
  );
}

const headingsOf = (results: readonly RunResult[]): string[] => [
  'scenario',
  'seed',
  'verdict',
  'faults',
  'leaders',
  results.some(({ probes }) => probes) ? 'acknowledged probes' : 'acknowledged',
  'longest unavailable',
  'command',
];

function describeStall({ longestCommitStallMs: ms }: RunResult): string {
  return ms === undefined ? '' : `The cluster could not commit for at most ${formatMoment(ms)}. `;
}

/** Renders the faults and checkers that the run did not exercise, and its notes. */
function renderOmissions(result: RunResult): string {
  const { withoutEffect = [], notChecked = [] } = result;
  const lines = withoutEffect.map(
    ({ atMs, what, why }) => `Had no effect at ${formatMoment(atMs)}: ${what}, but ${why}.`,
  );
  if (notChecked.length > 0) lines.push(`Not checked: ${notChecked.join(', ')}.`);
  return renderParagraphs([...lines, ...labelledLines(runRemarks([result]))]);
}

function renderParagraphs(lines: readonly string[]): string {
  return lines.map((line) => element('p', {}, escapeHtml(line))).join('');
}

/** Renders the table of all runs, with violated runs first. */
function renderRunTable(
  results: readonly RunResult[],
  recorded: RunResult | null,
  isFolded: boolean,
): string {
  const rank = ({ verdict }: RunResult): number => verdicts.indexOf(verdict);
  const rows = [...results]
    .sort((a, b) => rank(a) - rank(b))
    .map((run) => {
      const isShown =
        recorded !== null && variantKey(run) === variantKey(recorded) && run.seed === recorded.seed;
      const cells = [
        escapeHtml(nameOf(run)),
        String(run.seed),
        badge(run),
        String(run.injections.length),
        String(run.leaders.length),
        formatCount(run.operations.acknowledged),
        formatMoment(run.longestUnavailableMs),
        isShown ? 'shown below' : element('code', {}, escapeHtml(rerunCommand(run))),
      ];
      return element('tr', {}, ...cells.map((cell) => element('td', {}, cell)));
    });
  const table = element(
    'table',
    {},
    element('tr', {}, ...headingsOf(results).map((head) => element('th', { scope: 'col' }, head))),
    rows.join(''),
  );
  const remarks = byScenario(results).flatMap((runs) =>
    labelledLines(remarksOf(runs)).map((line) => `${nameOf(runs[0])}: ${line}`),
  );
  const section = element('section', { class: 'runs', tabindex: 0, 'aria-label': 'All runs' }, table);
  const summary = element(
    'summary',
    {},
    `All ${formatCounted(results.length, 'run')}, with the command that repeats each`,
  );
  return (isFolded ? element('details', {}, summary, section) : section) + renderParagraphs(remarks);
}

/**
 * The browser script that renders the timeline. `npm run build` bundles `lab/reports/report/viewer` into this file.
 */
const viewerFile = join(packageFolder, 'dist', 'lab', 'reports', 'report', 'viewer.js');

function viewerScript(): string {
  // An inline script ends at the first `</script`, even inside a string literal.
  return readFileSync(viewerFile, 'utf8').replaceAll('</script', '<\\/script');
}
