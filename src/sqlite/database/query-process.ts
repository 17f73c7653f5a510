// The entry point of a query process.
import { nodeClock } from '../../platform/system/node-clock.ts';
import { nodeParent } from '../../platform/system/node-parent.ts';
import { loadDriver } from './driver-module.ts';
import { serveQueries } from './queries/answer-queries.ts';

serveQueries(nodeParent(), loadDriver, nodeClock());
