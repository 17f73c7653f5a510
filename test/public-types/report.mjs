// Reports the types that the built package exposes: every export of every entry point, and every type that
// they mention. Comments, file names and the order of declarations and members do not affect the report.
//
//   node test/public-types/report.mjs           fails with a diff if report.txt is out of date
//   node test/public-types/report.mjs --write   rewrites report.txt
//
// A further argument is the folder of another package, whose report is printed.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Declarations } from './declarations.mjs';
import { byText, printSymbol } from './print.mjs';

function report(root) {
  const declarations = new Declarations();
  const { name, exports } = JSON.parse(readFileSync(resolve(root, 'package.json'), 'utf8'));
  const entries = Object.entries(exports)
    .filter(([, { types }]) => types !== undefined)
    .map(([path, { types }]) => [name + path.slice(1), declarations.exportsOf(resolve(root, types))])
    .sort(([a], [b]) => byText(a, b));
  const exported = entries.flatMap(([, found]) => [...found.values()].map(({ symbol }) => symbol));
  const names = nameReachable(declarations, new Set(exported.filter(({ external }) => !external)));
  const nameOf = (symbol) => symbol.external ?? names.get(symbol);
  const lists = entries.map(([entry, found]) => {
    const lines = [...found].map(([as, link]) => `  ${exportLine(as, link, nameOf(link.symbol))}\n`);
    return `module '${entry}' {\n${lines.sort(byText).join('')}}`;
  });
  const symbols = [...names.keys()].sort((a, b) => byText(nameOf(a), nameOf(b)));
  const header = '// The public types of the package. `npm run public-types` generates this file.';
  return `${[header, ...lists, ...symbols.map((one) => printSymbol(declarations, one, nameOf))].join('\n\n')}\n`;
}

function exportLine(as, { symbol, isTypeOnly }, name) {
  const hasValue = symbol.nodes?.some(({ type }) => !/^TS(Interface|TypeAlias)/.test(type)) ?? true;
  return `${as}${name === as ? '' : ` = ${name}`}${isTypeOnly && hasValue ? ' (type only)' : ''}`;
}

/**
 * Finds the symbols that the exported ones reach, and gives each a unique name. Symbols of the same name are
 * numbered: exported ones first, and then in the order of their text.
 */
function nameReachable(declarations, exported) {
  const reached = new Set(exported);
  const reach = (symbol) => {
    reached.add(symbol);
    return symbol.name;
  };
  const ranks = new Map();
  for (const symbol of reached)
    ranks.set(symbol, `${exported.has(symbol) ? 0 : 1}${printSymbol(declarations, symbol, reach)}`);
  const counts = new Map();
  const names = new Map();
  for (const symbol of [...reached].sort((a, b) => byText(ranks.get(a), ranks.get(b)))) {
    const count = (counts.get(symbol.name) ?? 0) + 1;
    counts.set(symbol.name, count);
    names.set(symbol, count === 1 ? symbol.name : `${symbol.name}$${count}`);
  }
  return names;
}

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const { values, positionals } = parseArgs({
  options: { write: { type: 'boolean' } },
  allowPositionals: true,
});
const text = report(positionals[0] ?? here('../..'));
const checkedIn = here('report.txt');
if (positionals.length > 0) process.stdout.write(text);
else if (values.write) writeFileSync(checkedIn, text);
else if (text !== readFileSync(checkedIn, 'utf8')) {
  const labels = ['--label', 'checked in', '--label', 'built'];
  spawnSync('diff', ['-u', '-F', '^[a-z]', ...labels, checkedIn, '-'], {
    input: text,
    stdio: ['pipe', 1, 2],
  });
  console.error(
    'The public types have changed. Check that documented programs still compile (docs/reference/compatibility.md), ' +
      'then run `npm run public-types` and commit the report.',
  );
  process.exitCode = 1;
}
