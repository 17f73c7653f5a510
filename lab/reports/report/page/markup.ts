const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Escapes text for use in HTML content or in a double-quoted attribute. */
export function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (found) => entities[found] ?? found);
}

type Attributes = Readonly<Record<string, string | number | undefined>>;

/** Renders an HTML element. Attribute values are escaped; `content` must already be HTML. */
export function element(name: string, attributes: Attributes, ...content: readonly string[]): string {
  const rendered = Object.entries(attributes).flatMap(([key, value]) =>
    value === undefined ? [] : [` ${key}="${escapeHtml(String(value))}"`],
  );
  return `<${name}${rendered.join('')}>${content.join('')}</${name}>`;
}
