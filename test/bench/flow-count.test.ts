/** The independent count behind `bench/captures.ts`. It must read the same link layers as the sensor, or the benchmark blames the sensor. */
import { expect, test } from 'vitest';
import { capture, hasData } from '#test/kit/traffic/data.ts';
import { meterFile } from '#test/kit/traffic/metering.ts';
import { hasTshark } from '#test/kit/traffic/tshark.ts';
import { countFlows } from '../../bench/kit/flow-count.ts';

test.skipIf(!hasData || !hasTshark)(
  'the sensor and tshark count the same in a capture with MPLS, a pseudowire and IS-IS (needs the data folder, tshark)',
  () => {
    const file = capture('benign__tcpreplay__test.pcap.gz');
    const { frames, ip, flows } = countFlows(file);
    const metered = meterFile(file);
    expect(metered.counts).toMatchObject({ packets: frames, notIp: frames - ip });
    expect(metered.flows).toHaveLength(flows);
  },
);
