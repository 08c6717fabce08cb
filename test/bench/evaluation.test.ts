import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FEATURE_NAMES } from '#proto/features.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Captured, ethernet, ip4, pcap, tcp } from '#test/kit/traffic/packets.ts';
import { captureBytes, fileOf, scenarioNamed } from '#test/lab/scenarios.ts';
import { findingsIn } from '../../bench/detection/evaluation/findings.ts';
import { runsIn } from '../../bench/detection/evaluation/run.ts';
import { type FileRun, reportOf } from '../../bench/detection/evaluation/score.ts';
import { baseOf } from '../../bench/detection/evaluation/typed-paths.ts';

const BEGAN_US = 1_735_689_600e6;
const segment = (atMs: number, to: number, flags: string): Captured => ({
  timeUs: BEGAN_US + atMs * 1000,
  frame: ethernet(ip4('198.51.100.7', '192.0.2.9', 6, tcp({ from: 40_000, to, flags }))),
});
const scan = Array.from({ length: 400 }, (_, i) => segment(i * 10, 1 + i, 'S'));

const evaluate = async (folder: string) => {
  const [runs, faults, said]: [FileRun[], string[], string[]] = [[], [], []];
  for await (const { file, run } of runsIn(folder, (text) => said.push(text), { ml: false })) {
    if (run instanceof Error) faults.push(run.message);
    else runs.push({ file, run });
  }
  return { runs, faults, said };
};

test('a capture that was cut into pieces is judged as the whole one', async () => {
  const [folder, whole] = [temporaryFolder(), temporaryFolder()];
  try {
    // Each piece has five ports, too few to be a scan by itself.
    const slow = scan.slice(0, 60).map((packet, i) => ({ ...packet, timeUs: BEGAN_US + i * 5e5 }));
    for (let i = 0; i < 12; i++) {
      const piece = pcap(slow.slice(i * 5, i * 5 + 5));
      writeFileSync(path.join(folder.path, `x.pcap${i === 0 ? '' : i}`), piece);
    }
    writeFileSync(path.join(whole.path, 'x.pcap'), pcap(slow));
    const [cut, one] = [await evaluate(folder.path), await evaluate(whole.path)];
    expect(one.runs[0]?.run.incidents).toMatchObject([{ threat: 'port_scan' }]);
    expect(cut.runs).toEqual(one.runs);
  } finally {
    folder.remove();
    whole.remove();
  }
});

test('a file of which nothing can be used is a fault, and what was left out of others is told', async () => {
  const folder = temporaryFolder();
  try {
    writeFileSync(path.join(folder.path, 'a.pcap'), pcap(scan.slice(0, 9), { link: 147 }));
    writeFileSync(path.join(folder.path, 'cut.pcap'), pcap(scan).subarray(0, 900));
    writeFileSync(path.join(folder.path, 'more.zip'), 'PK\u0003\u0004');
    const { runs, faults, said } = await evaluate(folder.path);
    expect(runs.map(({ file }) => file)).toEqual(['cut.pcap']);
    expect(faults).toEqual([expect.stringMatching(/nothing .* could be used: 9 of 9 .* 147/)]);
    expect(said).toEqual([
      expect.stringMatching(/^left out: .*more.zip is a ZIP archive .*: unpack it first/),
      expect.stringMatching(/a.pcap: 9 of 9 packets/),
      expect.stringMatching(/cut.pcap is truncated after packet/),
    ]);
  } finally {
    folder.remove();
  }
});

test('a folder of captures gives figures by class, the same ones however often it is run', async () => {
  const folder = temporaryFolder();
  try {
    writeFileSync(path.join(folder.path, 'port_scan__made.pcap'), pcap(scan));
    writeFileSync(path.join(folder.path, 'benign__wrongly-named.pcap'), pcap(scan));
    writeFileSync(path.join(folder.path, 'benign__quiet.pcap'), pcap(scan.slice(0, 3)));
    const evaluated = async () => {
      const { runs } = await evaluate(folder.path);
      return reportOf(runs);
    };
    const report = await evaluated();
    expect(report.perClass).toEqual([
      { class: 'benign', of: 'captures', n: 2, tpr: null, fpr: 0.5, abstain: 1 },
      { class: 'port_scan', of: 'captures', n: 1, tpr: 1, fpr: 0, abstain: 1 },
    ]);
    const found = report.captures.find((one) => one.class === 'port_scan');
    const accused = { threat: 'port_scan', source: '198.51.100.7', target: '192.0.2.9' };
    expect(found?.incidents).toMatchObject([
      { ...accused, spoofable: true, action: 'rate_limit', firstAlertS: expect.any(Number) },
    ]);
    expect(found?.hours).toBeCloseTo(3.99 / 3600, 5);
    // The same scan is labelled once as an attack and once as benign, so one of the two incidents is right.
    expect(report.calibration.map(({ right, n }) => [right, n])).toEqual([[0.5, 2]]);
    expect(await evaluated()).toEqual(report);
  } finally {
    folder.remove();
  }
});

