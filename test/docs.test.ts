import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defaultRaftOptions } from 'kontiki';
import { expect, it } from 'vitest';
import { mutants } from '../lab/kontiki-tests/zoo/mutants.ts';
import manifest from '../package.json' with { type: 'json' };
import { referencePages } from '../tools/reference/pages.ts';
import { blocksOf } from './support/doc-programs.ts';

const root = fileURLToPath(new URL('..', import.meta.url));
const read = (page: string): string => readFileSync(join(root, page), 'utf8');

const filesIn = (folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).replaceAll(sep, '/'));

const folders =
  '.ci .github bench changelog cli docs examples lab monitoring scenarios schema src test tools';
const files = [
  ...readdirSync(root).filter((file) => /\.(md|json)$/.test(file)),
  ...folders.split(' ').flatMap(filesIn),
].filter((file) => /\.(md|[cm]?[jt]sx?|json|ya?ml|txt|html)$/.test(file) && !file.includes('node_modules'));
const pages = files.filter((file) => file.endsWith('.md'));

/** Returns the anchors that Git hosting sites generate from the page's headings. */
function anchorsOf(page: string): string[] {
  const prose = read(page).replace(/^```[\s\S]*?^```/gm, '');
  return [...prose.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

const resolves = (target: string, anchor?: string): boolean =>
  existsSync(join(root, target)) && (anchor === undefined || anchorsOf(target).includes(anchor));

const links = pages.flatMap((page) =>
  [...read(page).matchAll(/\]\((?!https?:)([^)\s]+)\)/g)].map(([, link = '']) => {
    const [path = '', anchor] = link.split('#');
    return { page, target: path === '' ? page : posix.join(posix.dirname(page), path), anchor };
  }),
);
const manual = pages
  .filter((page) => page.startsWith('docs/'))
  .map(read)
  .join('\n');

it('every relative link in the documentation points to an existing file and anchor', () => {
  expect(links.length).toBeGreaterThan(100);
  expect(links.filter(({ target, anchor }) => !resolves(target, anchor))).toEqual([]);
});

it('the pages in the package link only to files in the package', () => {
  const isPacked = (path: string): boolean =>
    manifest.files
      .findLast((entry) => `${path}/`.startsWith(`${entry.replace('!', '')}/`))?.[0]
      .match(/\w/) != null;
  const packed = links.filter(({ page }) => isPacked(page));
  expect(packed.length).toBeGreaterThan(100);
  // The README is also the front page of the repository.
  const isForContributors = ({ page, target }) => page === 'README.md' && target === 'docs/architecture.md';
  expect(packed.filter((link) => !isPacked(link.target) && !isForContributors(link))).toEqual([]);
});

