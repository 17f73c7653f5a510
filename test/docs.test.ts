import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defaultRaftOptions } from 'kontiki';
import { expect, it } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
/** Reads a source file without its deprecated members, which the manual does not document. */
const readCurrent = (file: string): string =>
  read(file).replace(/ *\/\*\*(?:(?!\*\/)[\s\S])*@deprecated[\s\S]*?\*\/\n.*\n/g, '');
const read = (page: string): string => readFileSync(join(root, page), 'utf8');

const pages = [
  ...readdirSync(root).filter((file) => file.endsWith('.md')),
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.md'))
    .map((file) => `docs/${file.replaceAll(sep, '/')}`),
];

/** Returns the anchors that Git hosting sites generate from the page's headings. */
function anchorsOf(page: string): string[] {
  return [...read(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

it('every relative link in the documentation points to an existing file and anchor', () => {
  const dead = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, link = '']) => {
      if (/^https?:/.test(link)) return [];
      const [path = '', anchor] = link.split('#');
      const target = path === '' ? page : relative(root, join(root, dirname(page), path));
      const resolves =
        existsSync(join(root, target)) && (anchor === undefined || anchorsOf(target).includes(anchor));
      return resolves ? [] : [`${page}: ${link}`];
    }),
  );
  expect(pages.length).toBeGreaterThan(20);
  expect(dead).toEqual([]);
});

it('the README links to every page directly under docs/', () => {
  const readme = read('README.md');
  const missing = pages.filter((page) => /^docs\/[^/]+$/.test(page) && !readme.includes(`(${page})`));
  expect(missing).toEqual([]);
});

it('docs/events.md documents every event', () => {
  const declared = [...readCurrent('src/node/base/events.ts').matchAll(/^ {2}'?([a-z-]+)'?: \[/gm)].map(
    ([, name]) => name,
  );
  const rows = read('docs/events.md').match(/^\| `[^|]*/gm) ?? [];
  const documented = rows.flatMap((row) => [...row.matchAll(/`([a-z-]+)`/g)].map(([, name]) => name));
  expect(declared.length).toBeGreaterThan(20);
  expect(documented.sort()).toEqual(declared.sort());
});

/** Returns the options in one section of docs/options.md, each with the text of its documented default. */
function documentedOptions(section: string): Map<string, string> {
  const [, text = ''] = read('docs/options.md').split(`\n## ${section}\n`);
  const rows = [...(text.split('\n## ')[0] ?? '').matchAll(/^\| (`[^|]+) \| ([^|]*?) ?\|/gm)];
  return new Map(
    rows.flatMap(([, names = '', defaultText = '']) =>
      [...names.matchAll(/`(\w+)`/g)].map(([, name = '']): [string, string] => [name, defaultText]),
    ),
  );
}

const literals = new Map<string, unknown>([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** Converts a documented default, such as `64 MiB` or `10,000`, to its JavaScript value. */
function parseDefault(text: string): unknown {
  const [, number, unit] = /^([\d,]+)(?: (KiB|MiB))?$/.exec(text) ?? [];
  if (number === undefined) return literals.has(text) ? literals.get(text) : text;
  return Number(number.replaceAll(',', '')) * (unit === 'MiB' ? 1024 ** 2 : unit === 'KiB' ? 1024 : 1);
}

it('docs/options.md lists every Raft option with its default', () => {
  const documented = [...documentedOptions('raft')].map(([name, defaultText]) => [
    name,
    parseDefault(defaultText),
  ]);
  expect(Object.fromEntries(documented)).toEqual(defaultRaftOptions);
});

it.each([
  ['RaftNode.open', ['src/node/options.ts', 'src/node/sessions/session-limits.ts']],
  ['RaftHost.open', ['src/host/host-options.ts']],
  ['fileStorage', ['src/storage/disk/file-storage.ts']],
  ['tcpTransport', ['src/transport/tcp-settings.ts']],
  ['connect', ['src/client/options.ts']],
  ['snapshotPolicy', ['src/node/state/snapshots/snapshot-policy.ts']],
])('docs/options.md lists every option of %s', (section, files) => {
  const declared = files.flatMap((file) => {
    const [, body = ''] =
      /export interface \w*(?:Options|Settings)\b[^{]*\{\n([\s\S]*?)\n\}/.exec(readCurrent(file)) ?? [];
    return [...body.matchAll(/^ {2}readonly (\w+)\??:/gm)].map(([, name]) => name);
  });
  expect(declared.length).toBeGreaterThan(2);
  expect([...documentedOptions(section).keys()].sort()).toEqual(declared.sort());
});
