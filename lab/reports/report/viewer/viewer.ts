import type { TimelineData } from '../page/timeline.ts';
import { drawGrid, drawIndexes, drawLatencies, drawOutage, drawThroughput } from './charts.ts';
import { showMoment } from './cursor.ts';
import { calledNear, detailsAt, transitNear, type View } from './details.ts';
import { listen } from './gestures.ts';
import { drawFaults, drawLanes } from './lanes.ts';
import { type Layout, layoutOf } from './layout.ts';
import { type DrawnTransit, drawTransits } from './messages.ts';
import { Operations } from './operations.ts';
import { Painter } from './painter.ts';
import { around, moved, type Span, zoomed } from './span.ts';
import { type Step, Steps } from './steps.ts';
import { summarize } from './summary.ts';
import { TimeAxis } from './time-axis.ts';
import { Tooltip } from './tooltip.ts';

/**
 * The zoom threshold for drawing individual messages on the timeline. Events are stored in blocks of a fixed
 * count, and messages are drawn only when the events in view amount to at most this fraction of a block.
 */
const ZOOMED_IN_BLOCKS = 0.12;
const SUMMARY_DELAY_MS = 300;

/**
 * The interactive timeline of one run. It tracks the visible time range and the cursor, and renders them on a
 * canvas.
 */
export class Viewer {
  readonly #timeline: TimelineData;
  readonly #layout: Layout;
  readonly #operations: Operations;
  readonly #steps: Steps;
  readonly #canvas: HTMLCanvasElement;
  readonly #tooltip = new Tooltip(find('#tooltip'));
  readonly #axis = new TimeAxis(find('#axis'), find('#moment'));
  #span: Span;
  #cursorMs: number | null = null;
  /**
   * A cache of the decoded message and disk write events for `span`, a time range that contains the visible
   * part of the timeline.
   */
  #near: { readonly span: Span; readonly steps: readonly Step[] } | null = null;
  #transits: readonly DrawnTransit[] = [];
  #frame = 0;
  #summaryTimer = 0;

  constructor(timeline: TimelineData) {
    this.#timeline = timeline;
    this.#layout = layoutOf(timeline);
    this.#operations = new Operations(timeline.operations);
    this.#steps = new Steps(timeline);
    this.#canvas = find('canvas') as HTMLCanvasElement;
    this.#span = { fromMs: 0, toMs: timeline.endMs };
  }

  start(): void {
    this.#canvas.style.height = `${this.#layout.axis}px`;
    new ResizeObserver(() => this.#scheduleRender()).observe(this.#canvas);
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.#scheduleRender());
    listen(find('#run'), this.#canvas, {
      move: (fraction) => this.#show(moved(this.#span, fraction * this.#width, this.#timeline.endMs)),
      zoom: (factor, fraction) => {
        const aroundMs = fraction === null ? this.#zoomCentre : this.#span.fromMs + fraction * this.#width;
        this.#show(zoomed(this.#span, { factor, aroundMs, endMs: this.#timeline.endMs }));
      },
      all: () => this.#show({ fromMs: 0, toMs: this.#timeline.endMs }),
      pick: (fraction, y) => void this.#pick(this.#span.fromMs + fraction * this.#width, y),
      point: (fraction, y, pointer) =>
        void this.#tooltip.show(
          detailsAt(this.#view, this.#span.fromMs + fraction * this.#width, y),
          pointer,
        ),
      leave: () => this.#tooltip.hide(),
      step: (direction) => void this.#step(direction),
      close: () => this.#close(),
    });
    for (const button of document.querySelectorAll<HTMLElement>('[data-from]')) {
      const [fromMs, toMs] = [Number(button.dataset.from), Number(button.dataset.to)];
      button.addEventListener('click', () => {
        this.#show(around(fromMs, toMs, this.#timeline.endMs));
        void this.#pick(fromMs, null);
        this.#canvas.scrollIntoView({ block: 'nearest' });
      });
    }
    this.#scheduleRender();
  }

