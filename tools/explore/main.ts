import { runTool } from '../tool.ts';
import { explore } from './definition.ts';
import { exploreCommand } from './explore.ts';

await runTool(explore, exploreCommand);
