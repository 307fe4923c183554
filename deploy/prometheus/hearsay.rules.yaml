# Alerts for agents and applications. The "job" label identifies the cluster. docs/agent-operations.md#runbooks says how to respond.
groups:
  - name: hearsay
    rules:
      - alert: HearsayMemberFailed
        expr: max by (job) (hearsay_members{state="failed"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} members of {{ $labels.job }} have failed and not recovered'
          action: 'List them with hearsay members --status failed, or find them in the logs. Restart them, or remove those that will not return, with hearsay remove or node.remove(). Otherwise they are removed after 24 hours.'

      - alert: HearsayMembersDisagree
        expr: max by (job) (hearsay_view_digest) != min by (job) (hearsay_view_digest >= 0)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Members of {{ $labels.job }} disagree about the member list'
          action: 'The network may be partitioned, or two clusters share a job label. Compare hearsay members on several nodes.'

      - alert: HearsayMinority
        expr: hearsay_may_write == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has lost quorum and rejects writes'
          action: 'Run hearsay status to list the unreachable members.'

      # The partition option reports the same code, and HearsayMinority covers it.
      - alert: HearsayNoQuorum
        expr: count by (job) (hearsay_finding{code="ERR_NO_QUORUM"} == 1 unless ignoring (code) hearsay_may_write == 0) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} members of {{ $labels.job }} have no quorum'
          action: 'Run hearsay doctor, or read the logs, to see which machines are missing. Start them, or repair the network. If they are off for good, run hearsay take-over.'

      # A member without a quorum serves no keys at all, and HearsayNoQuorum covers it.
      - alert: HearsayKeysUnavailable
        expr: count by (job) (hearsay_finding{code="ERR_UNAVAILABLE"} == 1 unless ignoring (code) hearsay_finding{code="ERR_NO_QUORUM"} == 1) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Some keys of a sharded map in {{ $labels.job }} are only on members that are down, so calls for them fail'
          action: 'Run hearsay doctor, or read the logs, to see which members have the keys, and start them. Removing those members discards the keys.'

      - alert: HearsayWitnessMissing
        expr: count by (job) (hearsay_finding{code="ERR_NO_WITNESS"} == 1) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The witness of {{ $labels.job }} is missing, so the loss of one more machine can stop the cluster'
          action: 'Run hearsay doctor to see its name, and start it again. If it is no longer needed, run hearsay remove --prune NODE.'

      - alert: HearsayFalsePositives
        expr: sum by (job) (increase(hearsay_false_positives_total[30m])) > count by (job) (hearsay_health_score)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Healthy members of {{ $labels.job }} are repeatedly suspected'
          action: 'Check for packet loss, blocked UDP and overloaded nodes (hearsay_health_score).'

      - alert: HearsayQueueGrows
        expr: min_over_time(hearsay_broadcast_queue_messages[10m]) > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The gossip queue of {{ $labels.instance }} holds {{ $value }} messages'
          action: 'User events or tag updates exceed the gossip bandwidth. Send fewer, or use topics.'

      - alert: HearsayDecryptFailures
        expr: increase(hearsay_decrypt_failures_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} receives packets that it cannot decrypt'
          action: 'The agent log names the peer. Install the same keys on all members.'

      - alert: HearsaySlowPropagation
        expr: histogram_quantile(0.99, sum by (job, le) (rate(hearsay_propagation_duration_seconds_bucket[1h]))) > 5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Messages take {{ $value | humanizeDuration }} to reach the members of {{ $labels.job }}'
          action: 'Check for clock skew between the nodes first, because it distorts this metric.'

      - alert: HearsayEventLoopLag
        expr: hearsay_eventloop_lag_seconds > 0.2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is overloaded: event loop lag is {{ $value | humanizeDuration }}'
          action: 'Allocate more CPU, or move work out of the process.'

      - alert: HearsayStorm
        expr: avg_over_time(hearsay_storm_active[5m]) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} is overloaded by received messages
            {{- with printf "topk(1, hearsay_storm_sender_messages_per_second{instance='%s'})" $labels.instance | query }}, mostly from {{ . | first | label "sender" }}{{ end }}
            {{- with printf "topk(1, hearsay_storm_type_messages_per_second{instance='%s'})" $labels.instance | query }} ({{ . | first | label "type" }}){{ end }}
          action: 'Run hearsay top on that node. Slow the senders down, or set --storm memberRate=N.'

      - alert: HearsayStoreDiffers
        expr: min_over_time(hearsay_store_divergent_peers[30m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Store {{ $labels.store }} on {{ $labels.instance }} has differed from its peers for 30 minutes'
          action: 'This is normal under a heavy write load. Otherwise run hearsay store diff NODE.'

      - alert: HearsayStoreQuarantine
        expr: hearsay_store_quarantined_keys > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Store {{ $labels.store }} on {{ $labels.instance }} has set aside {{ $value }} keys that may have been deleted'
          action: 'List them with hearsay store quarantine --store {{ $labels.store }}, and add --restore or --discard.'

      - alert: HearsayMemberQuarantined
        expr: max_over_time(hearsay_quarantined_members[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has quarantined {{ $value }} members'
          action: 'Run hearsay quarantine and hearsay why NODE there. If no other agent agrees, suspect this one.'

      - alert: HearsayQuarantineLimit
        expr: increase(hearsay_quarantines_total{result="prevented"}[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} would quarantine more members than it may'
          action: 'Run hearsay doctor there. If many members seem faulty, the fault is probably local.'

      - alert: HearsayAgentDown
        expr: up == 0 and on (job, instance) last_over_time(hearsay_build_info[1d])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The agent {{ $labels.instance }} of {{ $labels.job }} cannot be scraped'
          action: 'Run systemctl status hearsay on that host. If all agents are down, follow the runbook for a datacenter.'

      - alert: HearsayServiceDown
        expr: min by (job, service) (hearsay_service_critical_ratio > 0) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The service {{ $labels.service }} has no healthy instance in {{ $labels.job }}'
          action: 'Run hearsay checks --service {{ $labels.service }} to see why each instance fails.'

      - alert: HearsayServiceDegraded
        expr: min by (job, service) (hearsay_service_critical_ratio > 0) >= 0.3 < 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the instances of {{ $labels.service }} are critical in {{ $labels.job }}'
          action: 'Run hearsay checks --service {{ $labels.service }} to see why they fail.'

      - alert: HearsayDnsFailures
        expr: sum by (job, instance) (rate(hearsay_dns_responses_total{code="SERVFAIL"}[5m])) > 0.05 * sum by (job, instance) (rate(hearsay_dns_responses_total[5m]))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} answers more than 5% of its DNS queries with SERVFAIL'
          action: 'Run hearsay dns NAME there. The agent has not joined its cluster, or cannot reach the datacenter in the name.'

      - alert: HearsayDnsOverloaded
        expr: rate(hearsay_dns_rate_limited_total[5m]) + on (job, instance) rate(hearsay_dns_dropped_total{reason="too_many_connections"}[5m]) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} turns away {{ $value | humanize }} DNS queries per second'
          action: 'Set dnsServiceTtl so that clients cache, or raise dnsRateLimit if the traffic is legitimate.'

      - alert: HearsayFederationDown
        expr: max by (job, datacenter) (hearsay_federation_up) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'No gateway of {{ $labels.job }} has a current copy of the datacenter {{ $labels.datacenter }}'
          action: 'Run hearsay services --dc {{ $labels.datacenter }} for the reason. Check the other datacenter, the WAN port and the WAN key.'

      - alert: HearsayStrongStoreUnavailable
        expr: count by (job) (hearsay_finding{code="ERR_STRONG_STORE"} == 1) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} agents of {{ $labels.job }} cannot use the strong store, so their locks and KV requests fail'
          action: 'Run hearsay doctor for the reason. Restore the quorum of etcd, or start the agent with the embedded store.'

      - alert: HearsayDiskFailure
        expr: hearsay_finding{code=~"ERR_DISK_FULL|ERR_FILE"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot write to its data directory'
          action: 'Run hearsay doctor there, and free space or repair the disk. The agent recovers without a restart.'

      - alert: HearsayMapNearlyFull
        expr: hearsay_finding{code="ERR_NEARLY_FULL"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A sharded map on {{ $labels.instance }} has used 80% of its budget'
          action: 'Compare hearsay_ring_budget_used_bytes with hearsay_ring_budget_bytes. Raise the heap limit or maxBytes, add members, or shorten the TTLs.'

      - alert: HearsayMapFull
        expr: hearsay_finding{code="ERR_STORE_FULL"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A sharded map on {{ $labels.instance }} is full, and logs users out or refuses writes'
          action: 'Find the map in hearsay_ring_bytes and hearsay_ring_evicted_used_total. Raise its maxBytes, add members, or shorten its TTLs.'

      - alert: HearsayNameServerFailure
        expr: hearsay_finding{code="ERR_NAME_SERVER"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot resolve host names'
          action: 'Run hearsay doctor there, and repair the name servers. Checks use the last known addresses until a restart.'

      - alert: HearsayPortInUse
        expr: hearsay_finding{code="ERR_PORT_IN_USE"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot open its HTTPS port'
          action: 'Run hearsay doctor there, and stop the process that uses the port. The agent recovers without a restart.'

      - alert: HearsayCertificateProblem
        expr: hearsay_finding{code="ERR_BAD_CERTIFICATE"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} is unusable, or its renewal is overdue'
          action: 'Run hearsay doctor there, and replace the files that it names. The agent recovers without a restart.'

      - alert: HearsayCertificateExpires
        expr: hearsay_certificate_expiry_timestamp_seconds - time() < 7 * 86400 or hearsay_https_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires within a week'
          action: 'Run hearsay doctor there to see which one, and replace its files.'

      - alert: HearsayKeyRotationDue
        expr: max by (job, pool) (hearsay_key_usage_ratio) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.pool }} key of {{ $labels.job }} has encrypted {{ $value | humanizePercentage }} of the messages that are safe for one key'
          action: 'Run hearsay keys rotate, with --wan for the WAN pool.'
