// A TypeDoc plugin for `npm run docs`. It names each page after its heading, and puts it on its shelf in the
// order of the two indexes.
import { readFileSync } from 'node:fs';

const index =
  readFileSync('docs/README.md', 'utf8') +
  readFileSync('docs/internals/README.md', 'utf8').replaceAll('](', '](internals/');
const shelves = [
  ['docs/guide/', 'Guide'],
  ['docs/reference/', 'Reference'],
  ['docs/internals/decisions/0', 'Decisions'],
  ['docs/', 'Internals'],
  ['', 'Project'],
];

export function load({ converter }) {
  const positions = new Map();
  converter.on('createDocument', (_context, page) => {
    const file = `${page.name}.md`;
    page.name = /^# (.*)/m.exec(readFileSync(file, 'utf8'))[1].replaceAll('`', '');
    page.frontmatter.group = shelves.find(([folder]) => file.startsWith(folder))[1];
    positions.set(page, index.indexOf(`(${file.replace('docs/', '')})`));
  });
  const order = (a, b) =>
    positions.get(a) - positions.get(b) || a.name.localeCompare(b.name, 'en', { numeric: true });
  const sortShelves = ({ project }) => {
    for (const { children } of project.groups) if (positions.has(children[0])) children.sort(order);
  };
  // The low priority runs this after TypeDoc has formed and sorted the groups.
  converter.on('resolveEnd', sortShelves, -1000);
}
