/** Decodes data embedded in the page as base64 of deflated JSON. */
export async function unpack<Content>(id: string): Promise<Content> {
  const text = document.getElementById(id)?.textContent ?? '';
  const bytes = Uint8Array.from(atob(text.trim()), (letter) => letter.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate'));
  return (await new Response(stream).json()) as Content;
}
