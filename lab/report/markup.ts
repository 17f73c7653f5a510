const names: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Escapes text for use in HTML content or in a double-quoted attribute. */
export function escaped(text: string): string {
  return text.replace(/[&<>"]/g, (found) => names[found] ?? found);
}

type Attributes = Readonly<Record<string, string | number | undefined>>;

/** Renders an HTML element. Attribute values are escaped; `content` must already be HTML. */
export function element(name: string, attributes: Attributes, ...content: readonly string[]): string {
  const written = Object.entries(attributes).flatMap(([key, value]) =>
    value === undefined ? [] : [` ${key}="${escaped(String(value))}"`],
  );
  return `<${name}${written.join('')}>${content.join('')}</${name}>`;
}
