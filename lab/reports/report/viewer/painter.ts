import type { Span } from './span.ts';

export type Colour =
  | 'back'
  | 'text'
  | 'faint'
  | 'field'
  | 'leader'
  | 'on-leader'
  | 'follower'
  | 'fault'
  | 'fault-back'
  | 'bad'
  | 'line'
  /** The translucent background behind labels. */
  | 'label';

/** Drawing primitives for a canvas whose x axis is time, using the colours from the page's CSS. */
export class Painter {
  readonly context: CanvasRenderingContext2D;
  readonly width: number;
  readonly span: Span;
  readonly #style: CSSStyleDeclaration;

  constructor(canvas: HTMLCanvasElement, height: number, span: Span) {
    const context = canvas.getContext('2d');
    if (context === null) throw new Error('this browser does not support a 2D canvas');
    const width = canvas.clientWidth;
    const pixelRatio = window.devicePixelRatio;
    canvas.width = Math.round(width * pixelRatio);
    canvas.height = Math.round(height * pixelRatio);
    context.scale(pixelRatio, pixelRatio);
    context.font = '12px system-ui, sans-serif';
    context.textBaseline = 'middle';
    this.context = context;
    this.width = width;
    this.span = span;
    this.#style = getComputedStyle(canvas);
  }

  x(ms: number): number {
    const { fromMs, toMs } = this.span;
    return ((ms - fromMs) / (toMs - fromMs)) * this.width;
  }

  colour(name: Colour): string {
    return this.#style.getPropertyValue(`--${name}`);
  }

  /** Returns the x position and width of the visible part of a time range, or null if it is out of view. */
  visibleExtent(fromMs: number, toMs: number): { x: number; width: number } | null {
    if (toMs < this.span.fromMs || fromMs > this.span.toMs) return null;
    const x = Math.max(-2, this.x(fromMs));
    return { x, width: Math.max(1, Math.min(this.width + 2, this.x(toMs)) - x) };
  }

  box(x: number, y: number, width: number, height: number, fill: Colour): void {
    this.context.fillStyle = this.colour(fill);
    this.context.fillRect(x, y, width, height);
  }

  frame(x: number, y: number, width: number, height: number, stroke: Colour): void {
    this.context.strokeStyle = this.colour(stroke);
    this.context.lineWidth = 1.5;
    this.context.strokeRect(x, y, width, height);
  }

  line(from: readonly [number, number], to: readonly [number, number], stroke: Colour, width = 1): void {
    const { context } = this;
    context.strokeStyle = this.colour(stroke);
    context.lineWidth = width;
    context.beginPath();
    context.moveTo(...from);
    context.lineTo(...to);
    context.stroke();
  }

  /** Renders a cross, which marks a lost message or an operation with unknown outcome. */
  cross(x: number, y: number, radius: number): void {
    this.line([x - radius, y - radius], [x + radius, y + radius], 'bad', 2);
    this.line([x - radius, y + radius], [x + radius, y - radius], 'bad', 2);
  }

  /** Fills a rectangle with diagonal lines, so that it can be distinguished without colour. */
  hatch(x: number, y: number, width: number, height: number, stroke: Colour, gap = 7): void {
    const { context } = this;
    context.save();
    context.beginPath();
    context.rect(x, y, width, height);
    context.clip();
    context.strokeStyle = this.colour(stroke);
    context.lineWidth = 1.2;
    context.beginPath();
    // Align the lines to a fixed grid, so that they do not flicker while panning.
    for (let at = Math.floor((x - height) / gap) * gap; at < x + width; at += gap) {
      context.moveTo(at, y + height);
      context.lineTo(at + height, y);
    }
    context.stroke();
    context.restore();
  }

  /** Renders text, truncated to fit `width`. Renders nothing if only a few letters would fit. */
  text(content: string, x: number, y: number, width: number, fill: Colour = 'text'): void {
    const { context } = this;
    context.fillStyle = this.colour(fill);
    if (context.measureText(content).width <= width) {
      context.fillText(content, x, y);
      return;
    }
    const letters = Math.floor(width / 6.5) - 1;
    if (letters > 3) context.fillText(`${content.slice(0, letters)}…`, x, y);
  }
}
