import { Component, type ComponentChildren } from 'preact';

interface StillProps {
  /** The content is re-rendered only when this value changes. */
  readonly by: string;
  readonly draw: () => ComponentChildren;
}

/**
 * Skips re-rendering its content. The page renders 60 times per second, but most of it changes far less
 * often.
 */
export class Still extends Component<StillProps> {
  override shouldComponentUpdate({ by }: StillProps): boolean {
    return by !== this.props.by;
  }

  override render({ draw }: StillProps): ComponentChildren {
    return draw();
  }
}
