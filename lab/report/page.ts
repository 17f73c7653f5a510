import { deflateSync } from 'node:zlib';
import { drawRun } from './draw.ts';
import type { Drawing } from './drawing.ts';
import { evidenceMarkup } from './evidence-markup.ts';
import { hadNoTime } from './had-no-time.ts';
import { element, escaped } from './markup.ts';
import { pageStyle } from './page-style.ts';
import type { RunPicture } from './picture.ts';
import { formatCount, formatMoment } from './quantities.ts';
import { againCommand } from './replay.ts';
import type { RunResult } from './run-result.ts';
import { operationsLine } from './terminal.ts';
import { verdicts } from './verdict.ts';
import { viewerScript } from './viewer-script.ts';

export interface DrawnRun {
  readonly result: RunResult;
  readonly picture: RunPicture;
}

/**
 * Renders results as a self-contained HTML page: a table of the runs if there are several, and the timeline
 * of one run.
 *
 * @param recorded - The run to show on the timeline, or null if the command was interrupted before one was
 *   recorded.
 */
export function formatPage(results: readonly RunResult[], drawn: DrawnRun | null): string {
  const title =
    drawn === null ? `${results.length} runs` : `${drawn.result.scenario}, seed ${drawn.result.seed}`;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escaped(title)}</title>
<style>${pageStyle}</style>
${results.length > 1 || drawn === null ? tableOf(results, drawn?.result ?? null) : ''}
${drawn === null ? '' : runOf(drawn)}
</html>
`;
}

function runOf({ result, picture }: DrawnRun): string {
  const { drawing, deeds, blocks } = drawRun(result, picture);
  const again = againCommand(result);
  return `<main>
<h1>${escaped(`${result.scenario}, seed ${result.seed}`)} ${badge(result)}</h1>
${violationOf(result, drawing)}
<p>Operations: ${escaped(operationsLine(result.operations))}. The longest unavailability was ${formatMoment(result.longestUnavailableMs)}. To reproduce: <code>${escaped(again)}</code></p>
${momentsOf(result, drawing)}
<section id="run" tabindex="0" aria-label="Timeline of the run. Arrow keys pan, plus and minus zoom, and comma and full stop go to the previous and next step.">
<p class="tools">${buttons}</p>
<canvas role="img" aria-describedby="seen"></canvas>
<p class="key">${key}</p>
<p id="seen" role="status"></p>
</section>
<section id="moment" aria-live="polite"><p>Click on the timeline, or press <kbd>.</kbd>, to see each replica's state at that moment and what changed. Zoom in to see messages.</p></section>
${stepsOf(result)}
</main>
${held('timeline', deflateSync(JSON.stringify(drawing)))}
${held('operations', deflateSync(JSON.stringify(deeds)))}
${blocks.map((block, at) => (block === null ? '' : held(`steps-${at}`, block.bytes))).join('\n')}
<script type="module">${viewerScript()}</script>`;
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
  .map(([deed, sign = '', told]) =>
    element('button', { type: 'button', 'data-do': deed, 'aria-label': told, title: told }, sign),
  )
  .join(' ');

const key = [
  ['leader', 'leader'],
  ['follower', 'follower'],
  ['campaigns', 'requesting votes'],
  ['down', 'down'],
  ['ok', '■ acknowledged'],
  ['failed', '▲ failed'],
  ['unknown', '✕ unknown outcome'],
]
  .map(([kind, told = '']) => element('span', { class: kind }, told))
  .join(' ');

/** Embeds binary data in the page as base64, for the page's script to decode on demand. */
function held(id: string, bytes: Uint8Array): string {
  return element('script', { type: 'text/plain', id }, Buffer.from(bytes).toString('base64'));
}

function badge(run: RunResult): string {
  const { violation } = run;
  if (violation === null) return element('span', { class: 'badge good' }, 'passed');
  return element(
    'span',
    { class: 'badge bad' },
    violation.undecided || hadNoTime(run) ? 'undecided' : 'violated',
  );
}

function violationOf({ violation }: RunResult, drawing: Drawing): string {
  if (violation === null || drawing.violation === null) return '';
  const { checker, sentence, atMs } = violation;
  const told = element('p', {}, escaped(`${sentence} (${checker}, at ${formatMoment(atMs)})`));
  return element('section', { class: 'violation' }, told, evidenceMarkup(drawing.violation));
}

const WORDS = { violation: 'the violation', undecided: 'the possible violation' } as const;

/** Renders the main events of the run as a list of buttons, each of which moves the timeline to its event. */
function momentsOf({ leaders }: RunResult, { faults, outage, violation }: Drawing): string {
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
      : [{ fromMs: violation.atMs, toMs: violation.atMs, what: WORDS[violation.verdict] }]),
  ].sort((a, b) => a.fromMs - b.fromMs);
  const items = moments.map(({ fromMs, toMs, what }) => {
    const until = toMs > fromMs ? ` to ${formatMoment(toMs)}` : '';
    const place = { type: 'button', 'data-from': fromMs, 'data-to': toMs };
    return element('li', {}, element('button', place, escaped(`${formatMoment(fromMs)}${until}  ${what}`)));
  });
  return element('nav', { 'aria-label': 'Events' }, element('ol', {}, ...items));
}

function stepsOf({ trace }: RunResult): string {
  if (trace.length === 0) return '';
  return element(
    'details',
    {},
    '<summary>The last steps before the violation</summary>',
    element('pre', {}, escaped(trace.join('\n'))),
  );
}

const heads = [
  'scenario',
  'seed',
  'verdict',
  'faults',
  'leaders',
  'acknowledged',
  'longest unavailable',
  'command',
];

/** Renders the table of all runs, with violated runs first. */
function tableOf(results: readonly RunResult[], drawn: RunResult | null): string {
  const rank = ({ verdict }: RunResult): number => verdicts.indexOf(verdict);
  const rows = [...results]
    .sort((a, b) => rank(a) - rank(b))
    .map((run) => {
      const isDrawn = run.file === drawn?.file && run.seed === drawn.seed;
      const cells = [
        escaped(run.scenario),
        String(run.seed),
        badge(run),
        String(run.injections.length),
        String(run.leaders.length),
        formatCount(run.operations.acknowledged),
        formatMoment(run.longestUnavailableMs),
        isDrawn ? 'shown below' : element('code', {}, escaped(againCommand(run))),
      ];
      return element('tr', {}, ...cells.map((cell) => element('td', {}, cell)));
    });
  const table = element(
    'table',
    {},
    element('tr', {}, ...heads.map((head) => element('th', { scope: 'col' }, head))),
    ...rows,
  );
  return element('section', { class: 'runs', tabindex: 0, 'aria-label': 'All runs' }, table);
}
