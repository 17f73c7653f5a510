/** The visible time range of a run. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The narrowest time range to which the timeline can be zoomed. It is this small because the events of a run
 * can be only microseconds apart.
 */
const WIDTH_MIN_MS = 0.02;

/**
 * Zooms by a factor, keeping `aroundMs` at the same screen position as far as the bounds of the run allow.
 */
export function zoomed(
  { fromMs, toMs }: Span,
  { factor, aroundMs, endMs }: { factor: number; aroundMs: number; endMs: number },
): Span {
  const width = Math.min(endMs, Math.max(WIDTH_MIN_MS, (toMs - fromMs) / factor));
  const fraction = (aroundMs - fromMs) / (toMs - fromMs);
  return within(aroundMs - fraction * width, width, endMs);
}

export function moved({ fromMs, toMs }: Span, byMs: number, endMs: number): Span {
  return within(fromMs + byMs, toMs - fromMs, endMs);
}

/** Returns a span that shows a time range with a margin, so that its start and end are visible. */
export function around(fromMs: number, toMs: number, endMs: number): Span {
  const margin = Math.max((toMs - fromMs) / 4, 100);
  return within(fromMs - margin, Math.min(endMs, toMs - fromMs + 2 * margin), endMs);
}

function within(fromMs: number, widthMs: number, endMs: number): Span {
  const from = Math.max(0, Math.min(fromMs, endMs - widthMs));
  return { fromMs: from, toMs: from + widthMs };
}

/** Returns up to about `atMost` axis ticks at round times, each with its label. */
export function ticksOf({ fromMs, toMs }: Span, atMost: number): { atMs: number; label: string }[] {
  const least = (toMs - fromMs) / atMost;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = ([1, 2, 5].find((times) => times * power >= least) ?? 10) * power;
  const digits = Math.max(0, Math.ceil(-Math.log10(step / 1000) - 1e-9));
  const first = Math.ceil(fromMs / step);
  const count = Math.floor(toMs / step) - first + 1;
  return Array.from({ length: count }, (_, at) => {
    const atMs = (first + at) * step;
    return { atMs, label: `${(atMs / 1000).toFixed(digits)} s` };
  });
}
