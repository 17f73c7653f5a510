import type { RunResult } from '../../../worlds/world/results/run-result.ts';
import { element, escapeHtml } from './markup.ts';

/**
 * Renders the failure of a state machine that needed no cluster. Its trace holds the failure's message: the cause, and then
 * sentences that each introduce indented lines, such as the commands.
 */
export function withoutClusterMarkup({ violation, trace }: RunResult): string {
  const paragraphs = trace.join('\n').split(/\n(?! )/);
  const [cause = '', ...others] = paragraphs;
  const headline = [violation?.message ?? '', cause.trim()].map((text) => element('p', {}, escapeHtml(text)));
  return element('section', { class: 'violation' }, ...headline) + others.map(paragraphMarkup).join('');
}

function paragraphMarkup(paragraph: string): string {
  const [sentence = '', ...lines] = paragraph.split('\n');
  if (lines.length === 0) return element('p', {}, escapeHtml(sentence));
  const text = lines.map((line) => line.replace(/^ {2}/, '')).join('\n');
  return element('h2', {}, escapeHtml(sentence)) + element('pre', { class: 'wrapped' }, escapeHtml(text));
}
