/** The schemas of networks in settings and in the genesis. */
import { z } from 'zod';

/** Zod alone accepts a fraction as the length of an IPv6 prefix. */
const cidrv6 = z.cidrv6().refine((text) => !/\/.*\D/.test(text), 'Invalid IPv6 range');

export const cidrSchema = z.union([z.cidrv4(), cidrv6]);

/** A network or a single address. */
export const networkSchema = z.union([z.cidrv4(), cidrv6, z.ipv4(), z.ipv6()]);
