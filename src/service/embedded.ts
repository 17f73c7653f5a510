/**
 * The code of `member.ts` and of all that it imports, as one script. A bundled application starts its worker from
 * it, because it has none of Kontiki's files. `tools/bundle/main.ts` writes the script into the built form of this module.
 */
export const memberScript: string = '';
