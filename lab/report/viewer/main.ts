import type { TimelineData } from '../drawing.ts';
import { unpack } from './unpack.ts';
import { Viewer } from './viewer.ts';

const timeline = await unpack<TimelineData>('timeline');
new Viewer(timeline).start();