  get #width(): number {
    return this.#span.toMs - this.#span.fromMs;
  }

  get #view(): View {
    const msPerPx = this.#width / this.#canvas.clientWidth;
    return {
      timeline: this.#timeline,
      layout: this.#layout,
      operations: this.#operations,
      span: this.#span,
      msPerPx,
      transits: this.#transits,
    };
  }

  /** The time to zoom around: the cursor if it is visible, otherwise the centre of the view. */
  get #zoomCentre(): number {
    const { fromMs, toMs } = this.#span;
    const at = this.#cursorMs;
    return at !== null && at >= fromMs && at <= toMs ? at : (fromMs + toMs) / 2;
  }

  get #isZoomedIn(): boolean {
    return this.#steps.blocksCovered(this.#span) <= ZOOMED_IN_BLOCKS;
  }

  #show(span: Span): void {
    this.#span = span;
    this.#tooltip.hide();
    this.#scheduleRender();
  }

  /** Closes the details of the selected moment, which cover the lower part of the window. */
  #close(): void {
    this.#cursorMs = null;
    find('#moment').replaceChildren();
    this.#scheduleRender();
  }

  /**
   * Selects the time of the message, client operation or event that is nearest to a click on the timeline. When zoomed
   * in, only events of the replica whose row was clicked are considered.
   */
  async #pick(atMs: number, y: number | null): Promise<void> {
    const transit = y === null ? null : transitNear(this.#view, atMs, y);
    if (transit !== null) return this.#goTo(transit.step.atMs);
    const called = y === null ? null : calledNear(this.#view, atMs, y);
    if (called !== null) {
      await this.#goTo(this.#operations.calledMs[called] ?? atMs);
      return;
    }
    const steps = (await this.#steps.around(atMs)) ?? [];
    const lane =
      y === null ? -1 : this.#layout.lanes.findIndex(({ top, height }) => y >= top && y < top + height);
    const replica = this.#isZoomedIn ? this.#timeline.lanes[lane]?.replica : undefined;
    const candidates = steps.filter((step) => replica === undefined || step.replica === replica);
    const nearest = candidates.reduce<Step | null>(
      (best, step) =>
        best === null || Math.abs(step.atMs - atMs) < Math.abs(best.atMs - atMs) ? step : best,
      null,
    );
    await this.#goTo(nearest?.atMs ?? atMs);
  }

  async #step(direction: 1 | -1): Promise<void> {
    const from = this.#cursorMs ?? this.#zoomCentre;
    const next = await this.#steps.next(from, direction);
    if (next !== null) await this.#goTo(next);
  }

  async #goTo(atMs: number): Promise<void> {
    this.#cursorMs = atMs;
    const { fromMs, toMs } = this.#span;
    if (atMs < fromMs || atMs > toMs) {
      this.#span = moved(this.#span, atMs - (fromMs + toMs) / 2, this.#timeline.endMs);
    }
    this.#scheduleRender();
    const [steps, states, operations] = await Promise.all([
      this.#steps.around(atMs),
      this.#steps.statesAt(atMs),
      this.#operations.pendingAt(atMs),
    ]);
    if (this.#cursorMs !== atMs) return;
    showMoment(
      { atMs, steps, states, operations, operationsName: this.#timeline.operationsName },
      {
        panel: find('#moment'),
        replay: this.#timeline.replay,
        goTo: (then) => void this.#goTo(then),
        close: () => this.#close(),
      },
    );
  }

  #scheduleRender(): void {
    cancelAnimationFrame(this.#frame);
    this.#frame = requestAnimationFrame(() => this.#draw());
    clearTimeout(this.#summaryTimer);
    this.#summaryTimer = window.setTimeout(() => {
      find('#seen').textContent = summarize(this.#timeline, this.#operations, this.#span);
    }, SUMMARY_DELAY_MS);
  }

  #draw(): void {
    const [timeline, layout, isZoomedIn] = [this.#timeline, this.#layout, this.#isZoomedIn];
    const painter = new Painter(this.#canvas, layout.axis, this.#span);
    this.#axis.show(this.#span);
    drawGrid(painter, layout);
    drawFaults(painter, timeline, layout, isZoomedIn);
    drawLanes(painter, timeline, layout, isZoomedIn);
    const steps = isZoomedIn ? this.#nearSteps() : [];
    this.#transits = drawTransits(painter, timeline, { layout, steps, cursorMs: this.#cursorMs });
    drawLatencies(painter, this.#operations, layout);
    drawThroughput(painter, this.#operations, layout, timeline.operationsName);
    drawIndexes(painter, timeline, layout);
    drawOutage(painter, timeline, layout);
    const { violation } = timeline;
    if (violation !== null) {
      const x = painter.x(violation.atMs);
      painter.line([x, 0], [x, layout.axis], 'bad', 3);
      painter.text(violation.verdict, x < painter.width - 70 ? x + 5 : x - 56, layout.axis - 8, 80, 'bad');
    }
    if (this.#cursorMs !== null) {
      const x = painter.x(this.#cursorMs);
      painter.line([x, 0], [x, layout.axis], 'text');
    }
  }

  /**
   * Returns the message and disk write events in the visible time range that are already decompressed. Starts
   * decompressing the rest, and redraws the timeline when that is done.
   */
  #nearSteps(): readonly Step[] {
    const { fromMs, toMs } = this.#span;
    const near = this.#near;
    if (near === null || near.span.fromMs > fromMs || near.span.toMs < toMs) {
      const span = { fromMs: fromMs - this.#width, toMs: toMs + this.#width };
      void this.#steps.in(span).then((steps) => {
        this.#near = { span, steps: steps?.filter(({ transit }) => transit !== null) ?? [] };
        this.#scheduleRender();
      });
    }
    return (
      near?.steps.filter((step) => step.atMs <= toMs && (step.transit?.untilMs ?? step.atMs) >= fromMs) ?? []
    );
  }
}

function find(selector: string): HTMLElement {
  const element = document.querySelector<HTMLElement>(selector);
  if (element === null) throw new Error(`the page has no ${selector}`);
  return element;
}
