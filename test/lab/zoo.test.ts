import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { mutants } from '../../lab/kontiki-tests/zoo/mutants.ts';
import { plant } from '../../lab/kontiki-tests/zoo/plant.ts';
import { staleQuotations } from '../../tools/quotations/stale-quotations.ts';
import { temporaryFolder } from '../support/folders.ts';

// These tests use a build of their own, so that a refactoring fails none. `npm run quotations` checks the real one.

const file = 'src/vote.js';
const code = `export function vote(state, request) {
    const isCurrent = request.term >= state.term;
    if (isCurrent && state.votedFor === null) {
        state.votedFor = request.from;
    }
    return reply(state,
        isCurrent);
}
`;

function smallBuild(): string {
  const build = temporaryFolder();
  for (const part of ['src', 'lab', 'cli']) mkdirSync(join(build, part));
  writeFileSync(join(build, file), code);
  return build;
}

const mutantOf = (find: string) => ({
  name: 'second-vote',
  description: '',
  source: '',
  file,
  edits: [{ find, plant: 'true' }],
});
const probeAt = (at: string, when: string | null = null) => ({ situation: 'a vote', file, at, when });

it('mutant names are unique', () => {
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
});

it('plant() patches only the copy, and throws if the mutant no longer matches the code', () => {
  const [build, into, find] = [smallBuild(), temporaryFolder(), 'state.votedFor === null'];
  plant(mutantOf(find), build, into);
  expect(readFileSync(join(build, file), 'utf8')).toBe(code);
  expect(readFileSync(join(into, file), 'utf8')).toBe(code.replace(find, 'true'));
  expect(() => plant(mutantOf('core.votedFor === null'), build, into)).toThrow(
    /second-vote is out of date: .* occurs 0 times.*closest is line 3/s,
  );
});

describe('the check of quotations', () => {
  it('accepts texts that occur once', () => {
    expect(staleQuotations(smallBuild(), [mutantOf('=== null')], [probeAt('if (isCurrent')])).toEqual([]);
  });

  it.each([
    [
      'const isFresh = request.term',
      'occurs 0 times\n  quoted: const isFresh = request.term\n  closest is line 2: const isCurrent = request.term >= state.term;',
    ],
    [
      'null) {\n        state.votedFor = message.from;',
      'occurs 0 times\n  quoted: state.votedFor = message.from;\n  closest is line 4: state.votedFor = request.from;',
    ],
    [
      'state.votedFor',
      'occurs 2 times\n  quoted: state.votedFor\n  line 3: if (isCurrent && state.votedFor === null) {\n  line 4: state.votedFor = request.from;',
    ],
  ])('names the mutant or situation, the file and the closest line for %j', (text, problem) => {
    expect(staleQuotations(smallBuild(), [mutantOf(text)], [probeAt(text)])).toEqual([
      `mutant second-vote: in src/vote.js, its text ${problem}`,
      `situation "a vote": in src/vote.js, its text ${problem}`,
    ]);
  });

  it('reports a missing file, a probe inside a statement, and a condition that does not parse', () => {
    const moved = { ...mutantOf('vote'), file: 'src/moved.js' };
    const probes = [probeAt('isCurrent);'), probeAt('return reply', 'state.')];
    expect(staleQuotations(smallBuild(), [moved], probes)).toEqual([
      'mutant second-vote: src/moved.js does not exist',
      expect.stringMatching(/does not mark one statement\n {2}line 7: isCurrent\);$/),
      expect.stringMatching(/syntax error.*\n {2}line 6: return reply/),
    ]);
  });
});
