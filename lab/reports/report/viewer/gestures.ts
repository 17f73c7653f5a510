import type { Pointer } from './tooltip.ts';

/**
 * The actions that a user can perform on the timeline. Positions and distances are fractions of its width.
 */
export interface Actions {
  move(fraction: number): void;
  /**
   * Zooms the timeline by `factor`.
   *
   * @param fraction - The position to zoom around, as a fraction of the timeline's width. Null means the
   *   selected time if it is visible, and otherwise the centre of the view.
   */
  zoom(factor: number, fraction: number | null): void;
  all(): void;
  pick(fraction: number, y: number): void;
  /** Shows the details of a point of the timeline beside the pointer, until the next call or `leave`. */
  point(fraction: number, y: number, pointer: Pointer): void;
  leave(): void;
  step(direction: 1 | -1): void;
  /** Closes the details of the selected moment. */
  close(): void;
}

const CLICK_PX = 4;

/**
 * Registers the keyboard, button, mouse and touch listeners that control the report's timeline, for example
 * by zooming and panning, through `actions`.
 */
export function listen(container: HTMLElement, canvas: HTMLCanvasElement, actions: Actions): void {
  const handlers: Readonly<Record<string, () => void>> = {
    earlier: () => actions.move(-0.25),
    later: () => actions.move(0.25),
    'zoom in': () => actions.zoom(2, null),
    'zoom out': () => actions.zoom(0.5, null),
    all: () => actions.all(),
    'step back': () => actions.step(-1),
    step: () => actions.step(1),
    close: () => actions.close(),
  };
  const keys: Readonly<Record<string, string>> = {
    ArrowLeft: 'earlier',
    ArrowRight: 'later',
    '+': 'zoom in',
    '=': 'zoom in',
    '-': 'zoom out',
    '0': 'all',
    ',': 'step back',
    '.': 'step',
    Escape: 'close',
  };
  document.addEventListener('keydown', (event) => {
    const handler = handlers[keys[event.key] ?? ''];
    if (handler === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key.startsWith('Arrow') && scrollsSideways(event.target)) return;
    event.preventDefault();
    handler();
  });
  for (const button of container.querySelectorAll<HTMLElement>('[data-do]')) {
    button.addEventListener('click', () => handlers[button.dataset.do ?? '']?.());
  }
  listenToPointer(canvas, actions);
}

/** Whether the focused element is a wide table, which needs the arrow keys for itself. */
function scrollsSideways(target: EventTarget | null): boolean {
  return target instanceof HTMLElement && target !== document.body && target.scrollWidth > target.clientWidth;
}

function listenToPointer(canvas: HTMLCanvasElement, actions: Actions): void {
  let from: { readonly x: number; last: number; moved: boolean } | null = null;
  canvas.addEventListener('pointerdown', ({ offsetX, pointerId }) => {
    from = { x: offsetX, last: offsetX, moved: false };
    canvas.setPointerCapture(pointerId);
  });
  canvas.addEventListener('pointerleave', () => actions.leave());
  addEventListener('scroll', () => actions.leave());
  canvas.addEventListener('pointermove', (event) => {
    const { offsetX, offsetY } = event;
    if (from === null) {
      actions.point(offsetX / canvas.clientWidth, offsetY, event);
      return;
    }
    from.moved ||= Math.abs(offsetX - from.x) > CLICK_PX;
    if (!from.moved) return;
    actions.move((from.last - offsetX) / canvas.clientWidth);
    from.last = offsetX;
  });
  canvas.addEventListener('pointerup', ({ offsetX, offsetY }) => {
    if (from?.moved === false) actions.pick(offsetX / canvas.clientWidth, offsetY);
    from = null;
  });
  canvas.addEventListener('pointercancel', () => {
    from = null;
  });
  // Ctrl+wheel zooms the timeline, and Shift+wheel or a horizontal wheel pans it. The plain vertical wheel is
  // left to scroll the page.
  canvas.addEventListener(
    'wheel',
    (event) => {
      const { deltaX, deltaY, ctrlKey, shiftKey, offsetX } = event;
      if (ctrlKey) actions.zoom(2 ** (-deltaY / 200), offsetX / canvas.clientWidth);
      else if (shiftKey || Math.abs(deltaX) > Math.abs(deltaY)) {
        actions.move((deltaX || deltaY) / canvas.clientWidth);
      } else return;
      event.preventDefault();
    },
    { passive: false },
  );
}
