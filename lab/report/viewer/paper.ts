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
export class Paper {
  readonly brush: CanvasRenderingContext2D;
  readonly width: number;
  readonly span: Span;
  readonly #style: CSSStyleDeclaration;

  constructor(canvas: HTMLCanvasElement, height: number, span: Span) {
    const brush = canvas.getContext('2d');
    if (brush === null) throw new Error('this browser does not support a 2D canvas');
    const width = canvas.clientWidth;
    const sharp = window.devicePixelRatio;
    canvas.width = Math.round(width * sharp);
    canvas.height = Math.round(height * sharp);
    brush.scale(sharp, sharp);
    brush.font = '12px system-ui, sans-serif';
    brush.textBaseline = 'middle';
    this.brush = brush;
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
  stretch(fromMs: number, toMs: number): { x: number; width: number } | null {
    if (toMs < this.span.fromMs || fromMs > this.span.toMs) return null;
    const x = Math.max(-2, this.x(fromMs));
    return { x, width: Math.max(1, Math.min(this.width + 2, this.x(toMs)) - x) };
  }

  box(x: number, y: number, width: number, height: number, fill: Colour): void {
    this.brush.fillStyle = this.colour(fill);
    this.brush.fillRect(x, y, width, height);
  }

  frame(x: number, y: number, width: number, height: number, stroke: Colour): void {
    this.brush.strokeStyle = this.colour(stroke);
    this.brush.lineWidth = 1.5;
    this.brush.strokeRect(x, y, width, height);
  }

  line(from: readonly [number, number], to: readonly [number, number], stroke: Colour, width = 1): void {
    const { brush } = this;
    brush.strokeStyle = this.colour(stroke);
    brush.lineWidth = width;
    brush.beginPath();
    brush.moveTo(...from);
    brush.lineTo(...to);
    brush.stroke();
  }

  /** Fills a rectangle with diagonal lines, so that it can be distinguished without colour. */
  hatch(x: number, y: number, width: number, height: number, stroke: Colour, gap = 7): void {
    const { brush } = this;
    brush.save();
    brush.beginPath();
    brush.rect(x, y, width, height);
    brush.clip();
    brush.strokeStyle = this.colour(stroke);
    brush.lineWidth = 1.2;
    brush.beginPath();
    // Align the lines to a fixed grid, so that they do not flicker while panning.
    for (let at = Math.floor((x - height) / gap) * gap; at < x + width; at += gap) {
      brush.moveTo(at, y + height);
      brush.lineTo(at + height, y);
    }
    brush.stroke();
    brush.restore();
  }

  /** Renders text, truncated to fit `width`. Renders nothing if only a few letters would fit. */
  text(words: string, x: number, y: number, width: number, fill: Colour = 'text'): void {
    const { brush } = this;
    brush.fillStyle = this.colour(fill);
    if (brush.measureText(words).width <= width) {
      brush.fillText(words, x, y);
      return;
    }
    const letters = Math.floor(width / 6.5) - 1;
    if (letters > 3) brush.fillText(`${words.slice(0, letters)}…`, x, y);
  }
}
