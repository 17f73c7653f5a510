/**
 * The CSS of the HTML report. For colour-blind readers it uses blue and orange, and a shape or pattern in
 * addition to each colour.
 */
export const pageStyle = `
:root { color-scheme: light dark; --back: #fff; --text: #1b1b1b; --faint: #5f5f5f; --field: #f3f4f6; --line: #dcdee2; --leader: #0b5fa5;
  --on-leader: #fff; --follower: #d3e3f0; --fault: #b3570b; --fault-back: #f7e3d2; --bad: #b00020; --label: #ffffffc0; }
@media (prefers-color-scheme: dark) { :root { --back: #161616; --text: #eee; --faint: #aaa; --field: #202225; --line: #34373c; --leader: #5aa9e6;
  --on-leader: #111; --follower: #28435a; --fault: #f0a35e; --fault-back: #4a3018; --bad: #ff8a80; --label: #161616c0; } }
* { box-sizing: border-box; }
body { background: var(--back); color: var(--text); font: 14px/1.45 system-ui, sans-serif; margin: 1.2rem; }
h1 { font-size: 1.3rem; margin: .5rem 0; } h2 { font-size: 1rem; } p { margin: .5rem 0; }
.badge { font-size: .8rem; font-weight: 600; padding: .1rem .5rem; border: 1px solid; border-radius: 1rem; }
.good { color: var(--leader); } .bad { color: var(--bad); }
code, pre, .steps, .states td { font: 12px/1.5 ui-monospace, monospace; }
button { font: inherit; color: inherit; background: var(--field); border: 1px solid var(--line); border-radius: .3rem; padding: .15rem .6rem; cursor: pointer; }
button:hover { border-color: var(--faint); } :focus-visible { outline: 3px solid var(--fault); outline-offset: 2px; }
nav ol { display: flex; flex-wrap: wrap; gap: .3rem; list-style: none; padding: 0; margin: .5rem 0; max-height: 9rem; overflow-y: auto; }
canvas { display: block; width: 100%; touch-action: pan-y; cursor: crosshair; }
#tooltip { position: fixed; z-index: 2; width: max-content; max-width: min(40rem, 100vw); padding: .25rem .6rem; border: 1px solid var(--faint); border-radius: .3rem;
  background: var(--back); white-space: pre-line; overflow-wrap: anywhere; pointer-events: none; }
#moment:not(:empty) { position: sticky; bottom: 0; z-index: 1; max-height: 35vh; overflow: auto; background: var(--back); border-top: 2px solid var(--faint); }
#moment h2 { margin: .5rem 0; } #moment .close { float: right; position: sticky; top: .4rem; margin: .4rem; }
.tools { margin: .8rem 0 .4rem; } #seen { color: var(--faint); }
.key span { padding: 0 .5rem; border: 1px solid var(--line); margin-right: .2rem; white-space: nowrap; }
.key .leader { background: var(--leader); color: var(--on-leader); } .key .follower { background: var(--follower); }
.key .campaigns::before, .key .down::before { content: ''; display: inline-block; width: 2.2rem; height: .8em; margin-right: .4rem; }
.key .campaigns::before { background: repeating-linear-gradient(135deg, var(--fault) 0 1px, var(--follower) 1px 6px); }
.key .down::before { background: repeating-linear-gradient(135deg, var(--faint) 0 1px, var(--field) 1px 5px); }
.key .ok { color: var(--leader); } .key .failed { color: var(--fault); } .key .unknown { color: var(--bad); }
table { border-collapse: collapse; margin: .6rem 0; } td, th { border-bottom: 1px solid var(--line); padding: .25rem .7rem; text-align: left; vertical-align: top; }
caption { text-align: left; color: var(--faint); } mark { background: var(--fault-back); color: inherit; font-weight: 600; outline: 1px solid var(--fault); }
.runs { max-height: 22rem; overflow: auto; border-bottom: 2px solid var(--line); } .runs th { position: sticky; top: 0; background: var(--back); } .runs table { margin: 0; } .runs td { white-space: nowrap; }
.runs td:first-child, .runs td:last-child { white-space: normal; } code { overflow-wrap: anywhere; } summary { cursor: pointer; margin: .5rem 0; }
.setup { display: grid; grid-template-columns: max-content 1fr; gap: 0 1.2rem; } .setup dt { grid-column: 1; color: var(--faint); } .setup dd { grid-column: 2; margin: 0; }
.comparison { overflow-x: auto; } .comparison th, .comparison td { white-space: nowrap; } .figure { text-align: right; font-variant-numeric: tabular-nums; }
.figure small { display: block; color: var(--faint); }
.distributions { width: 100%; } .distributions th[scope=row] { width: 1%; font-weight: 400; vertical-align: middle; } .distributions td { padding: .15rem 2.4rem; }
.distributions svg { display: block; width: 100%; min-width: 13rem; overflow: visible; } .distributions .axes td { border: 0; }
.distributions text { fill: var(--faint); font-size: 11px; text-anchor: middle; } .distributions .tick { stroke: var(--line); } .distributions .median { stroke: var(--text); stroke-width: 2; }
.distributions circle { fill: none; stroke: var(--bad); } .distributions .undecided { stroke: var(--fault); } .distributions .passed { fill: var(--leader); fill-opacity: .5; stroke: none; }
.violation { border-left: 4px solid var(--bad); padding-left: 1rem; } .violation > p { color: var(--bad); font-weight: 600; max-width: 90rem; }
.violation > p.lines { font-family: ui-monospace, monospace; white-space: pre-wrap; }
.operations { margin: 0; } .operations figcaption { color: var(--faint); } .operations ol { list-style: none; padding: 0; }
.operations .track { display: block; position: relative; overflow: hidden; height: 10px; background: var(--field); margin-bottom: .4rem; }
.operations .bar { position: absolute; height: 10px; min-width: 3px; background: var(--leader); } .operations .open { background: repeating-linear-gradient(135deg, var(--fault) 0 2px, var(--field) 2px 6px); }
.calls table { width: 100%; table-layout: fixed; } .calls th { position: sticky; top: 0; background: var(--back); } .calls th:first-child { width: 7.5rem; }
.calls td { overflow-wrap: anywhere; } .calls button { padding: 0 .4rem; } .calls small { display: block; color: var(--faint); }
.calls div { border-left: 3px solid var(--leader); padding-left: .5rem; } .calls .fault { background: var(--fault-back); font-weight: 600; } .calls .note { background: var(--field); }
.calls .failed { border-color: var(--fault); } .calls .failed small { color: var(--fault); } .calls .unknown { border-color: var(--bad); } .calls .unknown small { color: var(--bad); }
.calls .running { border-left-style: dashed; border-color: var(--faint); } .calls .violated { color: var(--bad); font-weight: 600; border-top: 2px solid var(--bad); }
#all-calls:not(:checked) ~ table .other { display: none; } #all-calls:checked ~ table .related code { font-weight: 700; }
.commands { max-height: 30rem; overflow: auto; } .commands th:nth-child(2) { width: 7rem; }
.logs small { display: block; color: var(--faint); } .logs .differs { background: var(--fault-back); outline: 2px solid var(--fault); }
.steps { list-style: none; padding: 0; } .steps button { all: unset; cursor: pointer; white-space: pre-wrap; } .steps button:focus-visible { outline: 3px solid var(--fault); }
.steps [aria-current] { background: var(--fault-back); font-weight: 600; } pre { overflow-x: auto; background: var(--field); padding: 1rem; }
pre.wrapped { white-space: pre-wrap; overflow-wrap: anywhere; }
`;
