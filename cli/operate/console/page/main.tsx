import { options, render } from 'preact';
import chartStyle from 'uplot/dist/uPlot.min.css';
import { printable } from '../../../../src/platform/printable.ts';
import colours from '../../../../src/tooling/page-colours.css';
import { App } from './app.tsx';
import style from './style.css';

// Any text can come from the application's users. Preact never reads text as markup, and this hook makes its control and direction marks
// visible, in every element. The values that go back to the members stay as they are.
options.vnode = ({ props }) => {
  if (props.children !== undefined) props.children = escaped(props.children);
};

function escaped<Child>(child: Child): Child {
  if (typeof child === 'string') return printable(child) as Child;
  return Array.isArray(child) ? (child.map(escaped) as Child) : child;
}

// The content security policy forbids style elements.
const sheet = new CSSStyleSheet();
sheet.replaceSync(colours + chartStyle + style);
document.adoptedStyleSheets = [sheet];

const ICON = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16" fill="#2b7fc5"><circle cx="8" cy="4" r="3.5"/><circle cx="3.5" cy="12" r="3.5"/><circle cx="12.5" cy="12" r="3.5"/></svg>`;
document.querySelector('link')?.setAttribute('href', `data:image/svg+xml,${encodeURIComponent(ICON)}`);

render(<App />, document.body.appendChild(Object.assign(document.createElement('div'), { id: 'root' })));