it('every path in the repository that the manual names exists', () => {
  // A file that the reader saves belongs to the reader's project.
  const paths =
    manual.match(/(?<=`)(?<!Save this as `)(?:bench|cli|examples|lab|src|test|tools)\/[\w./-]+(?=`)/g) ?? [];
  expect(paths.length).toBeGreaterThan(100);
  expect(paths.filter((path) => !resolves(path))).toEqual([]);
});

const entryPoints = Object.entries(manifest.exports)
  .filter(([, target]) => typeof target !== 'string')
  .map(([path]) => posix.join('kontiki', path));

it.each(entryPoints)('the manual names every value that %s exports', async (entryPoint) => {
  const code = manual.match(/^```[\s\S]*?^```|`[^`\n]+`/gm) ?? [];
  const named = new Set(code.join(' ').match(/\w+/g));
  const exported = Object.keys(await import(entryPoint));
  expect(exported).not.toEqual([]);
  expect(exported.filter((name) => !named.has(name))).toEqual([]);
});

it("the architecture's diagram shows every folder of src", () => {
  const folders = files.flatMap((file) => file.match(/^src\/[^/]+(?=\/)/) ?? []);
  expect(new Set(read('docs/architecture.md').match(/(?<=\+-- )\S+/g))).toEqual(new Set(folders));
});

it("the README's map names files that exist", () => {
  const named = read('README.md').match(/(?<=`)(?:src|lab)\/[\w./-]+(?=`)/g) ?? [];
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((path) => !resolves(path))).toEqual([]);
});

it('the README claims no more scenarios and planted bugs than exist', () => {
  const claimed = (what) => Number(new RegExp(`(\\d+) ${what}`).exec(read('README.md'))[1]);
  const scenarios = readdirSync(join(root, 'scenarios')).filter((name) => name.endsWith('.yaml'));
  expect(claimed('fault scenarios')).toBeLessThanOrEqual(scenarios.length);
  expect(claimed('planted bugs')).toBeLessThan(mutants.length);
});

it('examples/README.md lists every example', () => {
  const examples = new Set(files.flatMap((file) => file.match(/(?<=^examples\/)[^/]+(?=\/)/) ?? []));
  expect(new Set(read('examples/README.md').match(/(?<=^\| \[`)[^`]+/gm))).toEqual(examples);
});

it.each([
  ['counter.mjs', 'service.md'],
  ['theatre.ts', 'state-machine.md'],
  ['theatre-2.ts', 'state-machine.md'],
])('examples/guide/%s is the file that %s prints', (file, page) => {
  const printed = blocksOf(read(`docs/guide/${page}`)).find(({ name }) => name === file);
  expect(read(`examples/guide/${file}`).replaceAll('\r', '')).toBe(printed?.code);
});

it('decision 4 gives a reason for every dependency', () => {
  const cells = read('docs/internals/decisions/0004-dependencies.md').match(/(?<=^\| )[^|]+(?= \|)/gm) ?? [];
  const listed = cells.flatMap((cell) => cell.split(', '));
  expect(Object.keys(manifest.dependencies).filter((name) => !listed.includes(name))).toEqual([]);
});

it('every page that an error message, an alert, a comment or a script names exists, with its anchor', () => {
  const decisions = pages.flatMap((page) => /^docs\/internals\/decisions\/\d{4}/.exec(page) ?? []);
  const mentions = files.flatMap((file) =>
    [...read(file).matchAll(/(?<![\w-]\/)\b(docs\/[\w/-]+?(?:\.md|\/\d{4}(?!-)))(?:#([\w-]+))?/g)].map(
      ([, path = '', anchor]) => ({ file, path, anchor }),
    ),
  );
  expect(mentions.length).toBeGreaterThan(100);
  expect(mentions.filter(({ path, anchor }) => !decisions.includes(path) && !resolves(path, anchor))).toEqual(
    [],
  );
});

it.each([
  ['docs/', /^docs\/(guide|reference)\/[\w-]+\.md$/],
  ['docs/internals/', /^docs\/internals\/(?!README)[\w-]+\.md$/],
])('%sREADME.md lists every page', (folder, pattern) => {
  const index = read(`${folder}README.md`);
  const shelved = pages.filter((page) => pattern.test(page));
  expect(shelved.length).toBeGreaterThan(10);
  expect(shelved.filter((page) => !index.includes(`(${page.replace(folder, '')})`))).toEqual([]);
});

it.each(referencePages())('%s is up to date (`npm run reference`)', (path, text) => {
  expect(read(path)).toBe(text);
});

it('the reference names every error code', () => {
  const reference = pages
    .filter((page) => page.startsWith('docs/reference/'))
    .map(read)
    .join('');
  const codes = files
    .filter((file) => file.startsWith('src/'))
    .flatMap((file) => read(file).match(/(?<=\bcode(: \w+)? = ')KONTIKI_\w+/g) ?? []);
  expect(codes.length).toBeGreaterThan(30);
  expect(codes.filter((code) => !reference.includes(`\`${code}\``))).toEqual([]);
});

it('docs/reference/events.md documents every event', () => {
  const declared = [...read('src/node/base/events.ts').matchAll(/^ {2}'?([a-z-]+)'?: \[/gm)].map(
    ([, name]) => name,
  );
  const rows = read('docs/reference/events.md').match(/^\| `[^|]*/gm) ?? [];
  const documented = rows.flatMap((row) => [...row.matchAll(/`([a-z-]+)`/g)].map(([, name]) => name));
  expect(declared.length).toBeGreaterThan(20);
  expect(documented.sort()).toEqual(declared.sort());
});

/** Returns the options in one section of docs/reference/options.md, each with the text of its documented default. */
function documentedOptions(section: string): Map<string, string> {
  const [, text = ''] = read('docs/reference/options.md').split(`\n## ${section}\n`);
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

it('docs/reference/options.md lists every Raft option with its default', () => {
  const documented = [...documentedOptions('raft')].map(([name, defaultText]) => [
    name,
    parseDefault(defaultText),
  ]);
  expect(Object.fromEntries(documented)).toEqual(defaultRaftOptions);
});

it.each([
  ['RaftNode.open', ['src/node/options.ts', 'src/node/sessions/session-limits.ts']],
  ['RaftHost.open', ['src/host/host-options.ts']],
  ['fileStorage', ['src/storage/disk/file-storage-options.ts']],
  ['tcpTransport', ['src/transport/tcp-settings.ts']],
  ['connect', ['src/client/options.ts']],
  ['snapshotPolicy', ['src/node/snapshots/snapshot-policy.ts']],
])('docs/reference/options.md lists every option of %s', (section, files) => {
  const declared = files.flatMap((file) => {
    const [, body = ''] =
      /export interface \w*(?:Options|Settings)\b[^{]*\{\n([\s\S]*?)\n\}/.exec(read(file)) ?? [];
    return [...body.matchAll(/^ {2}readonly (\w+)\??:/gm)].map(([, name]) => name);
  });
  expect(declared.length).toBeGreaterThan(2);
  expect([...documentedOptions(section).keys()].sort()).toEqual(declared.sort());
});
