# Written from components/monitoring/rules.yaml; change it there:
# cd test/manifests && go test -run TestThePrometheusRule -rewrite
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: paxos
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
  groups:
    - name: paxos
      rules:
        - alert: PaxosNoLeader
          expr: >-
            group by (namespace, cluster) (present_over_time(paxos_build_info[1h]) or absent_over_time(paxos_build_info[1h]))
            unless on (namespace, cluster) (paxos_leading == 1)
          for: 15s
          labels:
            severity: critical
          annotations:
            summary: 'Nobody leads'
            description: 'No proposer leads for 15 s: nothing can be written. Reads go on while learners and a quorum of acceptors answer.'
            runbook: docs/operate/monitoring.md#paxosnoleader
        - alert: PaxosNoQuorum
          expr: >-
            0 - max by (namespace, cluster) (paxos_failures_tolerated) > 0
          for: 15s
          labels:
            severity: critical
          annotations:
            summary: 'Too few acceptors answer'
            description: 'The proposer that hears most of them lacks {{ $value | humanize }} of those that a quorum needs: nothing can be written, and linearizable reads fail.'
            runbook: docs/operate/monitoring.md#paxosnoquorum
        - alert: PaxosNoFailureTolerated
          expr: >-
            min by (namespace, cluster) (paxos_failures_tolerated and on (namespace, cluster, node) (paxos_leading == 1)) == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'One more failure stops writing'
            description: 'Just as many acceptors answer the leader as a quorum needs. If one more fails, nothing can be written.'
            runbook: docs/operate/monitoring.md#paxosnofailuretolerated
        - alert: PaxosAcceptorsMissing
          expr: >-
            max by (namespace, cluster) (paxos_acceptors_configured)
            - (sum by (namespace, cluster) (paxos_voting) or 0 * max by (namespace, cluster) (paxos_acceptors_configured)) > 0
            and on (namespace, cluster) max by (namespace, cluster) (paxos_cluster_known) == 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'Acceptors are missing'
            description: '{{ $value | humanize }} of the acceptors are not there, or do not vote. Who is missing cannot be counted on when another one fails.'
            runbook: docs/operate/monitoring.md#paxosacceptorsmissing
        - alert: PaxosProposersMissing
          expr: >-
            count by (namespace, cluster) (paxos_leading) < 2
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'One proposer is left'
            description: 'One proposer alone answers: if it goes, nobody leads.'
            runbook: docs/operate/monitoring.md#paxosproposersmissing
        - alert: PaxosAcceptorNotVoting
          expr: >-
            paxos_voting == 0 and on (namespace, cluster) max by (namespace, cluster) (paxos_cluster_known) == 1
            unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 3m
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.node }} does not vote'
            description: '{{ $labels.node }} runs and does not vote: its disk is new, foreign or damaged, and has not healed. Its /health says why.'
            runbook: docs/operate/monitoring.md#paxosacceptornotvoting
        - alert: PaxosChangeIncomplete
          expr: >-
            min by (namespace, cluster) (paxos_configuration_complete
            unless on (namespace, cluster, node) (paxos_outside == 1)) == 0
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: 'A change of members does not end'
            description: 'Those who leave are still needed, and no acceptor can heal or be changed. paxosctl member list says who is waited for.'
            runbook: docs/operate/monitoring.md#paxoschangeincomplete
        - alert: PaxosBrokenInvariant
          expr: >-
            increase(paxos_nacks_total{reason="two-values"}[10m]) > 0
          labels:
            severity: critical
          annotations:
            summary: '{{ $labels.node }} was offered two values for one slot'
            description: '{{ $labels.node }} refused a second value for a slot under the same ballot. This must never happen: keep the logs and the disks as they are.'
            runbook: docs/operate/monitoring.md#paxosbrokeninvariant
        - alert: PaxosAcceptorCloned
          expr: >-
            paxos_acceptors_cloned > 0
          labels:
            severity: critical
          annotations:
            summary: '{{ $labels.node }} refuses an acceptor whose disk was rolled back or copied'
            description: '{{ $labels.node }} refuses the votes of {{ $value }} acceptors: their disks were rolled back or copied. The state of this node says whose: stop it, and let that disk not come back.'
            runbook: docs/operate/monitoring.md#paxosacceptorcloned
        - alert: PaxosNodeStuck
          expr: >-
            paxos_loop_answered == 0 or paxos_loop_idle_seconds > 5
          for: 10s
          labels:
            severity: critical
          annotations:
            summary: 'The loop of {{ $labels.node }} stands still'
            description: '{{ $labels.node }} answers HTTP, and its loop does not turn: its disk hangs, mostly.'
            runbook: docs/operate/monitoring.md#paxosnodestuck
        - alert: PaxosNodeSilent
          expr: >-
            up{namespace="paxos"} == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.node }} does not answer'
            description: 'Prometheus has had no metrics from {{ or $labels.pod $labels.instance }} for a minute.'
            runbook: docs/operate/monitoring.md#paxosnodesilent
        - alert: PaxosLearnersGone
          expr: >-
            group by (namespace, cluster) (present_over_time(paxos_build_info[1h]) or absent_over_time(paxos_build_info[1h]))
            unless on (namespace, cluster) (paxos_applied_watermark_slot
            unless on (namespace, cluster, node) (paxos_outside == 1))
          for: 30s
          labels:
            severity: critical
          annotations:
            summary: 'No learner is there'
            description: 'No learner answers: what is written is chosen and safe, and nobody is told. Sends end as unknown, reads fail.'
            runbook: docs/operate/monitoring.md#paxoslearnersgone
        - alert: PaxosNoSession
          expr: >-
            group by (namespace, cluster) (present_over_time(paxos_build_info[1h]) or absent_over_time(paxos_build_info[1h]))
            unless on (namespace, cluster) (paxos_session_open == 1)
          for: 30s
          labels:
            severity: critical
          annotations:
            summary: 'No client service can serve'
            description: 'No client service answers, or none of them has a session: users have nobody to send to.'
            runbook: docs/operate/monitoring.md#paxosnosession
        - alert: PaxosLearnerSilent
          expr: >-
            min by (namespace, cluster, learner) (paxos_learner_silence_seconds) > 10
          for: 30s
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.learner }} reports nothing'
            description: '{{ $labels.learner }} has told no client service anything for {{ $value | humanizeDuration }}. While one of two learners is gone, the acceptors'' log is not truncated.'
            runbook: docs/operate/monitoring.md#paxoslearnersilent
        - alert: PaxosLearnerLags
          expr: >-
            (paxos_lag_seconds > 5
            or max by (namespace, cluster) (paxos_chosen_watermark_slot) - on (namespace, cluster) group_right () paxos_applied_watermark_slot > 10000)
            unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.node }} lags'
            description: '{{ $labels.node }} makes no progress, or is far behind the leader; reads of it wait or are old.'
            runbook: docs/operate/monitoring.md#paxoslearnerlags
        - alert: PaxosLearnerBehindTheLog
          expr: >-
            paxos_behind_truncated_log == 1 unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: '{{ $labels.node }} lacks slots that are truncated'
            description: '{{ $labels.node }} lacks slots that the acceptors have truncated. It needs a snapshot of another learner, and answers no read until then.'
            runbook: docs/operate/monitoring.md#paxoslearnerbehindthelog
        - alert: PaxosSnapshotOld
          expr: >-
            paxos_applied_watermark_slot - paxos_snapshot_slot > 2 * paxos_snapshot_every_slots
            unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'The last snapshot of {{ $labels.node }} is old'
            description: '{{ $labels.node }} has applied {{ $value | humanize }} slots since its last snapshot. The acceptors keep their log until there is a new one.'
            runbook: docs/operate/monitoring.md#paxossnapshotold
        - alert: PaxosStateFull
          expr: >-
            paxos_state_full == 1 unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: 'The state of {{ $labels.node }} is full'
            description: 'The state lacks memory or disk: writes are refused until keys are deleted.'
            runbook: docs/operate/monitoring.md#paxosstatefull
        - alert: PaxosStateNearlyFull
          expr: >-
            paxos_state_used_ratio > 0.9 unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 15m
          labels:
            severity: warning
          annotations:
            summary: 'The state of {{ $labels.node }} fills'
            description: 'The state takes {{ $value | humanizePercentage }} of its limit, in memory or on disk.'
            runbook: docs/operate/monitoring.md#paxosstatenearlyfull
        - alert: PaxosQuotaNearlyFull
          expr: >-
            max by (namespace, cluster, quota) (paxos_quota_used_ratio
              unless on (namespace, cluster, node) (paxos_outside == 1)) >= 0.8
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'The quota {{ $labels.quota }} fills'
            description: 'Its prefix uses {{ $value | humanizePercentage }} of it. At 100 %, new keys are refused.'
            runbook: docs/operate/monitoring.md#paxosquotanearlyfull
        - alert: PaxosPackDamaged
          expr: >-
            max_over_time(paxos_pack_flaws_total[1h]) > 0
          labels:
            severity: warning
          annotations:
            summary: 'The disk of {{ $labels.node }} loses data'
            description: '{{ $labels.node }} has found {{ $value }} damaged packs.'
            runbook: docs/operate/monitoring.md#paxospackdamaged
        - alert: PaxosValuesLost
          expr: >-
            paxos_lost_keys > 0
          labels:
            severity: critical
          annotations:
            summary: '{{ $labels.node }} has lost values'
            description: 'No learner has sent {{ $labels.node }} the values of {{ $value }} keys. paxosctl explain lists them.'
            runbook: docs/operate/monitoring.md#paxosvalueslost
        - alert: PaxosDiskFull
          expr: >-
            paxos_disk_full == 1 unless on (namespace, cluster, node) (paxos_outside == 1)
          labels:
            severity: critical
          annotations:
            summary: 'The disk of {{ $labels.node }} is full'
            description: '{{ $labels.node }} counts as failed until it has room. Without a quorum that has room, writes are refused.'
            runbook: docs/operate/monitoring.md#paxosdiskfull
        - alert: PaxosDiskNearlyFull
          expr: >-
            paxos_disk_used_ratio > 0.75 unless on (namespace, cluster, node) (paxos_outside == 1)
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'The disk of {{ $labels.node }} fills'
            description: '{{ $labels.node }} uses {{ $value | humanizePercentage }} of its room; from 90 % on, it counts as failed.'
            runbook: docs/operate/monitoring.md#paxosdisknearlyfull
        - alert: PaxosVolumeNearlyFull
          expr: >-
            kubelet_volume_stats_available_bytes{namespace="paxos",persistentvolumeclaim=~"learner.+"}
            / kubelet_volume_stats_capacity_bytes < 0.2
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: 'The volume of {{ $labels.persistentvolumeclaim }} fills'
            description: '{{ $value | humanizePercentage }} of the volume of {{ $labels.persistentvolumeclaim }} is left. A learner needs room for its last two snapshots and the next one.'
            runbook: docs/operate/monitoring.md#paxosvolumenearlyfull
        - alert: PaxosMemoryNearlyFull
          expr: >-
            process_resident_memory_bytes{namespace="paxos",role=~"proposer|acceptor|learner|client|machine"}
            / go_gc_gomemlimit_bytes > 0.8
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: 'The memory of {{ $labels.node }} fills'
            description: '{{ $labels.node }} takes {{ $value | humanizePercentage }} of its GOMEMLIMIT. Above it, it works more and more for each byte, and the kernel ends it at the memory limit.'
            runbook: docs/operate/monitoring.md#paxosmemorynearlyfull
        - alert: PaxosSyncSlow
          expr: >-
            histogram_quantile(0.99, sum by (namespace, cluster, node, le) (rate(paxos_journal_sync_seconds_bucket[5m]))) > 0.1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: 'The disk of {{ $labels.node }} is slow'
            description: 'One sync in a hundred takes longer than {{ $value | humanizeDuration }} on {{ $labels.node }}. Every write waits for the syncs of a quorum.'
            runbook: docs/operate/monitoring.md#paxossyncslow
        - alert: PaxosElectionsOften
          expr: >-
            sum by (namespace, cluster) (increase(paxos_elections_stood_total[10m])) > 10
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'Elections come too often'
            description: '{{ $value | humanize }} elections in ten minutes: leaders are given up again and again. Writes pause at each.'
            runbook: docs/operate/monitoring.md#paxoselectionsoften
        - alert: PaxosOutcomesUnknown
          expr: >-
            sum by (namespace, cluster) (rate(paxos_sends_total{outcome="unknown"}[5m])) > 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'Users are told that an outcome is unknown'
            description: '{{ $value | humanize }} sends per second end as unknown (504): they may be applied, or may be later.'
            runbook: docs/operate/monitoring.md#paxosoutcomesunknown
        - alert: PaxosSendsRefused
          expr: >-
            sum by (namespace, cluster) (rate(paxos_sends_total{outcome="not_applied"}[5m]))
            / sum by (namespace, cluster) (rate(paxos_sends_total[5m])) > 0.05
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'Sends are refused'
            description: '{{ $value | humanizePercentage }} of the sends end as not applied (503).'
            runbook: docs/operate/monitoring.md#paxossendsrefused
        - alert: PaxosMessagesLost
          expr: >-
            sum by (namespace, cluster, node) (rate(paxos_messages_lost_total[5m])) > 10
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.node }} loses messages'
            description: '{{ $labels.node }} drops {{ $value | humanize }} messages per second: a queue is full, or nobody knows where the others are.'
            runbook: docs/operate/monitoring.md#paxosmessageslost
        - alert: PaxosMembersDoubted
          expr: >-
            sum by (namespace, cluster, node) (paxos_gossip_members{state=~"suspect|dead"}) > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: '{{ $labels.node }} cannot find all members'
            description: 'For {{ $labels.node }}, {{ $value | humanize }} members are suspect or dead. Gossip never says who votes; but who is not found is not asked.'
            runbook: docs/operate/monitoring.md#paxosmembersdoubted
        - alert: PaxosVersionsDiffer
          expr: >-
            count by (namespace, cluster) (count by (namespace, cluster, version, commit) (paxos_build_info)) > 1
          for: 1h
          labels:
            severity: info
          annotations:
            summary: 'Nodes run different versions'
            description: '{{ $value | humanize }} versions have run side by side for an hour: an update stopped half-way.'
            runbook: docs/operate/monitoring.md#paxosversionsdiffer
        - alert: PaxosCertificateEnds
          expr: >-
            min by (namespace, cluster, node) (paxos_certificate_left_seconds) / 86400 < 30
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: 'The certificate of {{ $labels.node }} ends soon'
            description: 'In {{ $value | humanize }} days nobody can connect to {{ $labels.node }} any more.'
            runbook: docs/operate/monitoring.md#paxoscertificateends
        - alert: PaxosCallerCertificateEnds
          expr: >-
            min by (namespace, cluster, caller) (paxos_caller_certificate_left_seconds) / 86400 < 30
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: 'The certificate of the caller {{ $labels.caller }} ends soon'
            description: 'In {{ $value | humanize }} days {{ $labels.caller }} cannot connect any more.'
            runbook: docs/operate/monitoring.md#paxoscallercertificateends
        - alert: PaxosAuditLinesLost
          expr: >-
            sum by (namespace, cluster, node) (rate(paxos_audit_lines_lost_total[5m])) > 0
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'The audit log of {{ $labels.node }} has gaps'
            description: '{{ $labels.node }} loses {{ $value | humanize }} lines per second: the disk of its audit log is full or slow.'
            runbook: docs/operate/monitoring.md#paxosauditlineslost
        - alert: PaxosArchiveBehind
          expr: >-
            min by (namespace, cluster, place) (paxos_archive_age_seconds) > 300
            or (max by (namespace, cluster, place) (max_over_time(paxos_archive_age_seconds[6h]))
            and max by (namespace, cluster, place) (count_over_time(paxos_archive_age_seconds[6h:1m])) > 6
            unless max by (namespace, cluster, place) (paxos_archive_age_seconds))
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: 'The archive in {{ $labels.place }} is behind'
            description: 'The continuous backup lacks the writes of more than five minutes, or its follower no longer reports.'
            runbook: docs/operate/monitoring.md#paxosarchivebehind
        - alert: PaxosArchiveGap
          expr: >-
            time() - max by (namespace, cluster, place) (paxos_archive_gap_timestamp_seconds > 0) < 3600
          for: 1m
          labels:
            severity: warning
          annotations:
            summary: 'The archive in {{ $labels.place }} has a gap'
            description: 'A period that ended {{ $value | humanizeDuration }} ago cannot be restored.'
            runbook: docs/operate/monitoring.md#paxosarchivegap
        - alert: PaxosArchiveOtherHistory
          expr: max by (namespace, cluster, place) (paxos_archive_other_history) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: 'The cluster has lost writes that the archive in {{ $labels.place }} has'
            description: 'Its log no longer continues the archived one. It has gone on with another history.'
            runbook: docs/operate/monitoring.md#paxosarchiveotherhistory
