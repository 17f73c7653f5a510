import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

export const load = (file, initial) => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : initial);

export function save(file, value) {
  writeFileSync(`${file}.new`, JSON.stringify(value));
  renameSync(`${file}.new`, file);
}
