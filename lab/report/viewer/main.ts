import type { Drawing } from '../drawing.ts';
import { unpack } from './unpack.ts';
import { Viewer } from './viewer.ts';

const drawing = await unpack<Drawing>('timeline');
new Viewer(drawing).start();