const folderWith = (files: { readonly [name: string]: string | Uint8Array }): string => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder.path, name)), { recursive: true });
    writeFileSync(path.join(folder.path, name), content);
  }
  return folder.path;
};

const findings = async (folder: string) => {
  const said: string[] = [];
  const found = await findingsIn(folder, (text) => said.push(text), { ml: false });
  expect(said.toSorted()).toEqual([...found.joins, ...found.notes].sort());
  return { ...found, files: found.report.captures.map(({ file }) => file) };
};

const DAY_MS = 86_400_000;
const packetAt = (atMs: number): Uint8Array => pcap([segment(atMs, 80, 'S')]);

test('numbered captures of different days are counted each, and pieces that were joined are named', async () => {
  const { report, joins } = await findings(
    folderWith({
      'port_scan__1.pcap': pcap(scan),
      'port_scan__2.pcap': packetAt(DAY_MS),
      'benign__x.pcap': packetAt(0),
      'benign__other.pcap': packetAt(500),
      'benign__x.pcap1': packetAt(1_000),
    }),
  );
  expect(report.perClass).toMatchObject([{ n: 2 }, { class: 'port_scan', n: 2, tpr: 0.5 }]);
  expect(joins).toEqual(['judged as the pieces of one recording: benign__x.pcap, benign__x.pcap1']);
});

test('subfolders are judged, and what cannot be is named with its own fault', async () => {
  const folder = folderWith({
    'a/b/benign__x.pcap': packetAt(0),
    'weird\u001b__x.pcap': packetAt(0),
    'few.csv': 'src_ip,dst_ip,bytes\n1,2,3\n',
    'printed.pcap': '12:00:01 IP a.1 > b.2: Flags [S]\n',
  });
  symlinkSync('nowhere', path.join(folder, 'gone.pcap'));
  symlinkSync('..', path.join(folder, 'a', 'up'));
  const latin1 = Buffer.concat([Buffer.from(folder), Buffer.from('/büro.pcap', 'latin1')]);
  writeFileSync(latin1, packetAt(0));
  const { files, notes } = await findings(folder);
  expect(files).toEqual(['a/b/benign__x.pcap', 'weird\u001b__x.pcap']);
  expect(notes).toEqual([
    expect.stringMatching(/few.csv is not a table of flows: .* columns are missing: \w+/),
    expect.stringMatching(/printed.pcap is not a capture but text/),
    expect.stringMatching(/b\ufffdro.pcap has a name that is not UTF-8: rename it/),
    expect.stringMatching(/gone.pcap is a link that leads to no file/),
    expect.stringMatching(/up is a folder that is judged under another name/),
    expect.stringMatching(/^unknown class.*: "weird";/),
  ]);
});

test('rows with a placeholder for a label are of the class of their file', async () => {
  const rows = ['NeedManualLabel', 'No Label', '', 'BENIGN'].map((label) =>
    [label, ...FEATURE_NAMES.map(() => 1)].join(),
  );
  const table = [['Label', ...FEATURE_NAMES].join(), ...rows].join('\n');
  const { report } = await findings(folderWith({ 'port_scan__nmap.csv': table }));
  expect(report.perClass).toMatchObject([
    { class: 'BENIGN', n: 1 },
    { class: 'port_scan', n: 3 },
  ]);
});

test('the time to the first alert leaves out the silences that the hours leave out', async () => {
  const { report } = await findings(
    folderWith({
      'port_scan__late.pcap': pcap([segment(-60 * DAY_MS, 80, 'S'), ...scan]),
      'port_scan__soon.pcap': pcap(scan),
    }),
  );
  const [late, soon] = report.captures.map(({ incidents }) => incidents[0]?.firstAlertS);
  expect(soon).toBeGreaterThan(0);
  expect(late).toBe(soon);
});

test('an incident in a table whose class is unknown counts as neither right nor wrong', () => {
  const between = { source: '198.51.100.7', target: '192.0.2.9', fromMs: 0, toMs: 1 };
  const told = { threat: 'port_scan', confidence: 0.9, spoofable: true, action: 'none' } as const;
  const run = {
    ...{ hours: 1, labels: [], abstained: 0 },
    flows: [{ ...between, label: 0, accused: true, judged: true }],
    incidents: [{ ...between, ...told, firstAlertS: 0, alertUs: 0 }],
  };
  expect(reportOf([{ file: 'monday.csv', run }]).calibration).toEqual([]);
  expect(reportOf([{ file: 'benign.csv', run }]).calibration).toMatchObject([{ right: 0, n: 1 }]);
});

