import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageFolder } from '../../src/tooling/package.ts';

const PAGES = ['operating-nodes.md', 'tls.md'];

/** The text of the guide's pages for operators. It records which shell commands were taken, so that none goes untested. */
export class Guide {
  readonly #text: string;
  readonly #taken = new Set<string>();

  constructor(pages: readonly string[] = PAGES) {
    this.#text = pages
      .map((page) => readFileSync(join(packageFolder, 'docs', 'guide', page), 'utf8'))
      .join('')
      .replaceAll('\r', '');
  }

  /** Returns the first code block in `language` that contains `words`. */
  block(words: string, language = 'sh'): string {
    const block = this.#blocks(language).find((code) => code.includes(words));
    if (block === undefined) throw new Error(`the guide has no ${language} block with "${words}"`);
    this.#taken.add(block);
    return block;
  }

  /** Applies the guide's table of replacements to a program. */
  edit(program: string): string {
    const [, rows = ''] = /^\| replace \| with \|\n.*\n((?:\|.*\n)+)/m.exec(this.#text) ?? [];
    let edited = program;
    for (const [, old = '', replacement = ''] of rows.matchAll(/^\| `(.*)` \| `(.*)` \|$/gm)) {
      if (!edited.includes(old)) throw new Error(`the guide replaces "${old}", which the program lacks`);
      edited = edited.replace(old, replacement);
    }
    return edited;
  }

  get untakenCommands(): string[] {
    return this.#blocks('sh').filter((block) => !this.#taken.has(block));
  }

  #blocks(language: string): string[] {
    const blocks = [...this.#text.matchAll(/^```(\w+).*\n([\s\S]*?)^```/gm)];
    return blocks.flatMap(([, found, code = '']) => (found === language ? [code] : []));
  }
}
