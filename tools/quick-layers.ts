import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { globSync } from 'tinyglobby';
import { parse } from 'yaml';
import { z } from 'zod';

const LAYERS_FILE = 'test/quick.yaml';

/** Each entry is a file or a folder, relative to the repository. */
const entries = z.array(z.string()).min(1);
const layersSchema = z.record(z.string(), z.strictObject({ owns: entries, tests: entries }));

const isWithin = (file: string, entry: string): boolean => `${file}/`.startsWith(`${entry}/`);

/** The layers of the repository and their fast tests, as `test/quick.yaml` lists them. */
export class Layers {
  readonly #root: string;
  readonly #layers: readonly { name: string; owns: string[]; tests: string[] }[];
  /** The files of `npm test`. */
  readonly #testFiles: readonly string[];

  constructor(root: string) {
    this.#root = root;
    const layers = layersSchema.parse(parse(readFileSync(join(root, LAYERS_FILE), 'utf8')));
    this.#layers = Object.entries(layers).map(([name, layer]) => ({ name, ...layer }));
    this.#testFiles = globSync('test/**/*.test.ts', { cwd: root, ignore: '**/*.long.test.ts' }).sort();
  }

  /** Returns a message for each stale entry, and for each source file that belongs to no layer. */
  problems(): string[] {
    const stale = this.#layers.flatMap(({ name, owns, tests }) => [
      ...owns
        .filter((entry) => !existsSync(join(this.#root, entry)))
        .map((entry) => `the layer ${name} owns ${entry}, which does not exist`),
      ...tests
        .filter((entry) => !this.#testFiles.some((file) => isWithin(file, entry)))
        .map((entry) => `the layer ${name} lists ${entry}, which has no test of \`npm test\``),
    ]);
    const unowned = globSync('{src,lab,cli}/**/*.ts', { cwd: this.#root })
      .filter((file) => !this.#layers.some(({ owns }) => owns.some((entry) => isWithin(file, entry))))
      .map((file) => `no layer owns ${file}`);
    return [...stale, ...unowned].map((problem) => `${LAYERS_FILE}: ${problem}`);
  }

  /** Returns the layers that own a changed file, or all if none does, with their tests and the changed ones. */
  select(changed: readonly string[]): { names: string[]; testFiles: string[] } {
    const owners = this.#layers.filter(({ owns }) =>
      owns.some((entry) => changed.some((file) => isWithin(file, entry))),
    );
    const layers = owners.length > 0 ? owners : this.#layers;
    const wanted = [...layers.flatMap(({ tests }) => tests), ...changed];
    return {
      names: layers.map(({ name }) => name),
      testFiles: this.#testFiles.filter((file) => wanted.some((entry) => isWithin(file, entry))),
    };
  }
}