test('tables are joined only where their names have dates, which give their order', async () => {
  const table = [FEATURE_NAMES.join(), FEATURE_NAMES.map(() => 1).join()].join('\n');
  const names = ['a_1', 'a_2', 'b_thu', 'b_tue', 'c_2024-01-30', 'c_2024-01-31'];
  const { joins } = await findings(
    folderWith(Object.fromEntries(names.map((name) => [`${name}.csv`, table]))),
  );
  expect(joins).toEqual([expect.stringMatching(/: c_2024-01-30.csv, c_2024-01-31.csv$/)]);
});

test('packets that are cut off are told of, except in the generated captures of the lab', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const scenario = scenarioNamed('vertical-syn');
  const capture = captureBytes(scenario, 'development', 1);
  writeFileSync(path.join(folder.path, fileOf(scenario, 'development', 1)), capture);
  writeFileSync(path.join(folder.path, 'own.pcap'), capture);
  const { said } = await evaluate(folder.path);
  expect(said).toEqual([expect.stringMatching(/own\.pcap: .* are cut off after 160 bytes/)]);
});

test('the evaluated folder gives its class to files without one', async () => {
  const folder = folderWith({ 'benign/1.pcap': packetAt(0) });
  for (const given of ['benign', 'benign/1.pcap']) {
    const { report } = await findings(path.join(folder, given));
    expect(report.perClass).toMatchObject([{ class: 'benign', n: 1 }]);
  }
});

const TO_VICTIM = { source: '198.51.100.7', target: '192.0.2.9', fromMs: 0, toMs: 1 };
const VISIT = { ...TO_VICTIM, label: 0, accused: false, judged: false };
const TABLE = { hours: 1, labels: ['BENIGN', 'DDoS'], abstained: 0, incidents: [] };

test('an incident that names only a victim accuses the flows to it whatever their labels', () => {
  const told = { threat: 'ddos', confidence: 0.9, spoofable: true, action: 'none' } as const;
  const incidents = [{ ...TO_VICTIM, ...told, source: '', firstAlertS: 0, alertUs: 0 }];
  const figures = (...flows: (typeof VISIT)[]) =>
    reportOf([{ file: 'a.csv', run: { ...TABLE, flows, incidents } }]).perClass;
  const flood = { ...VISIT, label: 1 };
  const missed = { ...flood, target: '192.0.2.10' };
  expect(figures(VISIT, flood, missed)).toMatchObject([{ fpr: 1 }, { tpr: 0.5 }]);
  expect(figures(VISIT)).toMatchObject([{ fpr: 1 }]);
});

test('one accused flow among many is not rounded away', () => {
  const flows = [...Array(24_999).fill(VISIT), { ...VISIT, accused: true }];
  const { perClass } = reportOf([{ file: 'a.csv', run: { ...TABLE, flows } }]);
  expect(perClass).toMatchObject([{ fpr: 0.00004 }]);
});

test('a scan that moves on to other hosts counts for their flows too', async () => {
  const rows = Array.from({ length: 1_200 }, (_, k) => {
    const probe: Record<string, number> = { protocol: 6, tot_fwd_pkts: 1, syn_flag_cnt: 1 };
    const values = FEATURE_NAMES.map((name) => (name === 'dst_port' ? 1 + k : (probe[name] ?? 0)));
    return ['198.51.100.7', `192.0.2.${1 + Math.floor(k / 200)}`, BEGAN_US + k * 6e5, ...values];
  });
  const table = [['src_ip', 'dst_ip', 'timestamp', ...FEATURE_NAMES], ...rows].join('\n');
  const { report } = await findings(folderWith({ 'port_scan.csv': table }));
  expect(report.captures[0]?.incidents).toMatchObject([{ target: '192.0.2.1' }]);
  expect(report.perClass[0]?.tpr).toBeGreaterThan(0.99);
});

test('paths count from where npm was started, unless only the checkout has the input', () => {
  const INIT_CWD = folderWith({ 'docs/1.pcap': packetAt(0) });
  const env = { INIT_CWD, npm_lifecycle_event: 'evaluate' };
  const bases = ['docs', 'missing', 'bench'].map((input) => baseOf(input, env));
  expect(bases).toEqual([INIT_CWD, INIT_CWD, process.cwd()]);
  expect(baseOf('docs', { ...env, npm_lifecycle_event: 'test' })).toBe(process.cwd());
});
