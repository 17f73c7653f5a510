import { expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { kontiki } from '../support/cli.ts';

it.each(['zoo', 'explore'])('`kontiki %s` names the npm script that a clone has for it', async (name) => {
  expect(await kontiki(name, '--seed', '1')).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining(`In a clone of Kontiki's repository, run \`npm run ${name} -- [options]\``),
  });
  expect(manifest.scripts).toHaveProperty(name);
});
