/**
 * Import this before any schema is made. Otherwise zod tries whether it may compile parsers, which the policy of the page forbids,
 * and Firefox reports that as an error.
 */
import { config } from 'zod';

config({ jitless: true });
