import {
  type Document,
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  stringify,
  visit,
} from 'yaml';
import { printable } from '../../../src/platform/printable.ts';
import { normalisePastedText } from '../../../src/tooling/pasted-text.ts';
import type { ScenarioProblem } from './problems.ts';

export type Path = readonly PropertyKey[];

/** A YAML document as plain values, with a way to look up their positions in the source text. */
export interface YamlDocument {
  readonly value: unknown;
  /**
   * Returns the line and column, in the YAML text, of the value at `path`, or of its nearest existing
   * ancestor.
   */
  locate(path: Path): Position;
  /** Returns the line and column, in the YAML text, of the last key in `path` (rather than of its value). */
  locateKey(path: Path): Position;
}

export interface Position {
  readonly line: number;
  readonly column: number;
}

/**
 * The size limit of a scenario. Scenarios are about a page long, so a larger file is probably something else.
 */
const CHARACTERS_MAX = 256 * 1024;
/** Matches a Markdown code fence that begins the text or is not indented. Any other may be part of a block scalar. */
const FENCE = /(?:^\s*|\n)(```|~~~)/;

/**
 * Parses a text as YAML, and returns the document and any problems found. `document` is null if those
 * problems prevent further validation. Otherwise the caller can validate the document and report all problems
 * together.
 */
export function readYaml(
  source: string,
  charactersMax = CHARACTERS_MAX,
): { document: YamlDocument | null; problems: ScenarioProblem[] } {
  if (source.length > charactersMax) {
    const found = `${source.length} characters`;
    return fatal([
      createProblem({ line: 1, column: 1 }, found, `a scenario of at most ${charactersMax} characters`),
    ]);
  }
  const text = normalisePastedText(source);
  const lines = new LineCounter();
  // Use the log level `error`, because with `silent` the YAML parser would not report a second document in
  // the file.
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false, logLevel: 'error' });
  const at = (offset: number): Position => {
    const position = lines.linePos(offset);
    return { line: Math.max(1, position.line), column: Math.max(1, position.col) };
  };

  const yamlErrors = [...document.errors, ...document.warnings];
  // A valid document can have a fence in a quoted text, so only an invalid one is searched.
  const fence = yamlErrors.length === 0 ? null : FENCE.exec(text);
  if (fence !== null) {
    const expected = `only YAML or JSON: delete the lines with ${fence[1]}`;
    return fatal([
      createProblem(at(text.indexOf(fence[1] ?? '', fence.index)), 'a Markdown code fence', expected),
    ]);
  }
  const problems = yamlErrors.map((yamlError) => syntaxProblem(text, at(yamlError.pos[0]), yamlError));
  const tooDeep = problems.find((_, index) => yamlErrors[index]?.code === 'RESOURCE_EXHAUSTION');
  if (tooDeep) return fatal([tooDeep]);
  if (yamlErrors.some((yamlError) => yamlError.code !== 'DUPLICATE_KEY')) return fatal(problems);

  const aliases = findAliases(document, at);
  if (aliases.length > 0) return fatal([...problems, ...aliases]);

  const value: unknown = document.toJS();
  if (value === null || value === undefined) {
    const start = { line: 1, column: 1 };
    return fatal([
      ...problems,
      createProblem(
        start,
        'an empty document',
        'a scenario with at least a duration, such as `duration: 30s`',
      ),
    ]);
  }
  return { document: { value, ...locators(document, at) }, problems };
}

/**
 * Reports each YAML alias as a problem. Scenarios do not need aliases, and a few lines of them can expand to
 * gigabytes.
 */
function findAliases(document: Document, at: (offset: number) => Position): ScenarioProblem[] {
  const problems: ScenarioProblem[] = [];
  visit(document, {
    Alias(_, alias) {
      const found = `the alias *${alias.source}`;
      problems.push(
        createProblem(at(alias.range?.[0] ?? 0), found, 'the value itself; aliases are not supported'),
      );
    },
  });
  return problems;
}

function locators(
  document: Document,
  at: (offset: number) => Position,
): Pick<YamlDocument, 'locate' | 'locateKey'> {
  const walk = (path: Path): { key: Position; value: Position } => {
    let node: unknown = document.contents;
    let value = at(startOf(node) ?? 0);
    let key = value;
    for (const part of path) {
      if (isMap(node)) {
        const pair = node.items.find((item) => isScalar(item.key) && String(item.key.value) === String(part));
        if (!pair) break;
        key = at(startOf(pair.key) ?? 0);
        node = pair.value;
        value = at(startOf(node) ?? startOf(pair.key) ?? 0);
      } else if (isSeq(node)) {
        const item = node.items[Number(part)];
        if (item === undefined || isPair(item)) break;
        node = item;
        value = at(startOf(node) ?? 0);
        key = value;
      } else {
        break;
      }
    }
    return { key, value };
  };
  return { locate: (path) => walk(path).value, locateKey: (path) => walk(path).key };
}

function startOf(node: unknown): number | null {
  if (!(isMap(node) || isSeq(node) || isScalar(node) || isAlias(node))) return null;
  return node.range?.[0] ?? null;
}

function syntaxProblem(
  text: string,
  at: Position,
  yamlError: { code: string; message: string; pos: [number, number] },
): ScenarioProblem {
  switch (yamlError.code) {
    case 'DUPLICATE_KEY': {
      const key = /^(?:"[^"\n]*"|'[^'\n]*'|[^\s:,{}[\]]+)/.exec(text.slice(yamlError.pos[0]))?.[0] ?? '';
      return createProblem(at, `the key ${key} a second time`, 'each key only once');
    }
    case 'TAB_AS_INDENT':
      return createProblem(at, 'a tab as indentation', 'spaces');
    case 'MULTIPLE_DOCS':
      return createProblem(at, 'a second document after ---', 'one scenario per file');
    case 'RESOURCE_EXHAUSTION':
      return createProblem(at, 'nesting too deep to parse', 'a scenario, which has at most 5 levels');
    default: {
      const line = (text.split(/\r?\n/)[at.line - 1] ?? '').trim();
      const found = line === '' ? 'the end of the text' : JSON.stringify(line.slice(0, 60));
      const message = yamlError.message.replace(/\s+/g, ' ').replace(/[.:]$/, '');
      return createProblem(at, found, `valid YAML (${message})`);
    }
  }
}

function createProblem(at: Position, found: string, expected: string): ScenarioProblem {
  return { ...at, where: '', found, expected };
}

function fatal(problems: ScenarioProblem[]): { document: null; problems: ScenarioProblem[] } {
  return { document: null, problems };
}

/** Writes a value as an item of a list on one line, so that `--set` reads it back. */
export function inlineYaml(value: unknown): string {
  const format = {
    collectionStyle: 'flow',
    flowCollectionPadding: false,
    lineWidth: 0,
    doubleQuotedAsJSON: true,
  } as const;
  const text = stringify([value], format).trim().slice(1, -1).trim();
  // YAML leaves some control characters as they are, but also reads the escapes of JSON.
  return text === printable(text) ? text : printable(JSON.stringify(value));
}
