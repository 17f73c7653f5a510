/** A position in the browser's window, in pixels. */
export interface Pointer {
  readonly clientX: number;
  readonly clientY: number;
}

const GAP_PX = 12;

/** A box of text beside the pointer, which stays inside the window. */
export class Tooltip {
  readonly #element: HTMLElement;
  /** Counts the changes, so that lines that arrive late do not replace newer ones. */
  #changes = 0;

  constructor(element: HTMLElement) {
    this.#element = element;
  }

  async show(lines: Promise<readonly string[]>, { clientX, clientY }: Pointer): Promise<void> {
    this.#changes += 1;
    const change = this.#changes;
    const text = (await lines).join('\n');
    if (change !== this.#changes) return;
    const element = this.#element;
    element.textContent = text;
    element.hidden = text === '';
    const { clientWidth, clientHeight } = document.documentElement;
    element.style.left = `${startOf(clientX, element.offsetWidth, clientWidth)}px`;
    element.style.top = `${startOf(clientY, element.offsetHeight, clientHeight)}px`;
  }

  hide(): void {
    this.#changes += 1;
    this.#element.hidden = true;
  }
}

/** Places a box after the pointer on one axis, or before it if the window ends too soon. */
function startOf(pointer: number, size: number, windowSize: number): number {
  return pointer + GAP_PX + size <= windowSize ? pointer + GAP_PX : Math.max(0, pointer - GAP_PX - size);
}
