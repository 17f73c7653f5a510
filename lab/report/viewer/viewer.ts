import type { Drawing } from '../drawing.ts';
import { drawAxis, drawIndexes, drawLatencies, drawOutage, drawThroughput, latencyAt } from './charts.ts';
import { showMoment } from './cursor.ts';
import { listen } from './gestures.ts';
import { drawFaults, drawLanes } from './lanes.ts';
import { type Layout, layoutOf } from './layout.ts';
import { drawWays } from './messages.ts';
import { Operations } from './operations.ts';
import { Paper } from './paper.ts';
import { around, moved, type Span, zoomed } from './span.ts';
import { type Step, Steps } from './steps.ts';
import { tell } from './told.ts';

/** Individual messages are rendered once the view covers at most this fraction of a step block. */
const CLOSE_SHARE = 0.12;
const TELL_AFTER_MS = 300;
const NEAR_PX = 8;

/**
 * The interactive timeline of one run. It tracks the visible time range and the cursor, and renders them on a
 * canvas.
 */
export class Viewer {
  readonly #drawing: Drawing;
  readonly #layout: Layout;
  readonly #operations: Operations;
  readonly #steps: Steps;
  readonly #canvas: HTMLCanvasElement;
  #span: Span;
  #cursorMs: number | null = null;
  /** The decoded messages and writes for a time range that contains the visible one. */
  #near: { readonly span: Span; readonly steps: readonly Step[] } | null = null;
  #frame = 0;
  #telling = 0;

  constructor(drawing: Drawing) {
    this.#drawing = drawing;
    this.#layout = layoutOf(drawing);
    this.#operations = new Operations(drawing.operations);
    this.#steps = new Steps(drawing);
    this.#canvas = find('canvas') as HTMLCanvasElement;
    this.#span = { fromMs: 0, toMs: drawing.endMs };
  }

  start(): void {
    this.#canvas.style.height = `${this.#layout.height}px`;
    new ResizeObserver(() => this.#change()).observe(this.#canvas);
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.#change());
    listen(find('#run'), this.#canvas, {
      move: (share) => this.#see(moved(this.#span, share * this.#width, this.#drawing.endMs)),
      zoom: (closer, share) => {
        const aroundMs = share === null ? this.#middle : this.#span.fromMs + share * this.#width;
        this.#see(zoomed(this.#span, { closer, aroundMs, endMs: this.#drawing.endMs }));
      },
      all: () => this.#see({ fromMs: 0, toMs: this.#drawing.endMs }),
      pick: (share, y) => void this.#pick(this.#span.fromMs + share * this.#width, y),
      step: (direction) => void this.#step(direction),
    });
    for (const button of document.querySelectorAll<HTMLElement>('[data-from]')) {
      const [fromMs, toMs] = [Number(button.dataset.from), Number(button.dataset.to)];
      button.addEventListener('click', () => {
        this.#see(around(fromMs, toMs, this.#drawing.endMs));
        void this.#pick(fromMs, null);
        this.#canvas.scrollIntoView({ block: 'nearest' });
      });
    }
    this.#change();
  }

