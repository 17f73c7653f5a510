const WIDTH = 100;

/**
 * Prints a symbol's declarations in a canonical form: without comments and private members, and with members
 * and union alternatives sorted.
 *
 * @param nameOf - Returns the name to print for a symbol of the package. It is called for every symbol that the
 *   declarations mention.
 */
export function printSymbol(declarations, { file, nodes }, nameOf) {
  const label = (symbol) => symbol.external ?? nameOf(symbol);

  function print(node, outerScope, isReference = false) {
    const scope = [...outerScope, ...typeParametersOf(node)];
    if (node.type === 'TSUnionType') return union(node.types.map((type) => print(type, scope)));
    if (['TSInterfaceBody', 'ClassBody', 'TSTypeLiteral'].includes(node.type)) {
      const members = (node.body ?? node.members).filter((member) => !isPrivate(member));
      return block(members.map((member) => [keyOf(member), print(member, scope)]));
    }
    if (node.type === 'TSImportType') {
      const name = label(declarations.imported(file, node.source.value, node.qualifier?.name));
      return node.typeArguments ? name + print(node.typeArguments, scope) : name;
    }
    const name = isReference ? reference(node, scope) : undefined;
    if (name !== undefined) return name;
    if (node.type === 'Literal') return file.text.slice(node.start, node.end).replace(/^"([^'"]*)"$/, "'$1'");
    let text = '';
    let at = node.start;
    for (const [key, child] of childrenOf(node)) {
      text += between(at, child.start) + print(child, scope, refersToSymbol(node, key, isReference));
      at = child.end;
    }
    return text + between(at, node.end);
  }

  function reference(node, scope) {
    const [name, member] = [(node.left ?? node.object ?? node).name, (node.right ?? node.property)?.name];
    if (name === undefined || scope.includes(name)) return undefined;
    // Only a namespace import is resolved together with the member that follows it.
    if (member !== undefined && !(file.imports.has(name) && !file.imports.get(name).name)) return undefined;
    const symbol = declarations.lookUp(file, name, member);
    return symbol && label(symbol) + (node.typeAnnotation ? print(node.typeAnnotation, scope) : '');
  }

  const between = (start, end) => file.text.slice(start, end).replace(/\s+/g, ' ');
  const lines = nodes.map((node) => print(node, []).replace(/^declare /, ''));
  return lines.join('\n').replace(/ +\n/g, '\n');
}

function childrenOf(node) {
  return Object.entries(node)
    .flatMap(([key, value]) => [value].flat().map((child) => [key, child]))
    .filter(([, child]) => typeof child?.type === 'string' && child.type !== 'TemplateElement')
    .filter(([key]) => !(node.shorthand && key === 'key'))
    .sort(([, a], [, b]) => a.start - b.start);
}

/** Returns whether the child under `key` names a declaration, and not a member or a parameter. */
function refersToSymbol(node, key, isReference) {
  if (key === 'left' || key === 'object') return isReference;
  if (key === 'key') return node.computed === true;
  return ['id', 'typeName', 'exprName', 'expression', 'superClass'].includes(key);
}

/** Returns the type parameters that a node declares, which hide declarations of the same name. */
function typeParametersOf(node) {
  if (node.type === 'TSMappedType') return [node.key.name];
  if (node.type === 'TSConditionalType') return inferredIn(node.extendsType);
  return node.typeParameters?.params.map(({ name }) => name.name) ?? [];
}

const inferredIn = (node) =>
  node.type === 'TSInferType'
    ? [node.typeParameter.name.name]
    : childrenOf(node).flatMap(([, child]) => inferredIn(child));

/** A private constructor, and the `#private` marker that makes a class nominal, do affect programs. */
const isPrivate = (member) => member.accessibility === 'private' && member.kind !== 'constructor';
const keyOf = ({ key }) => String(key?.name ?? key?.value ?? key?.property?.name ?? '');
const indented = (text) => text.replace(/^/gm, '  ');

export const byText = (a, b) => Number(a > b) - Number(a < b);

/** The sort is stable, so overloads keep their order, which affects the one that a call selects. */
function block(members) {
  const lines = members.sort(([a], [b]) => byText(a, b)).map(([, text]) => `${indented(text)}\n`);
  return lines.length === 0 ? '{}' : `{\n${lines.join('')}}`;
}

/** Objects are sorted by their `kind`, so that one does not move when it gains a member. */
function union(alternatives) {
  const rank = (text) => `${/\bkind: '.*'/.exec(text) ?? ''}${text}`;
  const line = alternatives.sort((a, b) => byText(rank(a), rank(b))).join(' | ');
  if (line.length <= WIDTH && !line.includes('\n')) return line;
  return alternatives.map((text) => `\n${indented(`| ${text}`)}`).join('');
}
