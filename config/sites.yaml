# yaml-language-server: $schema=./schema.json
#
# Two sites and a center. At each site a sensor reads the traffic and an agent keeps the firewall; the engines that judge the
# traffic, the validators and the bus run at the center. The same file starts each of them: docs/sites.md says how.
#   node runtime start config/sites.yaml --node north
# What differs from network to network comes by --set or from the environment:
#   nodes.north.address     where that node listens for the others
#   nodes.north.key         its public key: its first start prints it
#   genesis.sha256          the hash that `node runtime genesis genesis.json` prints
#   north.with.source       where its traffic comes from: {kind: live, interface: eth0}
#   north.with.backend      nftables or iptables; noop touches nothing
#   north.with.neverBlock   what no policy may cut off: the addresses of the center, [10.0.0.1]

node: { dataDir: ./data }
nodes:
  center:
    address: /ip4/127.0.0.1/tcp/7400
    key: "0000000000000000000000000000000000000000000000000000000000000000"
  north:
    address: /ip4/127.0.0.1/tcp/7401
    key: "0000000000000000000000000000000000000000000000000000000000000001"
  south:
    address: /ip4/127.0.0.1/tcp/7402
    key: "0000000000000000000000000000000000000000000000000000000000000002"
bus:
  driver: embedded
  topics: { control.audit.v1: control.audit.v1 } # nodes hold the heads of each other's audit logs
database: { url: embedded }
# Pins nothing that exists: the start is refused until the hash is set.
genesis:
  {
    file: ./genesis.json,
    sha256: "0000000000000000000000000000000000000000000000000000000000000000",
  }
api: { shows: [chain, feedback, history] }

templates:
  site:
    with: { source: { kind: none }, backend: noop, neverBlock: [] }
    intensity: { restarts: 2, periodS: 10 }
    children:
      # While the center is away the sensor goes on: what its engines miss is dropped, and their verdicts abstain.
      - name: engines
        at: center
        intensity: { restarts: 2, periodS: 10 }
        children:
          - { name: rules, actor: rules, mailbox: { depth: 64, onFull: drop-new } }
          - { name: math, actor: math, thread: rules, mailbox: { depth: 64, onFull: drop-new } }
          - { name: ml, actor: ml, thread: rules, mailbox: { depth: 64, onFull: drop-new } }
      - name: sensor
        strategy: rest_for_one
        intensity: { restarts: 3, periodS: 10 }
        children:
          - { name: telemetry, actor: telemetry, config: { source: $source } }
          - { name: features, actor: features }
          - { name: ensemble, actor: ensemble, config: { name: $self } }
          - name: signer
            actor: signer
            thread: ensemble
            # A queued detection's age adds to the lag of the site's clock, and validators accept five minutes in all.
            config: { key: detector.pem, resignAfterMs: 30000 }
      - name: enforcer
        actor: enforcer
        config:
          backend: $backend
          instance: $self
          neverBlock: $neverBlock
          failsafePorts: [tcp/22, udp/67-68, udp/546-547, tcp/7400-7402]
      - { name: audit, actor: audit, thread: enforcer, config: { key: enforcer.pem } }

  validator:
    strategy: rest_for_one
    start: at-once
    with:
      thread: .v1.replica
      peers:
        v1: /ip4/127.0.0.1/tcp/7001
        v2: /ip4/127.0.0.1/tcp/7002
        v3: /ip4/127.0.0.1/tcp/7003
        v4: /ip4/127.0.0.1/tcp/7004
    children:
      - name: replica
        actor: replica
        thread: $thread
        config: { name: $self, key: $key, listen: $listen, peers: $peers }
      - { name: executor, actor: executor, thread: replica }
      - { name: ingest, actor: ingest, thread: replica, config: { name: $self, key: $key } }
      - { name: dispatch, actor: dispatch, thread: replica, config: { name: $self, key: $key } }

supervise:
  at: center
  strategy: one_for_one
  intensity: { restarts: 5, periodS: 10 }
  children:
    # While the center is away, a site's messages to the bus and to feedback pile up. To wait for room would stop its sensor.
    - { name: bus, actor: bus, config: $bus, mailbox: { onFull: drop-new } }
    - {
        name: v1,
        use: validator,
        with: { thread: own, key: v1.pem, listen: /ip4/127.0.0.1/tcp/7001 },
      }
    - { name: v2, use: validator, with: { key: v2.pem, listen: /ip4/127.0.0.1/tcp/7002 } }
    - { name: v3, use: validator, with: { key: v3.pem, listen: /ip4/127.0.0.1/tcp/7003 } }
    - { name: v4, use: validator, with: { key: v4.pem, listen: /ip4/127.0.0.1/tcp/7004 } }
    - { name: north, use: site, at: north }
    - { name: south, use: site, at: south }
    - { name: feedback, actor: feedback, start: background, mailbox: { onFull: drop-new } }
    - { name: audit, actor: audit, thread: feedback, start: background, config: { key: v1.pem } }
    - { name: api, actor: api, start: background, config: $api }
    - { name: dashboard, actor: dashboard, start: background, thread: api }
    # It comes last: its database takes longest to open, and an embedded one slows the start of every later thread.
    - { name: persistence, actor: persistence, start: background, config: { from: v1 } }
