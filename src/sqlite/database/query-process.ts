// The entry point of a query process.
import { nodeParent } from '../../platform/node-parent.ts';
import { serveQueries } from './answer-queries.ts';
import { loadDriver } from './driver-module.ts';

serveQueries(nodeParent(), loadDriver);
