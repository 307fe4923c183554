# promtool test rules hearsay.rules.test.yaml
rule_files: [hearsay.rules.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster fires no alerts
    interval: 1m
    input_series:
      - { series: 'hearsay_members{job="a",instance="1",state="failed"}', values: '0x120' }
      - { series: 'hearsay_view_digest{job="a",instance="1"}', values: '7x120' }
      - { series: 'hearsay_view_digest{job="a",instance="2"}', values: '7x120' }
      - { series: 'hearsay_view_digest{job="b",instance="3"}', values: '8x120' }
      - { series: 'hearsay_may_write{job="a",instance="1"}', values: '1x120' }
      - { series: 'hearsay_health_score{job="a",instance="1"}', values: '0x120' }
      - { series: 'hearsay_false_positives_total{job="a",instance="1"}', values: '0x120' }
      - { series: 'hearsay_broadcast_queue_messages{job="a",instance="1"}', values: '5000 0x120' }
      - { series: 'hearsay_decrypt_failures_total{job="a",instance="1"}', values: '3x120' }
      - { series: 'hearsay_propagation_duration_seconds_bucket{job="a",le="0.1"}', values: '0+1x120' }
      - { series: 'hearsay_propagation_duration_seconds_bucket{job="a",le="+Inf"}', values: '0+1x120' }
      - { series: 'hearsay_eventloop_lag_seconds{job="a",instance="1"}', values: '0.01x120' }
      - { series: 'hearsay_store_divergent_peers{job="a",instance="1",store="s"}', values: '1 0x120' }
      - { series: 'hearsay_store_quarantined_keys{job="a",instance="1",store="s"}', values: '0x120' }
      - { series: 'hearsay_quarantined_members{job="a",instance="1"}', values: '0x120' }
      - { series: 'hearsay_quarantines_total{job="a",instance="1",result="prevented"}', values: '2x120' }
      - { series: 'up{job="a",instance="1"}', values: '1x120' }
      - { series: 'up{job="other",instance="9"}', values: '0x120' }
      - { series: 'hearsay_build_info{job="a",instance="1"}', values: '1x120' }
      - { series: 'hearsay_service_critical_ratio{job="a",instance="1",service="web"}', values: '0.1x120' }
      - { series: 'hearsay_dns_responses_total{job="a",instance="1",code="SERVFAIL"}', values: '0+1x120' }
      - { series: 'hearsay_dns_responses_total{job="a",instance="1",code="NOERROR"}', values: '0+100x120' }
      - { series: 'hearsay_dns_rate_limited_total{job="a",instance="1"}', values: '9x120' }
      - { series: 'hearsay_dns_dropped_total{job="a",instance="1",reason="too_many_connections"}', values: '0x120' }
      - { series: 'hearsay_federation_up{job="a",instance="1",datacenter="b"}', values: '0x120' }
      - { series: 'hearsay_federation_up{job="a",instance="2",datacenter="b"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_STRONG_STORE"}', values: '1 1 stale' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_NO_QUORUM"}', values: '1 1 0x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_UNAVAILABLE"}', values: '1 1 0x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_NO_WITNESS"}', values: '1 1 0x120' }
      - { series: 'hearsay_certificate_expiry_timestamp_seconds{job="a",instance="1"}', values: '9000000x120' }
      - { series: 'hearsay_key_usage_ratio{job="a",instance="1",pool="lan"}', values: '0.1x120' }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 100m }

  - name: each alert fires for its fault, and only after its pending period
    interval: 1m
    input_series:
      - { series: 'hearsay_members{job="a",instance="1",state="failed"}', values: '1x120' }
      - { series: 'hearsay_view_digest{job="a",instance="1"}', values: '7x120' }
      - { series: 'hearsay_view_digest{job="a",instance="2"}', values: '9x120' }
      - { series: 'hearsay_may_write{job="a",instance="1"}', values: '0x120' }
      - { series: 'hearsay_health_score{job="a",instance="1"}', values: '0x120' }
      - { series: 'hearsay_false_positives_total{job="a",instance="1"}', values: '0+1x120' }
      - { series: 'hearsay_broadcast_queue_messages{job="a",instance="1"}', values: '5000x120' }
      - { series: 'hearsay_decrypt_failures_total{job="a",instance="1"}', values: '0+1x120' }
      - { series: 'hearsay_propagation_duration_seconds_bucket{job="a",le="5"}', values: '0x120' }
      - { series: 'hearsay_propagation_duration_seconds_bucket{job="a",le="10"}', values: '0+1x120' }
      - { series: 'hearsay_propagation_duration_seconds_bucket{job="a",le="+Inf"}', values: '0+1x120' }
      - { series: 'hearsay_eventloop_lag_seconds{job="a",instance="1"}', values: '0.5x120' }
      - { series: 'hearsay_storm_active{job="a",instance="1"}', values: '1x120' }
      - { series: 'hearsay_storm_sender_messages_per_second{job="a",instance="1",sender="web-1"}', values: '9000x120' }
      - { series: 'hearsay_storm_sender_messages_per_second{job="a",instance="1",sender="web-2"}', values: '5x120' }
      - { series: 'hearsay_storm_type_messages_per_second{job="a",instance="1",type="topics_data"}', values: '9000x120' }
      - { series: 'hearsay_store_divergent_peers{job="a",instance="1",store="s"}', values: '1x120' }
      - { series: 'hearsay_store_quarantined_keys{job="a",instance="1",store="s"}', values: '3x120' }
      - { series: 'hearsay_quarantined_members{job="a",instance="1"}', values: '1x120' }
      - { series: 'hearsay_quarantines_total{job="a",instance="1",result="prevented"}', values: '0+1x120' }
      - { series: 'up{job="a",instance="3"}', values: '1 0x120' }
      - { series: 'hearsay_build_info{job="a",instance="3"}', values: '1 stale' }
      - { series: 'hearsay_service_critical_ratio{job="a",instance="1",service="web"}', values: '1x120' }
      - { series: 'hearsay_service_critical_ratio{job="a",instance="1",service="db"}', values: '0.5x120' }
      - { series: 'hearsay_dns_responses_total{job="a",instance="1",code="SERVFAIL"}', values: '0+10x120' }
      - { series: 'hearsay_dns_responses_total{job="a",instance="1",code="NOERROR"}', values: '0+10x120' }
      - { series: 'hearsay_dns_rate_limited_total{job="a",instance="1"}', values: '0+600x120' }
      - { series: 'hearsay_dns_dropped_total{job="a",instance="1",reason="too_many_connections"}', values: '0x120' }
      - { series: 'hearsay_federation_up{job="a",instance="1",datacenter="b"}', values: '0x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_STRONG_STORE"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="2",code="ERR_NO_QUORUM"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_UNAVAILABLE"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_NO_WITNESS"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_DISK_FULL"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_NAME_SERVER"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_NEARLY_FULL"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_STORE_FULL"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_PORT_IN_USE"}', values: '1x120' }
      - { series: 'hearsay_finding{job="a",instance="1",code="ERR_BAD_CERTIFICATE"}', values: '1x120' }
      - { series: 'hearsay_certificate_expiry_timestamp_seconds{job="a",instance="1"}', values: '9000000x120' }
      - { series: 'hearsay_https_certificate_expiry_timestamp_seconds{job="a",instance="1"}', values: '90000x120' }
      - { series: 'hearsay_key_usage_ratio{job="a",instance="1",pool="lan"}', values: '0.6x120' }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - { labels: '{alertname="HearsayMemberFailed"}', value: 1 }
          - { labels: '{alertname="HearsayMembersDisagree"}', value: 1 }
          - { labels: '{alertname="HearsayMinority"}', value: 1 }
          - { labels: '{alertname="HearsayNoQuorum"}', value: 1 }
          - { labels: '{alertname="HearsayKeysUnavailable"}', value: 1 }
          - { labels: '{alertname="HearsayWitnessMissing"}', value: 1 }
          - { labels: '{alertname="HearsayFalsePositives"}', value: 1 }
          - { labels: '{alertname="HearsayQueueGrows"}', value: 1 }
          - { labels: '{alertname="HearsayDecryptFailures"}', value: 1 }
          - { labels: '{alertname="HearsaySlowPropagation"}', value: 1 }
          - { labels: '{alertname="HearsayEventLoopLag"}', value: 1 }
          - { labels: '{alertname="HearsayStorm"}', value: 1 }
          - { labels: '{alertname="HearsayStoreDiffers"}', value: 1 }
          - { labels: '{alertname="HearsayStoreQuarantine"}', value: 1 }
          - { labels: '{alertname="HearsayMemberQuarantined"}', value: 1 }
          - { labels: '{alertname="HearsayQuarantineLimit"}', value: 1 }
          - { labels: '{alertname="HearsayAgentDown"}', value: 1 }
          - { labels: '{alertname="HearsayServiceDown"}', value: 1 }
          - { labels: '{alertname="HearsayServiceDegraded"}', value: 1 }
          - { labels: '{alertname="HearsayDnsFailures"}', value: 1 }
          - { labels: '{alertname="HearsayDnsOverloaded"}', value: 1 }
          - { labels: '{alertname="HearsayFederationDown"}', value: 1 }
          - { labels: '{alertname="HearsayStrongStoreUnavailable"}', value: 1 }
          - { labels: '{alertname="HearsayDiskFailure"}', value: 1 }
          - { labels: '{alertname="HearsayMapNearlyFull"}', value: 1 }
          - { labels: '{alertname="HearsayMapFull"}', value: 1 }
          - { labels: '{alertname="HearsayNameServerFailure"}', value: 1 }
          - { labels: '{alertname="HearsayCertificateProblem"}', value: 1 }
          - { labels: '{alertname="HearsayPortInUse"}', value: 1 }
          - { labels: '{alertname="HearsayCertificateExpires"}', value: 1 }
          - { labels: '{alertname="HearsayKeyRotationDue"}', value: 1 }
    alert_rule_test:
      - alertname: HearsayStorm
        eval_time: 100m
        exp_alerts:
          - exp_labels: { job: a, instance: '1', severity: warning }
            exp_annotations:
              summary: '1 is overloaded by received messages, mostly from web-1 (topics_data)'
              action: 'Run hearsay top on that node. Slow the senders down, or set --storm memberRate=N.'

  - name: a fault of the quorum fires one alert for its cluster
    interval: 1m
    input_series:
      - { series: 'hearsay_finding{job="quorum",instance="1",code="ERR_NO_QUORUM"}', values: '1x20' }
      - { series: 'hearsay_finding{job="quorum",instance="2",code="ERR_NO_QUORUM"}', values: '1x20' }
      - { series: 'hearsay_finding{job="quorum",instance="2",code="ERR_UNAVAILABLE"}', values: '1x20' }
      - { series: 'hearsay_finding{job="partition",instance="1",code="ERR_NO_QUORUM"}', values: '1x20' }
      - { series: 'hearsay_may_write{job="partition",instance="1"}', values: '0x20' }
      - { series: 'hearsay_finding{job="keys",instance="1",code="ERR_UNAVAILABLE"}', values: '1x20' }
      - { series: 'hearsay_finding{job="keys",instance="2",code="ERR_UNAVAILABLE"}', values: '1x20' }
      - { series: 'hearsay_finding{job="keys",instance="1",code="ERR_NO_QUORUM"}', values: '0x20' }
      - { series: 'hearsay_finding{job="keys",instance="2",code="ERR_NO_QUORUM"}', values: '0x20' }
      - { series: 'hearsay_finding{job="witness",instance="1",code="ERR_NO_WITNESS"}', values: '1x20' }
      - { series: 'hearsay_finding{job="witness",instance="2",code="ERR_NO_WITNESS"}', values: '1x20' }
      - { series: 'hearsay_finding{job="reboot",instance="1",code="ERR_NO_WITNESS"}', values: '1x8 stale' }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing",job="reboot"}', eval_time: 8m }
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{job="quorum",alertname="HearsayNoQuorum"}', value: 1 }
          - { labels: '{job="partition",alertname="HearsayMinority"}', value: 1 }
          - { labels: '{job="keys",alertname="HearsayKeysUnavailable"}', value: 1 }
          - { labels: '{job="witness",alertname="HearsayWitnessMissing"}', value: 1 }
