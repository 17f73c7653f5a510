export const sendMail = (to: string): string => `a real mail to ${to}`;
