/** A known bug that can be planted (patched) into a copy of the build, to check that the lab detects it. */
export interface Mutant {
  /** The name that selects the mutant on the command line of `kontiki zoo`. */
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
   * Marks a mutant that only a hand-written test has to detect (see test/lab/zoo/detection.test.ts).
   * `kontiki zoo` skips it unless it is named on the command line.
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
   * The replacement text. The compiler does not check it, so update it by hand when an identifier that it
   * uses is renamed.
   */
  readonly plant: string;
}
