#!/usr/bin/env node
// Scripts that were written for earlier releases run the command from this path.
import '../../cli/main.ts';
