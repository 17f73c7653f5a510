/**
 * Returns advice if an error's text shows that Node.js could not load a TypeScript file, and otherwise
 * nothing.
 */
export function typeScriptHint(text: string): string[] {
  if (!/Unknown file extension "\.[cm]?tsx?"/.test(text)) return [];
  return [
    'this version of Node.js cannot load TypeScript. Use Node.js 22.18 or later, compile the file, or install tsx and set NODE_OPTIONS="--import tsx"',
  ];
}
