import { existsSync } from 'node:fs';
import { BaseSequencer, type TestSequencerConstructor, type TestSpecification } from 'vitest/node';

/** Returns a sequencer that starts each project with the given files, and otherwise keeps vitest's order. */
export function startingWith(files: readonly string[]): TestSequencerConstructor {
  const missing = files.filter((file) => !existsSync(new URL(`../${file}`, import.meta.url)));
  if (missing.length > 0) throw new Error(`vitest.config.ts names missing files: ${missing.join(', ')}`);
  const isFirst = ({ moduleId }: TestSpecification): boolean => files.some((file) => moduleId.endsWith(file));
  return class extends BaseSequencer {
    override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
      const sorted = await super.sort(specifications);
      // A worker keeps its loaded modules only while its next file belongs to the same project.
      return [...new Set(sorted.map(({ project }) => project))].flatMap((project) =>
        sorted
          .filter((one) => one.project === project)
          .sort((a, b) => Number(isFirst(b)) - Number(isFirst(a))),
      );
    }
  };
}
