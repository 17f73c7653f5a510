import { Component, type ComponentChildren } from 'preact';

interface MemoProps {
  /** The content is re-rendered only when this value changes. */
  readonly cacheKey: string;
  readonly content: () => ComponentChildren;
}

/**
 * Skips re-rendering its content. The page renders 60 times per second, but most of it changes far less
 * often.
 */
export class Memo extends Component<MemoProps> {
  override shouldComponentUpdate({ cacheKey }: MemoProps): boolean {
    return cacheKey !== this.props.cacheKey;
  }

  override render({ content }: MemoProps): ComponentChildren {
    return content();
  }
}
