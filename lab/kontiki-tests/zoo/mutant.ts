/** A known bug that can be planted (patched) into a copy of the build, to check that the lab detects it. */
export interface Mutant {
  /** The name that selects this deliberate bug (mutant) on the command line of `npm run zoo`. */
  readonly name: string;
  /** A one-sentence description of the bug. */
  readonly description: string;
  /**
   * Where the bug is known from: a project with its issue number, commit or version, or the section of the
   * Raft paper or dissertation that the bug violates.
   */
  readonly source: string;
  /**
   * The tool that must detect the bug: the fuzzer (the default), storage certification, or random faults on
   * real processes.
   */
  readonly instrument?: 'fuzz' | 'certify' | 'processes';
  /**
   * Marks a deliberate bug that the general-purpose tools, such as the fuzzer, are not expected to find. A
   * dedicated test in test/lab/zoo, or a campaign, detects it instead. `npm run zoo` skips it unless it is
   * named on the command line.
   */
  readonly testOnly?: true;
  /** The path of the compiled file to patch, relative to the build directory. */
  readonly file: string;
  readonly edits: readonly Edit[];
}

/** One text replacement in a compiled JavaScript file. */
export interface Edit {
  /** The text to replace, formatted as the compiler emits it. It must occur exactly once in the file. */
  readonly find: string;
  /**
   * The JavaScript that replaces `find` to introduce the bug. The compiler does not check this string, so
   * update it by hand when an identifier that it uses is renamed.
   */
  readonly plant: string;
}
