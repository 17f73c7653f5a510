// A bundled application has none of Kontiki's files, so it runs these scripts instead. Each holds a program and all that it
// imports. `tools/bundle/main.ts` writes them into the built form of this module.

/** The script of `member.ts`, for the worker. */
export const memberScript: string = '';

/** The scripts of SQL's child processes, by the paths of their modules. */
export const sqlScripts: Readonly<Record<string, string>> = {};
