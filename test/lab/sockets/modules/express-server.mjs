// An ordinary server, which knows nothing of the lab.
import { hostname } from 'node:os';
import express from 'express';

export const app = express().get('/', (_request, response) => response.send(`express on ${hostname()}`));
app.listen(3000);
