/** The CSS of the timeline's time axis, and of the marks in a comparison. It uses the colours of `pageStyle`. */
export const marksStyle = `
#axis { position: sticky; bottom: 0; height: 18px; overflow: hidden; background: var(--back); color: var(--faint); font-size: 12px; }
#axis span { position: absolute; padding-left: 3px; border-left: 1px solid var(--line); white-space: nowrap; }
.comparison .best { color: var(--leader); font-weight: 700; } .comparison .best small { font-weight: 400; } .comparison small.bad { display: block; }
`;
