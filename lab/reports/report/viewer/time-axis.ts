import { type Span, ticksOf } from './span.ts';

/** The least distance between two ticks, in pixels. */
const TICK_PX = 90;

export function ticksAcross(span: Span, widthPx: number): ReturnType<typeof ticksOf> {
  return ticksOf(span, Math.max(2, widthPx / TICK_PX));
}

/** The labels below the timeline. They are no part of the canvas, so that they can stay in the window, above the panel of a moment. */
export class TimeAxis {
  readonly #axis: HTMLElement;

  constructor(axis: HTMLElement, panel: HTMLElement) {
    this.#axis = axis;
    new ResizeObserver(() => {
      axis.style.bottom = `${panel.offsetHeight}px`;
    }).observe(panel);
  }

  show(span: Span): void {
    const labels = ticksAcross(span, this.#axis.clientWidth).map(({ atMs, label }) => {
      const tick = Object.assign(document.createElement('span'), { textContent: label });
      tick.style.left = `${(100 * (atMs - span.fromMs)) / (span.toMs - span.fromMs)}%`;
      return tick;
    });
    this.#axis.replaceChildren(...labels);
  }
}
