import { Component, type ComponentChildren } from 'preact';

interface MemoProps {
  /** The `Memo` component re-renders its content only when this value changes. */
  readonly cacheKey: string;
  readonly content: () => ComponentChildren;
}

/**
 * A component that re-renders its content only when its `cacheKey` prop changes. The playground page renders
 * 60 times per second, but most of it changes far less often.
 */
export class Memo extends Component<MemoProps> {
  override shouldComponentUpdate({ cacheKey }: MemoProps): boolean {
    return cacheKey !== this.props.cacheKey;
  }

  override render({ content }: MemoProps): ComponentChildren {
    return content();
  }
}
