// Draws the results of `peers` as a grid of bar charts, with one bar per system. The background is transparent, and
// the colors are mid-tones that are readable on both light and dark pages.
import {
  CALLERS,
  formatCallers,
  formatMs,
  formatNumber,
  RATES,
  type Results,
  type SystemResults,
} from './results.ts';

interface Panel {
  readonly title: string;
  readonly figureOf: (system: SystemResults) => number | undefined;
  readonly format: (value: number) => string;
  /** The text to show for a system that has no value. */
  readonly missing: string;
}

const KONTIKI_COLOR = '#2a7de1';
const OTHER_COLOR = '#737d88';
const NAMES_WIDTH = 170;
const PANEL_WIDTH = 170;
/** The length of the longest bar of a panel. The rest of the panel is for its label. */
const BAR_WIDTH = 96;
const LINE_HEIGHT = 21;

export function drawChart({ machine, systems }: Results): string {
  const throughput = CALLERS.map(
    (callers): Panel => ({
      title: formatCallers(callers),
      figureOf: ({ closed }) => closed[callers]?.perSecond,
      format: formatNumber,
      missing: '',
    }),
  );
  const latency = RATES.map(
    (rate): Panel => ({
      title: `p99 at ${formatNumber(rate)}/s`,
      figureOf: ({ open }) => open[rate]?.p99Ms,
      format: formatMs,
      missing: 'rate too high',
    }),
  );
  const failover: Panel = {
    title: 'leader killed (kill -9)',
    figureOf: ({ outages }) => outages?.failoverMs.median,
    format: formatMs,
    missing: 'not measured',
  };
  const rowHeight = (systems.length + 3) * LINE_HEIGHT;
  const [width, height] = [NAMES_WIDTH + CALLERS.length * PANEL_WIDTH, 2 * rowHeight + LINE_HEIGHT];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="${OTHER_COLOR}">`,
    '<title>Throughput, latency and failover time of Kontiki and other systems</title>',
    ...drawRow(0, 'Durable writes per second (longer is better)', throughput, systems),
    ...drawRow(rowHeight, 'Time that a write waits (shorter is better)', [...latency, failover], systems),
    text(
      0,
      height - 8,
      `Three processes, 256-byte writes, ${machine.replace(/ \(.*\)/, '')}. Each panel has its own scale.`,
      'font-size="12"',
    ),
    '</svg>\n',
  ].join('\n');
}

function drawRow(
  top: number,
  title: string,
  panels: readonly Panel[],
  systems: readonly SystemResults[],
): string[] {
  const baseline = (line: number): number => top + 16 + line * LINE_HEIGHT;
  const fillOf = ({ id }: SystemResults): string =>
    `fill="${id.startsWith('kontiki') ? KONTIKI_COLOR : OTHER_COLOR}"`;
  const drawPanel = ({ title, figureOf, format, missing }: Panel, column: number): string[] => {
    const left = NAMES_WIDTH + column * PANEL_WIDTH;
    const largest = Math.max(...systems.map((system) => figureOf(system) ?? 0));
    const bars = systems.flatMap((system, at) => {
      const [value, y] = [figureOf(system), baseline(at + 2)];
      if (value === undefined) return [text(left, y, missing, 'font-style="italic" font-size="12"')];
      const length = Math.max(1, Math.round((BAR_WIDTH * value) / largest));
      // Bare Node is a limit and not a competitor, so its bar is paler.
      const opacity = system.id === 'bare' ? ' opacity="0.45"' : '';
      return [
        `<rect x="${left}" y="${y - 12}" width="${length}" height="15" ${fillOf(system)}${opacity}/>`,
        text(left + length + 5, y, format(value), fillOf(system)),
      ];
    });
    return [text(left, baseline(1), title, 'font-weight="bold"'), ...bars];
  };
  return [
    text(0, baseline(0), title, 'font-size="15" font-weight="bold"'),
    ...systems.map((system, at) => text(0, baseline(at + 2), system.name, fillOf(system))),
    ...panels.flatMap(drawPanel),
  ];
}

function text(x: number, y: number, content: string, attributes: string): string {
  return `<text x="${x}" y="${y}" ${attributes}>${content.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;
}
