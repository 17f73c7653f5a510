/** A bug that consensus implementations really had, to be planted in this one. */
export interface Mutant {
  /** What it is called on the command line. */
  readonly name: string;
  /** What it does wrong, in a sentence. */
  readonly description: string;
  /** Who had it, or which part of the paper it breaks. */
  readonly source: string;
  /**
   * What has to find it: a search by chance, which is the default, the certification of the storage, or faults by chance on real
   * processes.
   */
  readonly instrument?: 'fuzz' | 'certify' | 'processes';
  /** A built file, below the folder of the build. */
  readonly file: string;
  /** What it changes there. */
  readonly edits: readonly Edit[];
}

export interface Edit {
  /** Stands there once, as the compiler writes it. */
  readonly find: string;
  readonly plant: string;
}