  get #width(): number {
    return this.#span.toMs - this.#span.fromMs;
  }

  /** The time to zoom around: the cursor if it is visible, otherwise the centre of the view. */
  get #middle(): number {
    const { fromMs, toMs } = this.#span;
    const at = this.#cursorMs;
    return at !== null && at >= fromMs && at <= toMs ? at : (fromMs + toMs) / 2;
  }

  get #isClose(): boolean {
    return this.#steps.share(this.#span) <= CLOSE_SHARE;
  }

  #see(span: Span): void {
    this.#span = span;
    this.#change();
  }

  /**
   * Moves the cursor to the operation or step nearest to a click. When zoomed in, only steps in the clicked
   * replica's lane count.
   */
  async #pick(atMs: number, y: number | null): Promise<void> {
    const called = y === null ? null : this.#calledNear(atMs, y);
    if (called !== null) {
      await this.#go(called);
      return;
    }
    const steps = (await this.#steps.around(atMs)) ?? [];
    const lane =
      y === null ? -1 : this.#layout.lanes.findIndex(({ top, height }) => y >= top && y < top + height);
    const replica = this.#isClose ? this.#drawing.lanes[lane]?.replica : undefined;
    const own = steps.filter((step) => replica === undefined || step.replica === replica);
    const nearest = own.reduce<Step | null>(
      (best, step) =>
        best === null || Math.abs(step.atMs - atMs) < Math.abs(best.atMs - atMs) ? step : best,
      null,
    );
    await this.#go(nearest?.atMs ?? atMs);
  }

  /**
   * Returns the call time of the operation plotted near this point of the latency chart, or null if there is
   * none.
   */
  #calledNear(atMs: number, y: number): number | null {
    const operations = this.#operations;
    const msPerPx = this.#width / this.#canvas.clientWidth;
    const reachMs = NEAR_PX * msPerPx;
    const { from, to } = operations.calledIn({ fromMs: atMs - reachMs, toMs: atMs + reachMs });
    let nearest = { px: NEAR_PX, calledMs: Number.NaN };
    for (let at = from; at < to; at += 1) {
      const calledMs = operations.calledMs[at] ?? 0;
      const height = latencyAt(this.#layout, operations.tookMs[at] ?? 0);
      const px = Math.hypot((calledMs - atMs) / msPerPx, height - y);
      if (px < nearest.px) nearest = { px, calledMs };
    }
    return Number.isNaN(nearest.calledMs) ? null : nearest.calledMs;
  }

  async #step(direction: 1 | -1): Promise<void> {
    const from = this.#cursorMs ?? this.#middle;
    const next = await this.#steps.next(from, direction);
    if (next !== null) await this.#go(next);
  }

  async #go(atMs: number): Promise<void> {
    this.#cursorMs = atMs;
    const { fromMs, toMs } = this.#span;
    if (atMs < fromMs || atMs > toMs) {
      this.#span = moved(this.#span, atMs - (fromMs + toMs) / 2, this.#drawing.endMs);
    }
    this.#change();
    const [steps, states, deeds] = await Promise.all([
      this.#steps.around(atMs),
      this.#steps.statesAt(atMs),
      this.#operations.underWay(atMs),
    ]);
    if (this.#cursorMs !== atMs) return;
    showMoment(
      { atMs, steps, states, deeds },
      { panel: find('#moment'), replay: this.#drawing.replay, go: (then) => void this.#go(then) },
    );
  }

  #change(): void {
    cancelAnimationFrame(this.#frame);
    this.#frame = requestAnimationFrame(() => this.#draw());
    clearTimeout(this.#telling);
    this.#telling = window.setTimeout(() => {
      find('#seen').textContent = tell(this.#drawing, this.#operations, this.#span);
    }, TELL_AFTER_MS);
  }

  #draw(): void {
    const [drawing, layout, isClose] = [this.#drawing, this.#layout, this.#isClose];
    const paper = new Paper(this.#canvas, layout.height, this.#span);
    drawAxis(paper, layout);
    drawFaults(paper, drawing, layout, isClose);
    drawLanes(paper, drawing, layout, isClose);
    if (isClose) drawWays(paper, drawing, { layout, steps: this.#nearSteps(), cursorMs: this.#cursorMs });
    drawLatencies(paper, this.#operations, layout);
    drawThroughput(paper, this.#operations, layout);
    drawIndexes(paper, drawing, layout);
    drawOutage(paper, drawing, layout);
    const { violation } = drawing;
    if (violation !== null) {
      const x = paper.x(violation.atMs);
      paper.line([x, 0], [x, layout.axis], 'bad', 3);
      paper.text(violation.verdict, x < paper.width - 70 ? x + 5 : x - 56, layout.axis - 8, 80, 'bad');
    }
    if (this.#cursorMs !== null) {
      const x = paper.x(this.#cursorMs);
      paper.line([x, 0], [x, layout.axis], 'text');
    }
  }

  /**
   * Returns the visible messages and writes that are already decoded. Starts decoding the rest, and renders
   * again when that is done.
   */
  #nearSteps(): readonly Step[] {
    const { fromMs, toMs } = this.#span;
    const near = this.#near;
    if (near === null || near.span.fromMs > fromMs || near.span.toMs < toMs) {
      const span = { fromMs: fromMs - this.#width, toMs: toMs + this.#width };
      void this.#steps.in(span).then((steps) => {
        this.#near = { span, steps: steps?.filter(({ way }) => way !== null) ?? [] };
        this.#change();
      });
    }
    return (
      near?.steps.filter((step) => step.atMs <= toMs && (step.way?.untilMs ?? step.atMs) >= fromMs) ?? []
    );
  }
}

function find(selector: string): HTMLElement {
  const element = document.querySelector<HTMLElement>(selector);
  if (element === null) throw new Error(`the page has no ${selector}`);
  return element;
}
