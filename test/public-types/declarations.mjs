import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseSync } from 'rolldown/utils';

/**
 * Reads declaration files and resolves names across them. A *symbol* is `{ name, file, nodes }` for a
 * declaration of the package, with one node per overload, or `{ external }` for one of a dependency.
 */
export class Declarations {
  #files = new Map();

  /** Returns a map from each name that a file exports to `{ symbol, isTypeOnly }`. */
  exportsOf(path) {
    const file = this.#file(path);
    const found = new Map(file.stars.flatMap((source) => [...this.exportsOf(pathOf(file, source))]));
    for (const [name, { source, local, isTypeOnly }] of file.exports) {
      const symbol = source === undefined ? this.lookUp(file, local) : this.imported(file, source, local);
      found.set(name, { symbol, isTypeOnly });
    }
    return found;
  }

  /**
   * Returns the symbol that `name` stands for in a file, or undefined for a global. A namespace import resolves to
   * its `member`.
   */
  lookUp(file, name, member) {
    const link = file.imports.get(name);
    if (link === undefined) return file.locals.get(name);
    return this.imported(file, link.source, link.name ?? member);
  }

  /** Returns the symbol that `file` imports from the module `source`. */
  imported(file, source, name) {
    if (!source.startsWith('.')) return { external: `import('${source}')${name ? `.${name}` : ''}` };
    const target = this.#file(pathOf(file, source));
    const link = target.exports.get(name);
    let symbol;
    if (link === undefined) symbol = this.exportsOf(target.path).get(name)?.symbol;
    else if (link.source === undefined) symbol = this.lookUp(target, link.local);
    else symbol = this.imported(target, link.source, link.local);
    if (symbol === undefined) throw new Error(`${file.path}: cannot resolve ${name} in ${source}`);
    return symbol;
  }

  #file(path) {
    if (!this.#files.has(path)) this.#files.set(path, parseFile(path));
    return this.#files.get(path);
  }
}

const pathOf = (file, source) => resolve(dirname(file.path), source).replace(/\.[jt]s$/, '.d.ts');

function parseFile(path) {
  let text = readFileSync(path, 'utf8');
  const { program, comments, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path}: ${errors[0].message}`);
  for (const { start, end } of comments)
    text = text.slice(0, start) + ' '.repeat(end - start) + text.slice(end);
  const file = { path, text, locals: new Map(), imports: new Map(), exports: new Map(), stars: [] };
  for (const statement of program.body) {
    if (statement.type === 'ImportDeclaration') addImports(file, statement);
    else if (statement.type === 'ExportNamedDeclaration') addExports(file, statement);
    else if (statement.type !== 'ExportAllDeclaration') declare(file, statement);
    else if (statement.exported === null) file.stars.push(statement.source.value);
    else file.exports.set(statement.exported.name, { source: statement.source.value });
  }
  return file;
}

function addImports(file, { specifiers, source }) {
  for (const { type, local, imported } of specifiers) {
    const name = type === 'ImportDefaultSpecifier' ? 'default' : imported?.name;
    file.imports.set(local.name, { source: source.value, name });
  }
}

function addExports(file, { declaration, specifiers, source, exportKind }) {
  if (declaration) {
    const name = declare(file, declaration);
    file.exports.set(name, { local: name, isTypeOnly: false });
  }
  for (const specifier of specifiers) {
    const isTypeOnly = exportKind === 'type' || specifier.exportKind === 'type';
    file.exports.set(specifier.exported.name, {
      source: source?.value,
      local: specifier.local.name,
      isTypeOnly,
    });
  }
}

function declare(file, node) {
  const name = (node.declarations?.length === 1 ? node.declarations[0] : node).id?.name;
  if (name === undefined) throw new Error(`${file.path}: unsupported statement ${node.type}`);
  if (!file.locals.has(name)) file.locals.set(name, { name, file, nodes: [] });
  file.locals.get(name).nodes.push(node);
  return name;
}
