const END = '<!-- to here -->';

/**
 * Returns bench/README.md with `text` between the markers of a section.
 *
 * @throws Error if the page lacks those markers.
 */
export function withPublishedText(page: string, section: string, text: string): string {
  const marker = `<!-- \`npm run bench -- ${section} --publish\` writes the text from here -->`;
  const start = page.indexOf(marker);
  const end = page.indexOf(END, start);
  if (start === -1 || end === -1) throw new Error(`bench/README.md must contain ${marker} and then ${END}`);
  return `${page.slice(0, start)}${marker}\n\n${text}\n\n${page.slice(end)}`;
}
