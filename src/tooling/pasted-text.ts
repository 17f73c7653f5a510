/**
 * Text from old Macs ends its lines with CR alone, and text copied from web pages has non-breaking and other unusual
 * spaces. A YAML parser would take both for part of a value.
 */
export function normalisePastedText(text: string): string {
  return text.replace(/\r(?!\n)/g, '\n').replace(/\p{Zs}/gu, ' ');
}
