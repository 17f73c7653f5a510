const precise = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const formatRate = (rate: number): string => precise.format(rate >= 100 ? Math.round(rate) : rate);
export const formatCompact = (value: number): string => compact.format(value);
export const formatTime = (dateMs: number): string => new Date(dateMs).toLocaleTimeString('en-GB');
