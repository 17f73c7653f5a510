// `npm run reference`: regenerates the parts of the reference that the code declares.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scenarioJsonSchema } from '../../lab/scenarios/parser/json-schema.ts';
import { packageFolder } from '../../src/tooling/package.ts';
import { referencePages } from './pages.ts';

writeFileSync(join(packageFolder, 'schema/scenario.schema.json'), scenarioJsonSchema());
for (const [path, text] of referencePages()) writeFileSync(join(packageFolder, path), text);
